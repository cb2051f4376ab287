package doctest

import (
	"bufio"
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
)

const tutorialPage = "docs/development/add-a-domain.md"

var wholeTutorial = flag.Bool("tutorial", false, "run every command of "+tutorialPage)

// reader follows the tutorial in a copy of the source tree.
type reader struct {
	*testing.T
	tree    string
	env     []string
	printed string // by the last block of commands
	ran     int    // commands
}

// The tutorial's commands run and its edits apply, in order. A text block is part of the output of the commands before
// it. Without -tutorial only fitzgen and the domain's tests run, which saves building the programs.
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
	all, err := Blocks(tutorialPage, read(t, tutorialPage))
	if err != nil {
		t.Fatal(err)
	}
	r := &reader{T: t, tree: t.TempDir()}
	shell(t, root, nil, `git ls-files -z --cached --others --exclude-standard | tar --null -T - -cf - | tar -xf - -C "$1"`, r.tree)
	if *wholeTutorial {
		shell(t, r.tree, nil, "git init -q && git add -A && git -c user.name=reader -c user.email=reader@example.org commit -qm start")
	} else {
		shell(t, root, nil, `go build -o "$1/bin/" ./codegen/cmd/fitzgen`, r.tree)
	}
	for _, b := range all {
		switch b.Info {
		case "sh":
			r.run(b)
		case "diff":
			if err := applyDiff(r.tree, b.Text); err != nil {
				t.Fatalf("%v: %v", b, err)
			}
		case "text":
			if r.ran > 0 && !strings.Contains(r.printed, b.Text) {
				t.Errorf("%v: the commands printed\n%s", b, r.printed)
			}
		default:
			t.Fatalf("%v: nothing checks a block of %q", b, b.Info)
		}
	}
	if unformatted := shell(t, r.tree, nil, "gofmt -l broker/counter generated/go/registry"); unformatted != "" {
		t.Errorf("not formatted: %s", unformatted)
	}
	for file, want := range map[string]string{
		"docs/messages.md": "counter.add", "docs/errors.md": "COUNTER_OVERFLOW", "docs/limits.md": "counter_routes_max",
		"docs/metrics.md": "fitz_counter_requests_total", "docs/selectors.md": "counter", "wireshark/fitz.lua": "counter.add",
	} {
		if text, err := os.ReadFile(filepath.Join(r.tree, "generated", file)); !strings.Contains(string(text), want) {
			t.Errorf("generated/%s lacks %s (%v)", file, want, err)
		}
	}
	if *wholeTutorial {
		r.checkChangedFiles()
	}
}

// run runs the commands of a block.
func (r *reader) run(b Block) {
	r.printed, r.ran = "", 0
	for line := range strings.Lines(b.Text) {
		line = strings.TrimSpace(line)
		switch {
		case *wholeTutorial && line == "bin/fitzd":
			r.startBroker()
			continue
		case *wholeTutorial:
		case strings.HasPrefix(line, "bin/fitzgen ") && line != "bin/fitzgen check": // gen checks too
		case strings.HasPrefix(line, "go test "): // compiling takes most of the time
			line = "bin/fitzgen gen && go test -vet=off -gcflags='./...=-N -l' " + strings.TrimPrefix(line, "go test ")
		default:
			continue
		}
		r.printed += shell(r.T, r.tree, r.env, line)
		r.ran++
	}
}

var listening = regexp.MustCompile(`listening.*(127\.0\.0\.1:\d+)`)

// startBroker starts the copy's broker on a free port, to which later commands connect.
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
			r.env = []string{"FITZ_URL=fitz://" + match[1]}
			return
		}
	}
	r.Fatal("the broker did not start")
}

// checkChangedFiles fails if the domain has touched a hand-written file besides its own and the index.
func (r *reader) checkChangedFiles() {
	own := regexp.MustCompile(`^(generated/|spec/fitz\.yaml$|spec/domains/counter\.yaml$|(broker|conformance/scenarios)/counter/)`)
	const bundle = "broker/page/static/page.js" // generated too
	for line := range strings.Lines(shell(r.T, r.tree, nil, "git status --porcelain")) {
		if file := strings.TrimSpace(line[3:]); !own.MatchString(file) && file != bundle {
			r.Errorf("the tutorial changes %s", file)
		}
	}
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
