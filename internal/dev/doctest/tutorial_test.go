package doctest

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

var tutorialPages = []string{"docs/development/add-a-domain.md", "docs/development/add-a-stored-domain.md"}

var wholeTutorial = flag.Bool("tutorial", false, "run every command of the tutorials on domains, in order")

// quickRun makes fitz-conformance link its programs once, and use one transport.
const quickRun = " --programs bin/conformance --transport tcp --seed 1"

// reader follows the tutorials in a folder outside the checkout.
type reader struct {
	*testing.T
	tree    string
	env     []string
	printed string // by the last block of commands
	ran     int    // commands
}

// The tutorials' commands run and their edits apply. The result also has the domains that releases have scaffolded, and
// its semaphore outlasts restarts, failovers and moves.
//
// A new domain recompiles the broker. Without -tutorial all edits are therefore applied first, and there is one build.
func TestDomainTutorial(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	spec, err := load.Wire(os.DirFS(root), specIndex)
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(spec.Domains, func(d *model.Domain) bool { return spec.UserRanges.Domains.Has(d.Number) }) {
		t.Skip("the tutorial's name and numbers need a spec without a user's own domain")
	}
	r := newReader(t)
	r.follow(true, func(command string) bool { return *wholeTutorial || strings.HasPrefix(command, "fitzgen new ") })
	scaffold := r.addReleasedScaffold()
	if out := r.shell("fitzgen build"); !strings.Contains(out, "compiling fitzd\n") {
		t.Errorf("the build shows no progress:\n%s", out)
	}
	if !*wholeTutorial {
		r.follow(false, func(command string) bool { // coverage is complete only at the end of the first tutorial
			return !strings.HasPrefix(command, "fitzgen ") && !strings.HasSuffix(command, " coverage")
		})
	}
	r.checkFiles()
	r.checkScaffold(scaffold)
	r.checkOperations()
}

// newReader returns a reader in an empty folder, who has fitzgen on the PATH and the checkout in ../fitz.
func newReader(t *testing.T) *reader {
	home := t.TempDir()
	shell(t, root, nil, `mkdir "$1/mine"; ln -s "$PWD" "$1/fitz"; go build -o "$1/bin/" ./codegen/cmd/fitzgen`, home)
	flags := strings.TrimSpace(shell(t, root, nil, "go env GOFLAGS")) + " -trimpath"
	if !*wholeTutorial { // these packages are in no build cache, and compile faster without optimization
		for _, folder := range []string{"broker", "generated", "tools"} {
			flags += " '-gcflags=github.com/fitzwire/fitz/" + folder + "/...=-N -l -dwarf=false'"
		}
	}
	path := filepath.Join(home, "bin") + string(os.PathListSeparator) + os.Getenv("PATH")
	env := []string{"PATH=" + path, "GOFLAGS=" + flags, "GOWORK=", "CGO_ENABLED=0", "FITZ_LANGUAGES=go"}
	return &reader{T: t, tree: filepath.Join(home, "mine"), env: env}
}

func (r *reader) shell(script string) string {
	r.Helper()
	r.Log(script)
	return shell(r.T, r.tree, r.env, script)
}

func (r *reader) save(name, text string) { scratch{r.T, r.tree}.add(name, text) }

// namedFile matches a block whose first line is a comment with the name of its file.
var namedFile = regexp.MustCompile(`(?s)^(?:#|//) (\S+\.(?:go|yaml))\n+(.*)`)

// follow reads the tutorials, and runs the chosen commands. A text block is part of the output of the commands before it.
func (r *reader) follow(edit bool, chosen func(command string) bool) {
	for _, page := range tutorialPages {
		all, err := Blocks(page, read(r, page))
		if err != nil {
			r.Fatal(err)
		}
		for _, b := range all {
			switch file := namedFile.FindStringSubmatch(b.Text); {
			case b.Info == "sh":
				r.run(b, chosen)
			case b.Info == "text":
				if r.ran > 0 && !strings.Contains(r.printed, b.Text) {
					r.Errorf("%v: the commands printed\n%s", b, r.printed)
				}
			case programLanguages[b.Info] != "":
				if *wholeTutorial {
					r.runProgram(b)
				}
			case !edit:
			case b.Info == "diff":
				if err := applyDiff(r.tree, b.Text); err != nil {
					r.Fatalf("%v: %v", b, err)
				}
			case file != nil:
				r.save(file[1], file[2])
			default:
				r.Fatalf("%v: nothing checks a block of %q", b, b.Info)
			}
		}
	}
}

// run runs the chosen commands of a block.
func (r *reader) run(b Block, chosen func(command string) bool) {
	r.printed, r.ran = "", 0
	for line := range strings.Lines(b.Text) {
		line = strings.TrimSpace(line)
		switch {
		case !chosen(line):
			continue
		case line == "bin/fitzd":
			r.startBroker()
			continue
		case strings.Contains(line, "go test "):
			r.checkReuseOfTheBuild(line)
			if !*wholeTutorial {
				line += " -vet=off"
			}
		case *wholeTutorial:
		case strings.HasPrefix(line, "bin/fitz-conformance run "):
			line += quickRun
		}
		r.printed += r.shell(line)
		r.ran++
	}
}

// programLanguages has the language of each kind of block that is a whole program.
var programLanguages = map[string]string{"ts": "typescript", "python": "python"}

// printsComment matches the comment with a program's output.
var printsComment = regexp.MustCompile(`(?:#|//) prints (.+\n)`)

// runProgram installs the reader's SDK in a new project, and runs a program against the reader's broker.
func (r *reader) runProgram(b Block) {
	language := programLanguages[b.Info]
	r.Run(language, func(t *testing.T) {
		if _, _, err := languages.Choose(t.Context(), []string{language}); errors.Is(err, languages.ErrMissing) && !languages.InCI() {
			t.Skip(err)
		}
		want := printsComment.FindStringSubmatch(b.Text)
		if want == nil {
			t.Fatalf("%v: no comment says what it prints", b)
		}
		env := append(slices.Clone(r.env), r.sdksVariable())
		if out := shell(t, t.TempDir(), env, ownSDKScript(t, language), b.Text); !strings.HasSuffix(out, "\n"+want[1]) {
			t.Errorf("%v: the program printed\n%s", b, out)
		}
	})
}

var listening = regexp.MustCompile(`listening.*(127\.0\.0\.1:\d+)`)

// startBroker starts the reader's broker on a free port, to which later commands connect.
func (r *reader) startBroker() {
	fitzd := exec.CommandContext(r.Context(), filepath.Join(r.tree, "bin/fitzd"))
	fitzd.Dir, fitzd.Env = r.tree, append(os.Environ(), "FITZ_TCP=127.0.0.1:0", "FITZ_HTTP=off", "FITZ_ADMIN=off")
	log, err := fitzd.StderrPipe()
	if err == nil {
		err = fitzd.Start()
	}
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() {
		_, _ = io.Copy(io.Discard, log)
		_ = fitzd.Wait() // the end of the test has killed it
	})
	for lines := bufio.NewScanner(log); lines.Scan(); {
		r.Log(lines.Text())
		if match := listening.FindStringSubmatch(lines.Text()); match != nil {
			r.env = append(r.env, "FITZ_URL=fitz://"+match[1])
			return
		}
	}
	r.Fatal("the broker did not start")
}

// applyDiff applies one hunk without line numbers. Its first line is "--- FILE", and its old lines occur exactly once.
func applyDiff(tree, diff string) error {
	head, hunk, _ := strings.Cut(diff, "\n")
	name, named := strings.CutPrefix(head, "--- ")
	if !named {
		return fmt.Errorf("%q names no file", head)
	}
	before, after := "\n", "\n"
	for line := range strings.Lines(hunk) {
		switch line[0] {
		case ' ':
			before, after = before+line[1:], after+line[1:]
		case '-':
			before += line[1:]
		case '+':
			after += line[1:]
		default:
			return fmt.Errorf("%q is no line of a diff", line)
		}
	}
	file := filepath.Join(tree, name)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if n := strings.Count(string(text), before); n != 1 {
		return fmt.Errorf("%s has the old lines %d times", name, n)
	}
	return os.WriteFile(file, []byte(strings.Replace(string(text), before, after, 1)), 0o644)
}
