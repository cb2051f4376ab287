package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/languages"
)

// One API in two languages, with bars for tabs.
var samples = map[string]string{
	"go": `member|Client.Close|func()
member|Lease.Deadline|func() Time
member|WithOwnerID|func(string)
member|WithHooks|func(Hooks)
type|Hooks
member|Hooks.Begin
type|Timer
member|Timer.Stop
default|Limits.CloseTimeout|1500ms
constant|DefaultMaxFrame|1e+06
value|Class.KVError
value|StaleReason.no_pass
error|kv.busy|7 KVError backoff rejected
other|kit.Start|func()`,
	"dotnet": `member|FitzClient.DisposeAsync|ValueTask ()
member|Lease.Remaining|TimeSpan ()
member|FitzClientOptions.OwnerId|String ()
default|FitzClientOptions.CloseTimeout|1.5
default|FitzClientOptions.Wait|False
constant|MaxFrame|1000000
class|KvException
value|StaleReason.NoPass
error|kv.busy|7 KvException Backoff Rejected`,
}

const sampleExceptions = `[{why: Platform., only: {go: [connect_options.hooks, hooks, timer.*]},
  spelled: {go: {lease.deadline: lease.remaining}}}]`

func git(t *testing.T, line string) {
	t.Helper()
	const settings = "-c user.name=n -c user.email=n@example.com -c commit.gpgsign=false -c tag.gpgsign=false "
	if out, err := exec.Command("git", strings.Fields(settings+line)...).CombinedOutput(); err != nil {
		t.Fatalf("git %s: %v\n%s", line, err, out)
	}
}

// tree enters a repository with two languages, whose programs print a file.
func tree(t *testing.T) {
	t.Chdir(t.TempDir())
	git(t, "init")
	git(t, "commit --allow-empty -m first")
	before, show := languages.Table, []string{"cat", "api/lines"}
	t.Cleanup(func() { languages.Table = before })
	languages.Table = []languages.Language{{Name: "go", API: show}, {Name: "dotnet", API: show}}
}

// expect runs the command on the samples, in which a text is replaced, and looks for want in its output or error.
func expect(t *testing.T, c command, old, new string, passes bool, want string) {
	t.Helper()
	for language, text := range samples {
		folder := filepath.Join("sdk-templates", language, "api")
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		text = strings.ReplaceAll(strings.Replace(text, old, new, 1), "|", "\t")
		if err := os.WriteFile(filepath.Join(folder, "lines"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	c.out, c.exceptions = &out, []byte(sampleExceptions)
	err := c.run(t.Context())
	if got := strings.Join(strings.Fields(fmt.Sprint(&out, err)), " "); (err == nil) != passes ||
		!strings.Contains(got, want) {
		t.Errorf("%q for %q in version %q: want %q, got %v\n%s", new, old, c.version, want, err, &out)
	}
}

func TestParity(t *testing.T) {
	tree(t)
	for _, want := range []string{
		"7 rows equal, 5 with an exception, 0 different", "connect_options.close_timeout x x 1.5",
		"connect_options.hooks x - [1]", "[1] Platform. lease.remaining is lease.deadline in go",
	} {
		expect(t, command{}, "", "", true, want)
	}
	for _, c := range []struct{ old, new, want string }{
		{"1500ms", "1501ms", "connect_options.close_timeout: go 1.501, dotnet 1.5"},
		{"False", "True", "connect_options.wait: go -, dotnet true"},
		{"1000000", "1000001", "spec.max_frame: go 1000000, dotnet 1000001"},
		{"class|", "default|TlsOptions.CloseTimeout|2\nclass|", "dotnet 1.5 or 2"},
		{"Backoff", "Never", "kv.busy: go 7 kv backoff rejected, dotnet 7 kv never rejected"},
		{"NoPass", "NoRun", "stale_reason.no_pass: go x, dotnet -"},
		{"class|", "member|Lease.StealAsync\nclass|", "lease.steal: go -, dotnet x"},
		{"class|", "member|FitzClientOptions.Hooks\nclass|", "connect_options.hooks: go x, dotnet x"},
		{"class|", "member|Hooks.End\nclass|", "hooks.end: go -, dotnet x"},
		{"member|WithHooks", "other|WithHooks", "connect_options.hooks: the exception for go does not apply"},
		{"Lease.Deadline", "Lease.Remaining", "lease.deadline: the exception for go does not apply"},
		{"class|", "warning|", "is no line of an API"},
		{samples["go"], "", "is no line of an API"},
	} {
		expect(t, command{}, c.old, c.new, false, c.want)
	}
}

func TestGuard(t *testing.T) {
	tree(t)
	expect(t, command{version: "0.9.0"}, "", "", true, "API guard: no release to compare with: go, dotnet")
	git(t, "tag v0.9.0")
	expect(t, command{version: "0.9.0"}, "", "", false, "go: the API of v0.9.0 was not recorded")
	for _, c := range []struct{ last, compatible, breaking string }{
		{"0.9.0", "0.9.1", "0.10.0"}, {"0.10.0", "0.10.0", "1.0.0"}, {"1.2.3", "1.3.0", "2.0.0"},
	} {
		expect(t, command{version: c.last, record: true}, "", "", true, "wrote")
		next, gone := command{version: c.compatible}, "go: removed or changed since "+c.last
		expect(t, command{version: c.compatible, record: true}, "kit.Start", "kit.Begin", false, gone)
		expect(t, next, "other|", "other|kit.Stop\nother|", true, "go: 0 removed or changed since "+c.last)
		expect(t, next, "\nother|kit.Start|func()", "", false, gone+": other kit.Start")
		expect(t, next, "func(string)", "func(int)", false, gone+": member WithOwnerID func(string)")
		expect(t, command{version: c.breaking}, "func(string)", "func(int)", true, "allowed in "+c.breaking)
	}
}

func TestMissingToolchain(t *testing.T) {
	tree(t)
	languages.Table[0].Tools = []languages.Tool{{Name: "no-such-tool"}}
	t.Setenv("CI", "")
	expect(t, command{}, "", "", true, "left out: go: no-such-tool not found")
	expect(t, command{record: true}, "", "", false, "a release needs every toolchain")
	t.Setenv("CI", "true")
	expect(t, command{}, "", "", false, "go: no-such-tool not found")
}
