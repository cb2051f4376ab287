// Command fitz-conformance judges brokers and clients of the protocol by the scenarios of the conformance suite.
package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/conformance/driver"
	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/conformance/kit"
	"github.com/fitzwire/fitz/conformance/report"
	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/version"
)

// Exit codes.
const (
	exitOK     = 0
	exitTool   = 1   // the tool could not do its work
	exitUsage  = 2   // wrong flags
	exitFailed = 100 // cases failed, or scenario files have mistakes
)

// errFailed means that the run was done and is no success.
var errFailed = errors.New("failed")

type commandLine struct {
	Root string `help:"Source tree with spec/ and conformance/scenarios (default: found by searching up from the working directory, or else the suite beside this program)." type:"existingdir"`

	Run      runCommand      `cmd:"" help:"Run scenarios and golden vectors."`
	List     listCommand     `cmd:"" help:"Check the scenario files and list the cases."`
	Coverage coverageCommand `cmd:"" help:"Show that every rule and error code has a case that accepts and one that rejects."`
	Mutants  mutantsCommand  `cmd:"" help:"Run mutation tests: check that the suite catches every mutant of the broker and SDK."`
	Ledger   ledgerCommand   `cmd:"" help:"Run naive workers and producers under faults, and check that no job is lost in silence."`
	Version  versionCommand  `cmd:"" help:"Print the version."`
}

type selection struct {
	Scenario  []string `help:"Only scenarios whose id matches one of these patterns: OBS-0*." placeholder:"GLOB"`
	Transport []string `help:"Only these transports." enum:"tcp,ws" placeholder:"tcp,ws"`
	Labels    []string `help:"Only with correlation IDs, or only without." enum:"on,off" placeholder:"on,off"`
	Auth      []string `help:"Only these authentication modes." enum:"anonymous,token" placeholder:"anonymous,token"`
	Subject   string   `help:"Only client scenarios, or only broker scenarios, which need no driver." enum:"client,broker," default:"" placeholder:"client|broker"`
	Level     int      `help:"Only the client scenarios that this level requires: 1 needs no virtual clock, and 2 is all of them." enum:"0,1,2" default:"0" placeholder:"1|2"`
	Sparse    bool     `help:"Run each client scenario with every transport and authentication mode, but not with every pair. This halves the time."`
	Sample    string   `help:"Run each client scenario once per language, with a transport and authentication mode that this key picks, such as a commit's hash." placeholder:"KEY"`
}

func (s selection) choose() engine.Selection {
	return engine.Selection{
		Scenarios: s.Scenario, Transports: s.Transport, Labels: s.Labels, Auth: s.Auth, Subject: scenario.Subject(s.Subject),
		Level: s.Level, Sparse: s.Sparse, Sample: s.Sample,
	}
}

type runCommand struct {
	selection
	Language      []string      `help:"SDKs to build and test. all means every language whose toolchain is installed." env:"FITZ_LANGUAGES" default:"go" placeholder:"go,typescript"`
	Driver        string        `help:"Command line of your own client's driver, to test only that client." placeholder:"CMD"`
	Broker        string        `help:"Command line of the broker, or the addresses of a running one: tcp://host:port,ws://host:port (default: fitzd, built from the tree or beside this program)." placeholder:"CMD|ADDRESS"`
	BrokerVirtual string        `help:"Command line of the broker with a control port, for virtual time (default with the default broker: fitzd-test)." placeholder:"CMD"`
	TokenBroker   string        `help:"Addresses of a running broker's JWT listeners: tcp://host:port,ws://host:port." placeholder:"ADDRESS"`
	TokenSecret   string        `help:"HS256 secret with which the broker verifies JWTs (default: from spec/broker.yaml)." placeholder:"TEXT" env:"FITZ_CONFORMANCE_TOKEN_SECRET"`
	Follower      bool          `help:"Start a cluster of three nodes and run through a follower (Linux). Cases that need the broker's clock, settings or process are left out."`
	Seed          string        `help:"Random seed (default: chosen and printed)." placeholder:"N"`
	Over          string        `help:"Run the tcp cases over Unix sockets or named pipes, against the in-memory connections of the embedded broker, or over QUIC. QUIC leaves out the same cases as --follower." enum:"unix,pipe,embedded,quic," default:"" placeholder:"unix|pipe|embedded|quic"`
	Bodies        string        `help:"Run the client scenarios for jobs, KV, streams and commits with every body padded to this size, so that it travels in blocks." placeholder:"100kB"`
	Programs      string        `help:"Cache built programs in this directory." placeholder:"DIR" type:"file"`
	Slots         int           `help:"Cases to run in parallel (default: two per CPU)." default:"0"`
	BudgetFactor  uint8         `help:"Multiply each scenario's time budget, where programs are slow, as under Wine." placeholder:"N"`
	NoVectors     bool          `help:"Skip the golden vectors." xor:"vectors"`
	Vectors       bool          `help:"Run the golden vectors even if only some cases are selected." xor:"vectors"`
	Known         string        `help:"File of known failures (default: conformance/known-failures.yaml for the default driver and broker, none for others)." placeholder:"FILE" type:"file"`
	HelloTimeout  time.Duration `help:"Timeout for a driver's hello." default:"${hello_timeout}"`
	AnswerTimeout time.Duration `help:"Timeout for driver commands that must answer immediately." default:"${answer_timeout}"`
	JSON          string        `help:"Write the full report to this file; - means standard output." placeholder:"FILE" type:"file" name:"json"`
	JUnit         string        `help:"Write the cases as JUnit XML to this file; - means standard output." placeholder:"FILE" type:"file" name:"junit"`
	HTML          string        `help:"Write one page with every failure and its frames to this file; - means standard output." placeholder:"FILE" type:"file" name:"html"`
	Traces        bool          `help:"Also keep the frames of passing cases."`
	Quiet         bool          `help:"Print only cases that do not pass." short:"q"`

	root string // the value of --root, for the command that repeats a case
}

type listCommand struct{ selection }

type versionCommand struct{}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// run is the command without its process.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	var line commandLine
	helped := false
	parser, err := kong.New(&line, kong.Name("fitz-conformance"), input.Flags(),
		kong.Description("Tests brokers and clients against the conformance scenarios. "+
			"Exit codes: 0 all passed, 1 the tool failed, 2 invalid usage, 100 cases failed."),
		kong.Vars{"hello_timeout": defaultHelloTimeout.String(), "answer_timeout": defaultAnswerTimeout.String()},
		kong.Writers(stdout, stderr), kong.Exit(func(int) { helped = true }))
	if err != nil {
		return complain(stderr, exitTool, err)
	}
	chosen, err := parser.Parse(version.AsCommand(args))
	if helped {
		return exitOK
	}
	if err != nil {
		return complain(stderr, exitUsage, err)
	}
	line.Run.root = line.Root
	switch {
	case chosen.Command() == "version":
		err = version.Of("fitz-conformance", wire.SpecVersion, wire.SpecFingerprint).Write(stdout, false)
	case chosen.Command() == "list":
		err = line.List.run(line.Root, stdout)
	case chosen.Command() == "coverage":
		err = line.Coverage.run(line.Root, stdout)
	case chosen.Command() == "mutants":
		err = line.Mutants.run(ctx, line.Root, stdout)
	case chosen.Command() == "ledger":
		err = line.Ledger.run(ctx, line.Root, stdout)
	case line.Run.Over == overQUIC:
		err = line.Run.runOverQUIC(ctx, line.Root, stdout, stderr)
	case line.Run.Follower:
		err = line.Run.runThroughFollower(ctx, line.Root, stdout, stderr)
	default:
		err = line.Run.run(ctx, line.Root, stdout, stderr)
	}
	var mistakes kit.Mistakes
	var usage *usageError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &mistakes):
		fmt.Fprintln(stderr, mistakes)
		return exitFailed
	case errors.Is(err, errFailed):
		return exitFailed
	case errors.As(err, &usage):
		return complain(stderr, exitUsage, err)
	}
	return complain(stderr, exitTool, err)
}

func complain(stderr io.Writer, code int, err error) int {
	fmt.Fprintln(stderr, "fitz-conformance:", err)
	return code
}

// usageError is a mistake in the value of a flag.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }

func open(root string) (*kit.Tree, error) {
	if root == "" {
		var err error
		if root, err = kit.FindSuite("."); err != nil {
			return nil, &usageError{err}
		}
	}
	return kit.Open(root)
}

func (l *listCommand) run(root string, stdout io.Writer) error {
	tree, err := open(root)
	if err != nil {
		return err
	}
	var sdks []string // a release's suite has none, and the cases of --driver have no language
	if tree.HasSources() {
		sdks = []string{languages.Go}
	}
	for _, c := range engine.Matrix(tree.Scenarios, sdks, l.choose()) {
		fmt.Fprintf(stdout, "%-40s %-7s %-7s %s\n", c.Name(), c.Scenario.Subject, c.Scenario.Time, c.Scenario.Title)
	}
	return mistakes(tree)
}

func (r *runCommand) run(ctx context.Context, root string, stdout, stderr io.Writer) error {
	tree, err := open(root)
	if err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "fitz-conformance-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(folder) }()
	text := stdout
	if r.JSON == "-" || r.JUnit == "-" || r.HTML == "-" {
		text = stderr // so that the output is the report and nothing else
	}
	config, missing, err := r.config(ctx, tree, folder, text)
	if err == nil && (r.Follower || r.Over == overQUIC) {
		err = keepAttachable(&config, text)
	}
	if err == nil && r.Bodies != "" {
		err = r.padBodies(&config, text)
	}
	if err != nil {
		return err
	}
	clauses, err := report.LoadClauses(kit.Files(tree.Root))
	if err != nil {
		return err
	}
	style := report.StyleOf(text, os.Getenv)
	progress := report.NewProgress(text, style, r.Quiet)
	config.Progress, config.Traces = progress.Case, r.Traces
	e, err := engine.New(config)
	if err != nil {
		return err
	}
	scratch := filepath.Join(folder, "tmp")
	restore, err := moveTemp(scratch)
	if err != nil {
		return err
	}
	defer restore()
	result, err := e.Run(ctx)
	result.Missing, result.Left = missing, append(result.Left, remains(scratch)...)
	progress.End()
	if config.Bodies > 0 {
		printBodies(result, config.Bodies, text)
	}
	document := report.New(result, clauses)
	if err := errors.Join(err, document.WriteText(text, style), r.write(document, stdout, text)); err != nil {
		return err
	}
	if !result.OK() {
		return errors.Join(errFailed, mistakes(tree))
	}
	return mistakes(tree)
}

// mistakes is an error when scenario files have some: they would be left out silently otherwise.
func mistakes(tree *kit.Tree) error {
	if len(tree.Mistakes) == 0 {
		return nil
	}
	return tree.Mistakes
}

// config puts the run together. Missing has a line for each language whose toolchain is not there.
func (r *runCommand) config(
	ctx context.Context, tree *kit.Tree, folder string, log io.Writer,
) (c engine.Config, missing []string, err error) {
	c = tree.Config()
	c.Select, c.Slots, c.Replay = r.choose(), r.Slots, r.replay()
	for _, s := range c.Scenarios {
		s.Budget *= time.Duration(max(r.BudgetFactor, 1))
	}
	of := c.Select
	of.Subject = "" // vectors are for every client
	if r.NoVectors || !of.Whole() && !r.Vectors {
		c.Vectors = nil
	}
	if c.Seed, err = seedOf(r.Seed); err != nil {
		return c, nil, err
	}
	if r.Programs != "" {
		if folder, err = filepath.Abs(r.Programs); err != nil { // they are built and started in other folders
			return c, nil, err
		}
	}
	if r.Broker == "" {
		c.Broker, err = tree.OwnBroker(ctx, folder)
	} else if c.Broker, err = kit.Broker(r.Broker, r.BrokerVirtual); err != nil {
		err = &usageError{err}
	}
	if err != nil {
		return c, nil, err
	}
	if err := r.runOver(&c); err != nil {
		return c, nil, &usageError{err}
	}
	if err := kit.WithTokens(&c.Broker, r.TokenBroker, r.TokenSecret); err != nil {
		return c, nil, &usageError{err}
	}
	if r.Driver != "" || needsClient(&c) {
		c.Drivers, missing, err = r.drivers(ctx, tree, folder, log)
	} else {
		err = checkLanguages(r.Language)
	}
	if err != nil {
		return c, nil, err
	}
	switch {
	case r.Known != "":
		c.Known, err = engine.LoadKnown(r.Known)
	case r.Driver == "" && r.Broker == "":
		c.Known, err = tree.Known()
	}
	return c, missing, err
}

// needsClient reports whether a configuration chooses a client scenario or the golden vectors.
func needsClient(c *engine.Config) bool {
	return len(c.Vectors) > 0 || slices.ContainsFunc(cellsOf(c), func(cell engine.Cell) bool { return cell.Scenario.Subject == scenario.Client })
}

// checkLanguages rejects an unknown name in --language, without looking for toolchains.
func checkLanguages(names []string) error {
	for _, name := range names {
		if _, err := languages.Named(name); err != nil && name != languages.All {
			return &usageError{err}
		}
	}
	return nil
}

// cellsOf returns the cells that a configuration chooses.
func cellsOf(c *engine.Config) []engine.Cell {
	var languages []string
	for _, d := range c.Drivers {
		languages = append(languages, d.Language)
	}
	return engine.Matrix(c.Scenarios, languages, c.Select)
}

// drivers returns the drivers of the clients that are judged.
func (r *runCommand) drivers(
	ctx context.Context, tree *kit.Tree, folder string, log io.Writer,
) (drivers []engine.DriverSource, missing []string, err error) {
	limits := driver.DefaultLimits
	limits.Hello, limits.Answer = r.HelloTimeout, r.AnswerTimeout
	if r.Bodies != "" {
		limits.Line = paddedLineMax
	}
	switch {
	case r.Subject == string(scenario.Broker) && r.Driver != "":
		return nil, nil, &usageError{errors.New("--subject broker leaves no case for --driver")}
	case r.Subject == string(scenario.Broker):
		return nil, nil, nil
	case r.Driver != "":
		args, err := kit.Split(r.Driver)
		if err != nil {
			return nil, nil, &usageError{err}
		}
		return []engine.DriverSource{kit.Driver(driver.Program{Args: args}, limits)}, nil, nil
	case !tree.HasSources():
		return nil, nil, &usageError{fmt.Errorf("%s has no SDK to build; name your client's driver with --driver", tree.Root)}
	}
	chosen, missing, err := languages.Choose(ctx, r.Language)
	if err != nil && !errors.Is(err, languages.ErrMissing) {
		err = &usageError{err}
	}
	for _, l := range chosen {
		d, err := tree.Driver(ctx, l, folder, limits, log)
		if err != nil {
			return nil, nil, err
		}
		drivers = append(drivers, d)
	}
	return drivers, missing, err
}

// seedOf is the given seed, or a new one.
func seedOf(text string) (uint64, error) {
	text = cmp.Or(text, os.Getenv("FITZ_TEST_SEED")) // the project's own tasks leave nothing to chance
	if text == "" {
		return uint64(time.Now().UnixNano()) % 1_000_000_007, nil
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, &usageError{fmt.Errorf("--seed: %q is not a number", text)}
	}
	return seed, nil
}

// write writes the reports that were asked for, and names them in the text.
func (r *runCommand) write(d *report.Document, stdout, text io.Writer) error {
	var errs []error
	for _, one := range []struct {
		name  string
		write func(io.Writer) error
	}{{r.JSON, d.WriteJSON}, {r.JUnit, d.WriteJUnit}, {r.HTML, d.WriteHTML}} {
		switch one.name {
		case "":
		case "-":
			errs = append(errs, one.write(stdout))
		default:
			errs = append(errs, writeFile(one.name, one.write))
			fmt.Fprintln(text, "report:", one.name)
		}
	}
	return errors.Join(errs...)
}

// writeFile writes a file and makes the folder that it is in.
func writeFile(name string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriter(file)
	return errors.Join(write(buffered), buffered.Flush(), file.Close())
}

// moveTemp lets everything of the run, the programs that it starts included, put temporary files into a folder of its own, so that what is
// left there can be found.
func moveTemp(folder string) (restore func(), err error) {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return nil, err
	}
	const variable = "TMPDIR"
	before, had := os.LookupEnv(variable)
	if err := os.Setenv(variable, folder); err != nil {
		return nil, err
	}
	return func() {
		if had {
			_ = os.Setenv(variable, before)
		} else {
			_ = os.Unsetenv(variable)
		}
	}, nil
}

// remains is what programs of the run have left in the folder of temporary files.
func remains(folder string) []string {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return []string{err.Error()}
	}
	var left []string
	for _, e := range entries {
		left = append(left, "temporary file "+e.Name())
	}
	return left
}
