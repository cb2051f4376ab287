package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

const (
	header    = "package p\nimport \"testing\"\n"
	skipShort = "func TestSlow(t *testing.T) {\nif testing.Short() {\nt.Skip()\n}\n}\n"
)

func empty(name string) string { return "func Test" + name + "(t *testing.T) {}\n" }

func write(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func enterModule(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	files["go.mod"] = "module m\ngo 1.26\n"
	write(t, files)
}

func expectSuite(t *testing.T, suite, want string) {
	t.Helper()
	if got := planned(t, command{dir: ".", suite: suite}); strings.Join(got, " ") != want {
		t.Errorf("%s runs %v, want %s", suite, got, want)
	}
}

func git(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		args := strings.Fields("-c user.name=n -c user.email=n@example.com -c commit.gpgsign=false " + line)
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

// planned applies the filters of a command's calls as go test does.
func planned(t *testing.T, cmd command) []string {
	t.Helper()
	plan, err := cmd.plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	packages, err := loadPackages(t.Context(), ".")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, p := range packages {
		for _, test := range p.tests {
			for _, c := range plan.calls {
				matches := regexp.MustCompile(c.filter[1]).MatchString(test.name)
				if slices.Contains(c.packages, p.importPath) && matches == (c.filter[0] == "-run") {
					got = append(got, filepath.Base(p.dir)+"."+strings.TrimPrefix(test.name, "Test"))
				}
			}
		}
	}
	return got
}

func TestSuitesFollowTheDeclaredTiers(t *testing.T) {
	enterModule(t, map[string]string{
		"broker/a/x_test.go": header + empty("A") + empty("B") + "//fitz:tier bulky\n" + empty("Model") + skipShort,
		"broker/b/x_test.go": header + empty("Model"),
		"broker/c/x_test.go": "//fitz:tier sequential\n\n" + header + empty("A"),
		"broker/d/x_test.go": header + empty("A"),
		budget.File:          "slow: {broker/a: [TestB]}",
		"e/x_test.go":        header + empty("A"),
		"f/x_test.go":        "//fitz:tier programs\n\n" + header + empty("A") + "//fitz:tier upgrade\n" + empty("Old"),
		"g/x_test.go":        "//fitz:tier full\n\n" + header + empty("A"),
	})
	expectSuite(t, "unit", "a.A a.B a.Model b.Model c.A d.A e.A")
	expectSuite(t, "race", "a.A a.B b.Model d.A")
	expectSuite(t, "quick", "a.A a.Model b.Model c.A d.A e.A")
	expectSuite(t, "slow", "a.B")
	expectSuite(t, "upgrade", "f.Old")
	expectSuite(t, "bulky", "a.Model")
	expectSuite(t, "programs", "a.Slow f.A")
	expectSuite(t, "unshortened", "a.A a.B a.Model a.Slow")
}

func TestSlowTestThatDoesNotExistIsRejected(t *testing.T) {
	for _, list := range []string{"a: [TestRenamed]", "a: [TestSlow]", "moved: [TestA]"} {
		enterModule(t, map[string]string{"a/x_test.go": header + empty("A") + skipShort, budget.File: "slow: {" + list + "}"})
		if _, err := (command{dir: ".", suite: "quick"}).plan(t.Context()); err == nil || !strings.Contains(err.Error(), "no such unit test") {
			t.Errorf("%s: %v", list, err)
		}
	}
}

func TestBubblesAreRacedOnOneCore(t *testing.T) {
	enterModule(t, map[string]string{
		"broker/a/x_test.go": header + empty("A"),
		"broker/b/x_test.go": header + "import \"testing/synctest\"\n" + empty("A"),
	})
	expectSuite(t, "race", "a.A b.A")
	plan, err := command{dir: ".", suite: "race"}.plan(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range plan.calls {
		if slices.Contains(c.packages, "m/broker/b") != slices.Contains(c.flags, "-cpu=1") {
			t.Errorf("%v runs with %v", c.packages, c.flags)
		}
	}
}

func TestDomainsTestsCountAsBulky(t *testing.T) {
	enterModule(t, map[string]string{"broker/kv/x_test.go": header + empty("A"), "broker/a/x_test.go": header + empty("A")})
	expectSuite(t, "race", "a.A")
	expectSuite(t, "bulky", "kv.A")
}

func TestInvalidTierIsRejected(t *testing.T) {
	for _, source := range []string{
		"//fitz:tier program\n" + header,
		"//fitz:tier bulky\n" + header,
		"//fitz:tier full\n//fitz:tier programs\n" + header,
		header + "//fitz:tier full\n" + empty("A"),
		header + "//fitz:tier bulky\n\n" + empty("A"),
		header + "//fitz:tier bulky\n" + skipShort,
	} {
		enterModule(t, map[string]string{"x_test.go": source})
		if _, err := loadPackages(t.Context(), "."); err == nil || !strings.Contains(err.Error(), "invalid tier") {
			t.Errorf("%q: %v", source, err)
		}
	}
}

func TestChangedSuiteHasAddedAndEditedTests(t *testing.T) {
	both := header + empty("A") + empty("B")
	enterModule(t, map[string]string{"a/x_test.go": both, "b/x_test.go": both, "c/x_test.go": both})
	git(t, "init -b main", "add .", "commit -m one", "commit --allow-empty -m two")
	write(t, map[string]string{
		"a/x_test.go": strings.Replace(both, "{}", "{ t.Log() }", 1) + empty("C"),
		"b/x_test.go": both + "func helper() {}\n",
		"d/x_test.go": both,
	})
	expectSuite(t, "changed", "a.A a.C b.A b.B d.A d.B")
}

func TestSkipsAndFailuresAreReported(t *testing.T) {
	for _, name := range taskVariables {
		t.Setenv(name, "")
	}
	enterModule(t, map[string]string{
		"a/x_test.go": header + skipShort + `
func TestPasses(t *testing.T) { t.Log("hidden") }
func TestSkips(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Log("hidden"); t.Skip("no\ntool") }) }
func TestFails(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Error("wrong sum") }) }`,
		"b/x_test.go": header + "func TestBroken(t *testing.T) { missing() }",
		"c/x_test.go": header + "import \"os\"\nfunc TestExits(t *testing.T) { println(`last words`); os.Exit(3) }",
	})
	var out strings.Builder
	if err := (command{dir: ".", suite: "unit", out: &out}).run(t.Context(), []string{"-vet=off"}); err == nil {
		t.Error("the run passed")
	}
	for text, want := range map[string]int{
		"left out: m/a TestSkips/sub: no tool\n": 1, "left out:": 1, "hidden": 0,
		"repeat: go test m/a -short -vet=off -run '^TestFails$'\n": 1, "wrong sum": 1,
		"repeat: go test m/b -short -vet=off\n": 1, "undefined: missing": 1,
		"repeat: go test m/c": 1, "last words": 1, "repeat:": 3,
	} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%q occurs %d times, want %d:\n%s", text, got, want, &out)
		}
	}
}

func TestPatternThatMatchesNoTestFails(t *testing.T) {
	enterModule(t, map[string]string{"a/x_test.go": header + empty("New"), "b/x_test.go": header + empty("Old")})
	c := command{dir: ".", out: t.Output()}
	if err := c.run(t.Context(), []string{"-vet=off", "-run", "TestNew", "./..."}); err != nil {
		t.Error(err)
	}
	err := c.run(t.Context(), []string{"-vet=off", "-run", "TestOld", "./a", "./b"})
	if err == nil || err.Error() != "no test ran in m/a" {
		t.Errorf("the run ended with %v", err)
	}
}

// go test attributes the stacks to the parallel test that ended last, and only then reports that test's result.
func TestStacksOfATimeoutAreReported(t *testing.T) {
	for _, result := range []string{"pass", "skip"} {
		var out strings.Builder
		p := printer{command: command{dir: ".", out: &out}, times: budget.Times{}}
		err := p.read(strings.NewReader(`{"Action":"output","Package":"a","Test":"TestA","Output":"x.go:1: reason\n"}
{"Action":"output","Package":"a","Test":"TestA","Output":"--- ` + strings.ToUpper(result) + `: TestA (0.00s)\n"}
{"Action":"output","Package":"a","Test":"TestA","Output":"panic: test timed out\n"}
{"Action":"output","Package":"a","Test":"TestA","Output":"goroutine 1\n"}
{"Action":"` + result + `","Package":"a","Test":"TestA"}
{"Action":"fail","Package":"a"}
`))
		got := strings.TrimPrefix(out.String(), "left out: a TestA: reason\n")
		if err != nil || !strings.HasPrefix(got, "panic: test timed out\ngoroutine 1\nrepeat:") {
			t.Errorf("after a %s: %v\n%s", result, err, &out)
		}
	}
}
