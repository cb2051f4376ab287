package main

import (
	"bytes"
	"fmt"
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
	programs: "flag|fitz --url|value",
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

// tree enters a repository with two languages, whose programs print a file, and with a record of the samples.
func tree(t *testing.T) {
	t.Chdir(t.TempDir())
	git(t, "init")
	git(t, "commit --allow-empty -m empty")
	writeFile(t, releases.File, "0.9.0 commit digest\n")
	before, show := languages.Table, []string{"cat", "lines"}
	t.Cleanup(func() { languages.Table = before })
	languages.Table = []languages.Language{{Name: "go", API: show}, {Name: "dotnet", API: show}}
	expect(t, command{version: "0.9.0", record: true}, "", "", true, "wrote")
	git(t, "add .")
	git(t, "commit -m first")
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
	if c.equivalents == nil {
		c.equivalents = equivalentsFile
	}
	c.readPrograms = samplePrograms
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

func TestGuardAllowsOnlyAdditionsInEveryVersion(t *testing.T) {
	tree(t)
	for _, version := range []string{"0.9.0", "0.10.0", "1.0.0"} {
		c := command{version: version}
		expect(t, c, "other|", "other|kit.Stop\nother|", true, "go: 0 of 13 lines removed or changed")
		expect(t, c, "\nother|kit.Start|func()", "", false, "go: removed: other kit.Start")
		expect(t, c, "func(string)", "func(int)", false, "go: changed: member WithOwnerID func(string) is: func(int)")
		expect(t, c, "flag|fitz --url", "flag|fitz --address", false, "programs: removed: flag fitz --url")
		expect(t, command{version: version, record: true}, "kit.Start", "kit.Begin", false, "go: removed: other kit.Start")
	}
	expect(t, command{only: "programs"}, "kit.Start", "kit.Begin", true, "programs: 0 of 1 lines")
	expect(t, command{only: "cobol"}, "", "", false, `no SDK for the language "cobol"`)

	c := command{equivalents: []byte(`[{why: An alias., surface: go, name: WithOwnerID,
  recorded: func(string), current: func(ID)}]`)}
	expect(t, c, "func(string)", "func(ID)", true, "")
	expect(t, c, "func(string)", "func(int)", false, "go: changed")
}

func TestRecordOnlyGrows(t *testing.T) {
	tree(t)
	git(t, "tag v0.10.0")
	expect(t, command{}, "", "", false, "go: the API of v0.10.0 was not recorded")
	expect(t, command{version: "0.10.0", record: true}, "other|", "other|kit.Stop\nother|", true, "wrote")
	expect(t, command{}, "", "", false, "go: removed: other kit.Stop")
	git(t, "add .")
	git(t, "commit -m second")

	git(t, "checkout v0.10.0 -- "+recordFolder)
	expect(t, command{}, "", "", false, "a record only grows, but it has lost: other kit.Stop")
	git(t, "commit -m third")
	expect(t, command{record: true}, "", "", false, "a record only grows, but it has lost: other kit.Stop")
	git(t, "rm "+recordFolder+"/dotnet.txt")
	expect(t, command{}, "", "", false, "dotnet: the record "+recordFolder+"/dotnet.txt is missing")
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
