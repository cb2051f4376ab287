// Command sdkparity packs the SDKs, reads the API of each package, and prints one matrix of all of them. It fails when
// they differ in more than the idioms of their languages and the entries of exceptions.yaml. It also fails when an SDK
// or a program breaks what the last release's user docs showed and the changelog has no upgrade step for that, and when
// the reference of methods and options in the manual is stale. It runs in the root of the source tree.
//
//	sdkparity [--quiet] [--write-reference] [--only go,python,programs]
//	sdkparity release [--version V] [--only go,python,programs] [COMMIT]
//
// The second form records a commit as a release: its SDKs' APIs, its spec, its data fixtures and its scaffold.
//
// The program in sdk-templates/<language>/api prints an API as lines of kind, name and detail, with tabs between them
// and with names as that language has them:
//
//	type      Type          its form
//	member    Type.name     signature of a method, field or option, also an inherited one; a function has no type
//	value     Type.name     anything; one value of an enumeration
//	class     Type          its base; a type of errors below the root
//	error     code          number or 0, class, retry and outcome
//	default   Type.name     what an option resolves to when it is not given; times in seconds or with a unit
//	constant  name          a default of the specification, in the same form
//	other     name          signature of what is only compared with the record, such as the test kit
//	sample    name          what an adapter makes of a fixed input; it is only compared with the record
package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	c := command{out: os.Stdout, version: wire.SpecVersion, exceptions: exceptionsFile, equivalents: equivalentsFile}
	if err := c.dispatch(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "sdkparity:", err)
		os.Exit(1)
	}
}

type command struct {
	out         io.Writer
	version     string
	exceptions  []byte
	equivalents []byte
	declared    declaredOptions
	only        string
	reuse       *reuse // nil reads every SDK
	quiet       bool
	recording   bool // a release, which needs every toolchain

	withReference  bool // compare the reference page with the SDKs
	writeReference bool // write it instead
}

// dispatch runs the form of the command that the arguments select.
func (c *command) dispatch(ctx context.Context, args []string) error {
	flags := flag.NewFlagSet("sdkparity", flag.ExitOnError) // so Parse returns no error
	flags.StringVar(&c.only, "only", "", "read only these `surfaces`, separated by commas: languages, or programs")
	if len(args) == 0 || args[0] != "release" {
		flags.BoolVar(&c.quiet, "quiet", false, "do not print the matrix")
		flags.BoolVar(&c.writeReference, "write-reference", false, "write "+referencePage+" instead of checking it")
		_ = flags.Parse(args)
		c.withReference = true
		var err error
		if c.reuse, err = newReuse(ctx); err != nil {
			return err
		}
		if c.declared, err = readDeclaredOptions(); err != nil {
			return err
		}
		return c.run(ctx)
	}
	version := flags.String("version", "", "the release's `version` (default: that in the commit's spec/fitz.yaml)")
	_ = flags.Parse(args[1:])
	revision := flags.Arg(0)
	if flags.NArg() > 1 { // flags may follow the commit
		_ = flags.Parse(flags.Args()[1:])
		if flags.NArg() > 0 {
			return fmt.Errorf("unexpected argument %q: give one commit, and a version with --version", flags.Arg(0))
		}
	}
	return c.release(ctx, revision, *version)
}

// line is one line of an API.
type line struct{ kind, name, detail string }

func (l line) String() string { return strings.TrimSpace(l.kind + "\t" + l.name + "\t" + l.detail) }

// api is the surface of one language's packages, or that of the programs.
type api struct {
	Name   string
	lines  []line // sorted
	reused bool   // the lines are those of an earlier run with the same inputs
}

// selected returns the names of the surfaces that --only selects.
func (c *command) selected() []string {
	return strings.Split(cmp.Or(c.only, languages.All+","+programs), ",")
}

// readSDKs returns the APIs of the selected SDKs of the tree in the working directory.
func (c *command) readSDKs(ctx context.Context) ([]api, error) {
	names := slices.DeleteFunc(c.selected(), func(name string) bool { return name == programs })
	chosen, missing, err := languages.Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	if len(missing) > 0 {
		if c.recording {
			return nil, fmt.Errorf("a release needs every toolchain: %s", missing[0])
		}
		fmt.Fprintln(c.out, "left out:", strings.Join(missing, ", "))
	}
	apis, failures := make([]api, len(chosen)), make([]error, len(chosen))
	var group sync.WaitGroup
	for i, l := range chosen {
		group.Go(func() {
			apis[i], failures[i] = c.reuse.surface(ctx, l.Name, func() ([]line, error) { return c.read(ctx, l) })
		})
	}
	group.Wait()
	var reused []string
	for _, a := range apis {
		if a.reused {
			reused = append(reused, a.Name)
		}
	}
	if len(reused) > 0 {
		fmt.Fprintln(c.out, "note: reused the surfaces of", strings.Join(reused, ", "))
	}
	return apis, errors.Join(failures...)
}

// run compares the SDKs with each other, and every surface with the last release.
func (c *command) run(ctx context.Context) error {
	sdks, err := c.readSDKs(ctx)
	if err != nil {
		return err
	}
	m, err := compare(sdks, c.exceptions, c.declared, len(sdks) == len(languages.Table))
	if err != nil {
		return err
	}
	if !c.quiet {
		m.print(c.out)
	}
	if len(sdks) > 1 {
		fmt.Fprintln(c.out, m.summary())
	}
	if c.withReference {
		stale, err := c.checkReference(m)
		if err != nil {
			return err
		}
		m.findings = append(m.findings, stale...)
	}
	broken, err := c.guard(ctx, sdks)
	if err != nil {
		return err
	}
	if findings := append(m.findings, broken...); len(findings) > 0 {
		return fmt.Errorf("failed:\n  %s", strings.Join(findings, "\n  "))
	}
	return nil
}

// read packs an SDK and returns the API of its packages.
func (c *command) read(ctx context.Context, l *languages.Language) ([]line, error) {
	if l.APINeedsBuild {
		// The tree's own tool builds it, because a release's commit may need other commands than today's.
		// The pattern finds that tool in the tree of any release.
		fmt.Fprintf(os.Stderr, "%s: building the API reader\n", l.Name)
		if _, err := output(exec.CommandContext(ctx, "go", "run", "./.../cmd/sdktest", "--build", l.Name)); err != nil {
			return nil, err
		}
	}
	work, err := os.MkdirTemp("", "fitz-parity-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(work) }()
	files, err := l.Pack(ctx, ".", c.version, work, os.Stderr)
	if err != nil {
		return nil, err
	}
	var stderr bytes.Buffer
	cmd := languages.Command(ctx, l.Folder(), slices.Concat(l.API, files))
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		const tail = 2000 // bytes, in which some compilers have their errors
		return nil, fmt.Errorf("%s: %v: %w\n%s%s", l.Name, cmd, err, text[max(len(text)-tail, 0):], &stderr)
	}
	return parse(l.Name, string(text))
}

// parse returns the lines of an API, sorted and each once.
func parse(source, text string) ([]line, error) {
	var lines []line
	for _, one := range slices.Compact(slices.Sorted(strings.SplitSeq(strings.TrimSpace(text), "\n"))) {
		kind, rest, _ := strings.Cut(strings.TrimSpace(one), "\t")
		name, detail, _ := strings.Cut(rest, "\t")
		if _, known := sectionOf[kind]; !known && kind != "sample" || name == "" {
			return nil, fmt.Errorf("%s: %q is no line of an API", source, one)
		}
		lines = append(lines, line{kind, name, detail})
	}
	return lines, nil
}
