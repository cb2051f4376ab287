package doctest

import (
	"bytes"
	"context"
	"io"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

// domainGuides are the guides that have an example program in every language, by the name of that.
var domainGuides = map[string]string{
	"kv": "docs/guides/kv.md", "queue": "docs/guides/queue-retries.md", "stream": "docs/guides/streams.md", "schedule": "docs/guides/schedules.md",
	"typed": quickstartGuide,
}

// A guide shows every language, and each snippet that does not run by itself is a part of an example that the guide
// links to, apart from indentation.
func TestGuidesShowEveryLanguage(t *testing.T) {
	sdks := map[string]string{"go": "go", "ts": "typescript", "python": "python", "rust": "rust", "csharp": "dotnet"}
	sharingExamples := []string{
		"docs/guides/held-keys.md", "docs/guides/queues.md", "docs/guides/stream-consumers.md", "docs/guides/typed-payloads.md",
	}
	for _, guide := range slices.AppendSeq(sharingExamples, maps.Values(domainGuides)) {
		for language, sdk := range sdks {
			checkSnippets(t, guide, language, sdk)
		}
	}
	patternGuides := slices.Clone(continuedGuides)
	for _, example := range patternExamples {
		patternGuides = append(patternGuides, example.guide)
	}
	for _, guide := range patternGuides {
		for language, sdk := range sdks {
			if sdk != languages.Go { // TestGoBlocks compiles or runs those
				checkSnippets(t, guide, language, sdk)
				if got, want := len(guideBlocks(t, guide, language)), len(guideBlocks(t, guide, "go")); got != want {
					t.Errorf("%s has %d blocks in %s and %d in Go", guide, got, sdk, want)
				}
			}
		}
	}
	for language, sdk := range sdks {
		if sdk != languages.Go { // TestExcerpts finds that one in the adapters' module
			checkSnippets(t, "docs/guides/telemetry.md", language, sdk)
		}
	}
	checkSnippets(t, "docs/guides/celery.md", "python", "python")
	checkSnippets(t, "docs/guides/sql-transactions.md", "python", "python")
	checkSnippets(t, "docs/guides/web-frameworks.md", "python", "python")
	checkSnippets(t, "docs/guides/web-frameworks.md", "ts", "typescript")
	checkSnippets(t, readme, "python", "python")
}

// unindented returns a text without its indentation and line breaks.
func unindented(text string) string { return strings.Join(strings.Fields(text), " ") }

func checkSnippets(t *testing.T, page, language, sdk string) {
	t.Helper()
	examples := regexp.MustCompile(`sdk-templates/`+sdk+`/(examples|frameworks)/[^)]+`).FindAllString(read(t, page), -1)
	shown := guideBlocks(t, page, language)
	if len(examples) == 0 || len(shown) == 0 {
		t.Fatalf("%s has no example in %s", page, sdk)
	}
	for _, block := range shown {
		pieces := []string{block.Text}
		if language == "go" { // a block may leave out functions
			pieces = strings.SplitAfter(block.Text, "\n}\n")
		}
		if language == "csharp" && page == quickstartGuide { // top-level statements, which the example has in a class
			pieces = strings.Split(block.Text, "\n\n")
		}
		for _, piece := range pieces {
			contains := func(example string) bool { return strings.Contains(unindented(read(t, example)), unindented(piece)) }
			if !block.Runs() && !slices.ContainsFunc(examples, contains) {
				t.Errorf("%v is not a part of any of %v", block, examples)
			}
		}
	}
}

// Every excerpt is a part of an example, apart from indentation, and the shop's guide shows the rule of retention with
// which the shop runs.
func TestExcerpts(t *testing.T) {
	const guide = "docs/guides/example-shop.md"
	program := read(t, "sdk-templates/go/examples/shop/main.go") + read(t, "sdk-templates/go/examples/typed/main.go")
	for _, name := range []string{"telemetry", "watermill"} { // TestGoBlocks lacks their libraries
		program += read(t, "sdk-templates/go/adapters/examples/"+name+"/main.go")
	}
	for _, name := range []string{"order.go", "patterns.go", "main_test.go", "lives.go", "lives_test.go"} {
		program += read(t, "sdk-templates/go/examples/flow/"+name)
	}
	excerpts := slices.DeleteFunc(blocks(t, "go"), func(b Block) bool { return !b.Excerpt() })
	for _, b := range excerpts {
		if !strings.Contains(unindented(program), unindented(b.Text)) {
			t.Errorf("%v: no example has\n%s", b, b.Text)
		}
	}
	if len(excerpts) == 0 {
		t.Error("no excerpts")
	}
	_, rest, _ := strings.Cut(read(t, guide), "--stream-retention '")
	if rule, _, _ := strings.Cut(rest, "'"); !strings.Contains(read(t, "tools/cmd/fitz-up/main.go"), `shopRetention = "`+rule+`"`) {
		t.Errorf("%s has the rule %q, and fitz-up another", guide, rule)
	}
}

// In each language of FITZ_LANGUAGES the programs print what their guides show, and the guides link to them.
func TestGuideExamples(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	chosen, missing, err := languages.FromEnvironment(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(missing) > 0 {
		t.Run("missing", func(t *testing.T) { t.Skip(missing) })
	}
	for _, l := range chosen {
		if err := l.Prepare(t.Context(), root, os.Stderr); err != nil {
			t.Fatal(err)
		}
		for name, guide := range domainGuides {
			t.Run(l.Name+"/"+name, func(t *testing.T) {
				t.Parallel()
				if len(l.Example) == 0 || !strings.Contains(read(t, guide), "](../../"+l.Folder()+"/examples/") {
					t.Fatalf("the table of languages or %s has no example", guide)
				}
				if got, want := runExample(t, exampleCommand(l, name), name == "schedule"), guideBlocks(t, guide, "text")[0].Text; got != want {
					t.Errorf("printed\n%s\nand %s has\n%s", got, guide, want)
				}
			})
		}
		if l.Name == "rust" { // the other SDKs' own tests run this example
			t.Run("rust/telemetry", func(t *testing.T) {
				t.Parallel()
				if got := runExample(t, exampleCommand(l, "telemetry"), false); !strings.Contains(got, "fitz.queue.process") {
					t.Errorf("printed no span of the handler:\n%s", got)
				}
			})
		}
		if l.Name != languages.Go {
			testPatternExamples(t, l)
		}
	}
}

func exampleCommand(l *languages.Language, name string) []string {
	command := slices.Clone(l.Example)
	for i := range command {
		command[i] = strings.ReplaceAll(command[i], "$name", name)
	}
	return command
}

// runExample runs a program with a broker of its own, and returns what it has printed.
func runExample(t *testing.T, command []string, scheduled bool) string {
	ctx, stop := context.WithTimeout(t.Context(), toolTimeout)
	defer stop()
	c, _, err := config.Load([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--storage", "memory"},
		func(string) string { return "" }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	var options []broker.Option
	manual := clock.NewManual(time.Now().Truncate(time.Minute).Add(-time.Second))
	if scheduled {
		options = append(options, broker.WithClock(manual))
	}
	b, err := broker.Start(context.Background(), c, options...)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	url := "fitz://" + b.Addresses()[settings.ListenerTCP.Name]
	printed := make(chan string, 1)
	go func() {
		printed <- runProgram(ctx, t, command, fitz.EnvURL+"="+url)
		stop()
	}()
	if scheduled && awaitDefinition(ctx, url) {
		manual.Advance(time.Second) // the next minute begins
	}
	return <-printed
}

// runProgram runs a command with further environment variables, and returns its standard output.
func runProgram(ctx context.Context, t *testing.T, command []string, env ...string) string {
	var out, log bytes.Buffer
	program := exec.CommandContext(ctx, command[0], command[1:]...)
	program.Dir, program.Env, program.Stdout, program.Stderr = root, append(os.Environ(), env...), &out, &log
	program.WaitDelay = time.Second
	if err := program.Run(); err != nil {
		t.Errorf("%v: %v\n%s", command, err, &log)
	}
	return out.String()
}

// awaitDefinition waits until another process has created a schedule. False: ctx has ended first.
func awaitDefinition(ctx context.Context, url string) bool {
	client, err := fitz.Connect(ctx, url)
	if err != nil {
		return false
	}
	defer client.Close()
	for {
		for _, err := range client.Schedule().List(ctx) {
			return err == nil
		}
		time.Sleep(10 * time.Millisecond)
	}
}
