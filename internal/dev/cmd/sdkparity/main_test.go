package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/releases"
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

// sampleDocs are the pages of the sample release. Its user docs show kit.Start, WithOwnerID and Deadline.
var sampleDocs = map[string]string{
	"docs/guides/a.md":            "Stop it with `owner_id` and `Deadline`.\n\n```go\nkit.Start()\n```\n",
	"docs/operating/upgrading.md": "`Timer.Stop` is deprecated.",
	"docs/development/style.md":   "`Timer.Stop`",
	releases.ChangelogFile: "## 0.10.0\n### Before you upgrade\n| sees | do |\n|---|---|\n| `Start` is gone | call `Begin` |\n" +
		"## 0.9.0\n",
	releases.BreaksFile: "",
}

func writeFile(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// tree enters a repository with two languages, whose programs print a file. The samples are recorded as 0.9.0.
func tree(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, files := range []map[string]string{sampleDocs, sampleReference} {
		for file, text := range files {
			writeFile(t, file, text)
		}
	}
	git(t, "init")
	git(t, "add .")
	git(t, "commit -m docs")
	git(t, "tag released")
	writeFile(t, releases.File, "0.9.0 released digest\n")
	before, show := languages.Table, []string{"cat", "lines"}
	t.Cleanup(func() { languages.Table = before })
	languages.Table = []languages.Language{{Name: "go", API: show}, {Name: "dotnet", API: show}}
	record(t, "", "")
	git(t, "add .")
	git(t, "commit -m first")
}

// record records the samples, in which a text is replaced, as 0.9.0.
func record(t *testing.T, old, new string) {
	t.Helper()
	writeSamples(t, old, new)
	c := command{out: io.Discard}
	apis, err := c.readSDKs(t.Context())
	if err := errors.Join(err, c.write(apis, "0.9.0")); err != nil {
		t.Fatal(err)
	}
}

// writeSamples writes the samples, in which a text is replaced.
func writeSamples(t *testing.T, old, new string) {
	t.Helper()
	for language, text := range samples {
		text = strings.ReplaceAll(strings.Replace(text, old, new, 1), "|", "\t")
		writeFile(t, filepath.Join("sdk-templates", language, "lines"), text)
	}
}

// expect runs the command on the samples, in which a text is replaced, and looks for want in its output or error.
func expect(t *testing.T, c command, old, new string, passes bool, want string) {
	t.Helper()
	writeSamples(t, old, new)
	var out bytes.Buffer
	c.out, c.exceptions = &out, []byte(sampleExceptions)
	err := c.run(t.Context())
	if got := strings.Join(strings.Fields(fmt.Sprint(&out, err)), " "); (err == nil) != passes ||
		!strings.Contains(got, want) {
		t.Errorf("%q for %q: want %q, got %v\n%s", new, old, want, err, &out)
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

func TestMissingToolchain(t *testing.T) {
	tree(t)
	languages.Table[0].Tools = []languages.Tool{{Name: "no-such-tool"}}
	t.Setenv("CI", "")
	expect(t, command{}, "", "", true, "left out: go: no-such-tool not found")
	expect(t, command{recording: true}, "", "", false, "a release needs every toolchain")
	t.Setenv("CI", "true")
	expect(t, command{}, "", "", false, "go: no-such-tool not found")
}
