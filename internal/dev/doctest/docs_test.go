package doctest

import (
	"bytes"
	"context"
	"fmt"
	"go/format"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	root       = "../../.."
	readme     = "README.md"
	sdkReadme  = "generated/go/fitz/README.md"
	leaseGuide = "docs/guides/leases.md"
	guideFiles = "docs/guides/*.md"

	observerGuide   = "docs/guides/lease-observers.md"
	quickstartGuide = "docs/guides/quickstart.md"

	developmentFiles = "docs/development/*.md"
	referenceFiles   = "docs/reference/*.md"
	conformanceFiles = "docs/conformance/*.md"
	scenarioPage     = "docs/conformance/scenario-format.md"
	glossary         = "docs/glossary.md"
	migration        = "docs/migration.md"
	troubleshooting  = "docs/troubleshooting.md"
	suitePage        = "docs/development/conformance.md"
	driverPage       = "docs/conformance/driver-protocol.md"

	operatingFiles = "docs/operating/*.md"
	securityGuide  = "docs/operating/security.md"
	comingFrom     = "docs/coming-from-bullmq-nats-etcd.md"
	toolTimeout    = 3 * time.Minute
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func read(t testing.TB, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// documents are the names of all documents that are tested, below the root of the module.
func documents(t testing.TB) []string {
	t.Helper()
	names := []string{readme, sdkReadme, glossary, migration, comingFrom, troubleshooting}
	for _, pattern := range []string{guideFiles, operatingFiles, conformanceFiles, developmentFiles, referenceFiles} {
		pages, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil || len(pages) == 0 {
			t.Fatalf("no %s: %v", pattern, err)
		}
		for _, page := range pages {
			names = append(names, path.Join(path.Dir(pattern), filepath.Base(page)))
		}
	}
	return names
}

// blocks are all blocks of a language.
func blocks(t testing.TB, language string) []Block {
	t.Helper()
	var out []Block
	for _, name := range documents(t) {
		found, err := Blocks(name, read(t, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range found {
			if b.Language() == language {
				out = append(out, b)
			}
		}
	}
	if len(out) == 0 {
		t.Fatalf("no blocks of %s", language)
	}
	return out
}

// scratch is a module outside of this one that uses this checkout.
type scratch struct {
	t   testing.TB
	dir string
}

func newScratch(t testing.TB) scratch {
	t.Helper()
	checkout, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	module := read(t, "go.mod")
	version := regexp.MustCompile(`(?m)^go .*$`).FindString(module)
	// With all that the checkout requires the Go tool needs no more of the modules than the checkout does; otherwise it would look for
	// descriptions of modules that a machine may have never needed.
	required := strings.Join(regexp.MustCompile(`(?ms)^require \(.*?^\)$`).FindAllString(module, -1), "\n\n")
	s := scratch{t, t.TempDir()}
	s.add("go.mod", fmt.Sprintf("module scratch\n\n%s\n\nrequire github.com/fitzwire/fitz v0.0.0\n\n%s\n\nreplace github.com/fitzwire/fitz => %q\n",
		version, required, checkout))
	s.add("go.sum", read(t, "go.sum"))
	return s
}

func (s scratch) add(name, text string) {
	s.t.Helper()
	target := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(target, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// tool runs the Go tool in the module, with a broker at url and no other network.
func (s scratch) tool(url string, args ...string) (string, error) {
	ctx, stop := context.WithTimeout(s.t.Context(), toolTimeout)
	defer stop()
	command := exec.CommandContext(ctx, "go", args...)
	command.Dir = s.dir
	flags := "GOFLAGS=" + os.Getenv("GOFLAGS") + " -mod=mod" // the other flags select the part of the build cache that is warm
	command.Env = append(os.Environ(), flags, "GOWORK=off", "GOPROXY=off", "GOSUMDB=off", fitz.EnvURL+"="+url)
	out, err := command.CombinedOutput()
	return string(out), err
}

func startBroker(t testing.TB, flags ...string) (url string) {
	t.Helper()
	flags = append([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"}, flags...)
	c, _, err := config.Load(flags, func(string) string { return "" }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	// With a disk, so that writes can reach the level stored.
	dir := disk.Options{Dir: t.TempDir(), Limits: &c.Limits, Fail: func(err error) { panic(err) }}
	b, err := broker.Start(context.Background(), c, broker.WithDisk(func() (store.Engine, error) { return disk.Open(dir) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return "fitz://" + b.Addresses()[settings.ListenerTCP.Name]
}

// caller is the program that runs bodies of functions, each with a client and a lease of its own.
const caller = `package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
%s)

func main() {
	failed := false
	for where, block := range map[string]func(context.Context, *fitz.Client, *fitz.Lease, func(context.Context) error, func(context.Context, uint64) error) error{
%s	} {
		if err := call(where, block); err != nil {
			fmt.Println(where+":", err)
			failed = true
		}
	}
	if failed {
		os.Exit(1)
	}
}

func call(where string, block func(context.Context, *fitz.Client, *fitz.Lease, func(context.Context) error, func(context.Context, uint64) error) error) error {
	ctx, stop := context.WithTimeout(context.Background(), 30*time.Second)
	defer stop()
	client, err := fitz.Connect(ctx, "")
	if err != nil {
		return err
	}
	defer client.Close()
	lease, err := client.Lease().Acquire(ctx, "lease://doc/blocks/lease", 30*time.Second, nil)
	if err != nil {
		return err
	}
	work := func(ctx context.Context) error { return ctx.Err() }
	write := func(ctx context.Context, token uint64) error {
		if token == 0 {
			return fmt.Errorf("no token")
		}
		return ctx.Err()
	}
	if err := block(ctx, client, lease, work, write); err != nil {
		return err
	}
	return lease.Err() // no block but the end of its client ends the lease
}
`

// Every block of Go compiles in a module of its own, and those that are marked run against a live broker.
func TestGoBlocks(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	s := newScratch(t)
	var imports, table strings.Builder
	var tests, programs []string
	for i, b := range blocks(t, "go") {
		if b.Excerpt() {
			continue // TestExcerpts finds it in a program that is compiled
		}
		if b.File == "docs/guides/contracts.md" {
			continue // it imports generated code; conformance/contracts runs it
		}
		if slices.Contains(tutorialPages, b.File) {
			continue // TestDomainTutorial builds it
		}
		if b.Runs() { // nobody signals a block, so that call is only compiled; the example worker runs it
			const wait = "return client.RunUntilSignal(ctx)"
			b.Text = strings.Replace(b.Text, wait, "return nil\n"+wait, 1)
		}
		name := fmt.Sprintf("block%d", i)
		source, err := Wrap(b, name)
		if err != nil {
			t.Error(err)
			continue
		}
		file := name + "/block.go"
		switch {
		case source.Form == Declarations && strings.Contains(b.Text, "*testing.T"):
			file = name + "/block_test.go"
			if b.Runs() {
				tests = append(tests, "./"+name)
			}
		case source.Form == Program && b.Runs():
			programs = append(programs, "./"+name)
		case source.Form == Body && b.Runs():
			fmt.Fprintf(&imports, "\t%q\n", "scratch/"+name)
			fmt.Fprintf(&table, "\t\t%q: %s.Block,\n", b, name)
		case b.Runs():
			t.Errorf("%v: declarations without a test cannot run", b)
		}
		s.add(file, source.Text)
	}
	s.add("caller/main.go", fmt.Sprintf(caller, imports.String(), table.String()))
	if out, err := s.tool("", "vet", "-unreachable=false", "./..."); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if imports.Len() == 0 || len(tests) == 0 || len(programs) == 0 {
		t.Fatalf("not every form is there to run: %d tests, %d programs, bodies:\n%s", len(tests), len(programs), &table)
	}
	url := startBroker(t)
	for _, args := range append([][]string{{"run", "./caller"}, append([]string{"test", "-count=1"}, tests...)}, runs(programs)...) {
		if out, err := s.tool(url, args...); err != nil {
			t.Errorf("go %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

func runs(programs []string) (out [][]string) {
	for _, p := range programs {
		out = append(out, []string{"run", p})
	}
	return out
}

// A block that does not compile is found, with its place in the document.
func TestBrokenBlockIsFound(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	s := newScratch(t)
	source, err := Wrap(Block{File: "guide.md", Line: 41, Info: "go", Text: "fmt.Println(client)\nclient.Lease().Acquired(ctx)\n"}, "broken")
	if err != nil {
		t.Fatal(err)
	}
	s.add("broken/block.go", source.Text)
	if out, err := s.tool("", "vet", "./..."); err == nil || !strings.Contains(out, "guide.md:42") {
		t.Errorf("%v: %s", err, out)
	}
}

// Blocks are formatted as gofmt does.
func TestGoBlocksAreFormatted(t *testing.T) {
	for _, b := range blocks(t, "go") {
		formatted, err := format.Source([]byte(b.Text))
		if err != nil {
			t.Errorf("%v: %v", b, err)
		} else if !bytes.Equal(formatted, []byte(b.Text)) {
			t.Errorf("%v: not formatted; gofmt makes\n%s", b, formatted)
		}
	}
}

// The first program of the SDK's README, pasted as it is into an empty module, runs a job.
func TestQuickStart(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	found, err := Blocks(sdkReadme, read(t, sdkReadme))
	if err != nil {
		t.Fatal(err)
	}
	var text string
	for _, b := range found {
		if b.Info == "go run" {
			text = b.Text
			break
		}
	}
	s := newScratch(t)
	s.add("main.go", text)
	if out, err := s.tool(startBroker(t), "run", "."); err != nil || !strings.Contains(out, "completed, total 6\n") {
		t.Errorf("%v\n%s", err, out)
	}
}

// The numbers of the guide are those of the SDK (OB-40, OB-41, L-95, L-96).
func TestGuideNumbers(t *testing.T) {
	text := read(t, leaseGuide) + read(t, observerGuide)
	seconds := func(d time.Duration) string { return fmt.Sprintf("%g s", d.Seconds()) }
	row := func(ttl string, interval time.Duration) string {
		low, high := interval.Seconds()*(1-fitz.DefaultReconcileJitter), interval.Seconds()*(1+fitz.DefaultReconcileJitter)
		return fmt.Sprintf("| %s | %s | %s | %s | %.0f–%.0f s |",
			ttl, seconds(fitz.DefaultReconcileMin), seconds(fitz.DefaultReconcileMax), seconds(interval), low, high)
	}
	mustSay(t, "docs/protocol/observer.md", "OB-40", // the observer guide links to this table
		fmt.Sprintf("timer range at %g", fitz.DefaultReconcileJitter),
		row("none", fitz.DefaultReconcileMax),
		row(seconds(2*fitz.DefaultReconcileMin), fitz.DefaultReconcileMin),
		row("30 s", 15*time.Second),
		row(seconds(2*fitz.DefaultReconcileMax), fitz.DefaultReconcileMax))
	for _, want := range []string{
		fmt.Sprintf("at least %d ms, at most %s", fitz.DefaultLostMarginMin.Milliseconds(), seconds(fitz.DefaultLostMarginMax)),
		fmt.Sprintf("± %g%%", 100*fitz.DefaultRenewJitter),
		fmt.Sprintf("sees %d renewals", fitz.DefaultRenewFraction),
		"`Acquire` waits for " + seconds(fitz.DefaultAcquireWait),
	} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%s and %s lack %q", leaseGuide, observerGuide, want)
		}
	}
}

// packagePath is a code span that looks like a folder of this module.
var packagePath = regexp.MustCompile("`((?:broker|codegen|conformance|fitztest|generated|internal|sdk-templates|spec|tools)(?:/[a-z0-9_.-]+)*)`")

// Every folder and file that a document names is there, and the page about the suite names every package of it.
func TestNamedPathsExist(t *testing.T) {
	found := 0
	for _, name := range documents(t) {
		for _, match := range packagePath.FindAllStringSubmatch(read(t, name), -1) {
			found++
			if _, err := os.Stat(filepath.Join(root, strings.TrimSuffix(match[1], "/..."))); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if found < 20 {
		t.Errorf("only %d paths", found)
	}
	page := read(t, suitePage)
	packages, err := filepath.Glob(filepath.Join(root, "conformance/*/*.go"))
	if err != nil || len(packages) == 0 {
		t.Fatalf("no packages: %v", err)
	}
	for _, file := range packages {
		if span := "`conformance/" + filepath.Base(filepath.Dir(file)) + "`"; !strings.Contains(page, span) {
			t.Errorf("%s lacks %s", suitePage, span)
		}
	}
}
