package doctest

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/releases"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// scaffoldNumber matches the domain number 200, and the message numbers and error codes that start with it.
var scaffoldNumber = regexp.MustCompile(`\b200(\d{0,3})\b`)

// addReleasedScaffold adds the domain that the last release's fitzgen wrote, and returns its name. Like the tutorial's,
// it is called counter and has the number 200, so it gets another name and number, and one build serves both.
func (r *reader) addReleasedScaffold() string {
	release, err := releases.Last(root)
	if err != nil {
		r.Fatal(err)
	}
	const name = "oldcounter"
	rename := strings.NewReplacer("type: counter", "type: counter", // of a metric
		"counter", name, "Counter", "Oldcounter", "COUNTER", "OLDCOUNTER", "bit: 48", "bit: 63")
	files := os.DirFS(filepath.Join(root, "codegen/cmd/fitzgen/testdata/scaffolds", release.Version))
	err = fs.WalkDir(files, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, file)
		r.save(rename.Replace(file), scaffoldNumber.ReplaceAllString(rename.Replace(string(text)), "255$1"))
		return err
	})
	if err != nil {
		r.Fatal(err)
	}
	r.shell("echo '  - spec/domains/" + name + ".yaml' >>fitz.build.yaml")
	return name
}

// checkScaffold runs a scaffold's own tests and scenarios.
func (r *reader) checkScaffold(name string) {
	r.goTest("./broker/" + name)
	r.shell("bin/fitz-conformance run --scenario '" + strings.ToUpper(name) + "-*'" + quickRun)
}

func (r *reader) goTest(args string) {
	if out := r.shell("go test -vet=off -count=1 -v " + args); !strings.Contains(out, "--- PASS") {
		r.Errorf("no test has run:\n%s", out)
	}
}

// checkReuseOfTheBuild checks that a go test command would not compile the broker again, in a shell that has none of
// the build's settings.
func (r *reader) checkReuseOfTheBuild(command string) {
	plan := r.shell(`unset CGO_ENABLED; export GOFLAGS="$(echo "$GOFLAGS" | sed s/-trimpath//g)"; ` + command + " -n -vet=off")
	if !strings.Contains(plan, "broker/domain=") || strings.Contains(plan, " -p github.com/fitzwire/fitz/broker/domain ") {
		r.Errorf("%s does not take broker/domain from the build's cache", command)
	}
}

// checkOperations runs testdata/operated as a package of Fitz's module, whose local clusters it uses.
func (r *reader) checkOperations() {
	if runtime.GOOS != "linux" {
		r.Skip("a local cluster needs Linux")
	}
	stock, err := testtool.Build("broker/cmd/fitzd")
	if err == nil {
		err = os.CopyFS(filepath.Join(r.tree, ".fitz/src/internal/operated"), os.DirFS("testdata/operated"))
	}
	if err != nil {
		r.Fatal(err)
	}
	r.env = append(r.env, "STOCK="+stock)
	r.goTest(`github.com/fitzwire/fitz/internal/operated -bin "$PWD/bin" -stock "$STOCK"`)
}

// checkFiles checks the form of the user's code, and that the domains have reached all that is generated.
func (r *reader) checkFiles() {
	if unformatted := r.shell("gofmt -l broker/counter broker/semaphore .fitz/src/generated/go/registry"); unformatted != "" {
		r.Errorf("not formatted: %s", unformatted)
	}
	if lines := strings.Count(r.shell("cat broker/semaphore/domain.go"), "\n"); lines >= 100 {
		r.Errorf("the semaphore has %d lines", lines)
	}
	for place, want := range map[string]string{
		"docs/messages.md": "counter.add", "docs/errors.md": "COUNTER_OVERFLOW", "docs/limits.md": "counter_routes_max",
		"docs/metrics.md": "fitz_counter_requests_total", "docs/selectors.md": "counter", "wireshark/fitz.lua": "counter.add",
		"typescript": "SemaphoreClient", "python": "SemaphoreClient", "rust": "SemaphoreClient", "dotnet": "SemaphoreClient",
	} {
		grep := exec.CommandContext(r.Context(), "grep", "-rqF", want, filepath.Join(r.tree, ".fitz/src/generated", place))
		if err := grep.Run(); err != nil {
			r.Errorf("generated/%s lacks %s (%v)", place, want, err)
		}
	}
	const committed = ".gitignore\nbroker/\nconformance/\nfitz.build.yaml\ngo.mod\nspec/\n"
	if got := r.shell("git init -q && git ls-files --others --exclude-standard --directory --no-empty-directory"); got != committed {
		r.Errorf("git would add\n%s", got)
	}
}
