package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/releases"
	"github.com/fitzwire/fitz/internal/dev/skips"
)

// programTimeout ends a program that hangs.
const programTimeout = 3 * time.Minute

// notRun lists the examples that do not run to their end with only a broker. TypeScript still compiles them.
var notRun = []string{
	"balance", "leader", "worker", "celery_shop", "fastapi_jobs", // services, which run until a signal
	"share",      // a module of balance
	"sql_outbox", // needs a database
	"client",     // needs brokers with JWTs and TLS
}

// waitsForTheMinute is the example that is idle for up to a minute, so it takes no slot.
const waitsForTheMinute = "schedule"

// upgradeComment starts a line that a program needs with today's SDK, and that its own release would reject.
var upgradeComment = regexp.MustCompile(`(?m)^([ \t]*)(?://|#) upgrade: `)

// program is a program of a release, ready to run with either SDK.
type program struct {
	name, version   string
	released, today []string // the commands
	broker          string   // the release's fitzd
}

// checkPrograms runs the last release's examples, and the programs that were written for each release. What they print
// with the release's SDK and broker must not change with today's broker, or with today's SDK too.
func (c *command) checkPrograms(
	ctx context.Context, chosen []releases.Release, last releases.Release, fitzd, work string,
) (findings []string, _ error) {
	available, missing, err := chooseScripted(ctx)
	if err != nil {
		return nil, err
	}
	for _, reason := range missing {
		fmt.Fprintf(c.out, "%sthe released programs in %s\n", skips.Prefix, reason)
	}
	var all []program
	for _, l := range available {
		for _, r := range chosen {
			more, err := c.preparePrograms(ctx, l, r, r == last, filepath.Join(work, "programs", r.Version, l.Name))
			if err != nil {
				return nil, fmt.Errorf("%s: %s: %w", r.Version, l.Name, err)
			}
			all = append(all, more...)
		}
	}
	if len(all) == 0 && c.scenario != "*" {
		return nil, fmt.Errorf("no program matches %q", c.scenario)
	}
	results := make([]string, len(all))
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	var group sync.WaitGroup
	for i, p := range all {
		group.Go(func() {
			if stem(p.name) != waitsForTheMinute {
				slots <- struct{}{}
				defer func() { <-slots }()
			}
			results[i] = p.compare(ctx, fitzd)
		})
	}
	group.Wait()
	findings = slices.DeleteFunc(results, func(finding string) bool { return finding == "" })
	fmt.Fprintf(c.out, "behaviour: %d programs in Python and TypeScript, %d findings\n", len(all), len(findings))
	return findings, ctx.Err()
}

// chooseScripted returns the languages in scripted whose toolchain is installed, and a line about each other one.
func chooseScripted(ctx context.Context) (available []*languages.Language, missing []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(scripted)) {
		l, err := languages.Named(name)
		if err != nil {
			return nil, nil, err
		}
		switch err := l.Check(ctx); {
		case err == nil:
			available = append(available, l)
		case errors.Is(err, languages.ErrMissing) && !languages.InCI():
			missing = append(missing, err.Error())
		default:
			return nil, nil, err
		}
	}
	return available, missing, nil
}

// stem returns a program's name as it is in both languages: kv for guide_kv.py and kv.ts.
func stem(file string) string {
	return strings.TrimPrefix(strings.TrimSuffix(file, path.Ext(file)), "guide_")
}

// preparePrograms writes a release's programs into the folder work, once for each SDK, and compiles them.
func (c *command) preparePrograms(
	ctx context.Context, l *languages.Language, r releases.Release, withExamples bool, work string,
) (programs []program, _ error) {
	script, sources := scripted[l.Name], map[string][]byte{}
	if err := readSources(path.Join(ownFolder, "programs", r.Version), script.extension, sources); err != nil {
		return nil, err
	}
	if len(sources) == 0 && !withExamples {
		return nil, nil
	}
	if err := l.Prepare(ctx, ".", c.out); err != nil {
		return nil, err
	}
	today, err := filepath.Abs(l.Folder())
	if err != nil {
		return nil, err
	}
	released, err := releases.Cached(".", r, l.Name+"-sdk", func(tree, into string) error {
		fmt.Fprintf(c.out, "behaviour: %s: building the SDK for %s\n", r.Version, l.Name)
		return script.build(ctx, filepath.Join(tree, l.Generated()), today, into)
	})
	if err != nil {
		return nil, err
	}
	if withExamples {
		if err := readSources(filepath.Join(released, "examples"), script.extension, sources); err != nil {
			return nil, err
		}
	}
	broker, err := releases.Broker(".", r)
	if err != nil {
		return nil, err
	}
	old := side{dir: filepath.Join(work, "released"), sdk: released, tools: today}
	upgraded := side{dir: filepath.Join(work, "today"), sdk: today, tools: today}
	if err := errors.Join(os.RemoveAll(work), os.MkdirAll(old.dir, 0o755), os.MkdirAll(upgraded.dir, 0o755)); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		err := errors.Join(os.WriteFile(filepath.Join(old.dir, name), sources[name], 0o644),
			os.WriteFile(filepath.Join(upgraded.dir, name), upgradeComment.ReplaceAll(sources[name], []byte("$1")), 0o644))
		if err != nil {
			return nil, err
		}
		matches, _ := path.Match(c.scenario, name) // run has checked the pattern
		if matches && !slices.Contains(notRun, stem(name)) {
			programs = append(programs, program{name, r.Version, script.command(old, name), script.command(upgraded, name), broker})
		}
	}
	if script.compile == nil {
		return programs, nil
	}
	return programs, errors.Join(script.compile(ctx, old), script.compile(ctx, upgraded))
}

// readSources adds a folder's files with an extension to sources. The folder may be missing.
func readSources(folder, extension string, sources map[string][]byte) error {
	files, err := os.ReadDir(folder)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, file := range files {
		name := file.Name()
		if path.Ext(name) != extension {
			continue
		}
		if sources[name] != nil {
			return fmt.Errorf("two programs have the name %s", name)
		}
		if sources[name], err = os.ReadFile(filepath.Join(folder, name)); err != nil {
			return err
		}
	}
	return nil
}

// compare runs the program before, during and after an upgrade, and returns a finding or "".
func (p program) compare(ctx context.Context, fitzd string) string {
	runs := []outcome{{with: "its own SDK and broker"}, {with: "its own SDK and today's broker"}, {with: "today's SDK and broker"}}
	var group sync.WaitGroup
	group.Go(func() { runs[0].printed, runs[0].err = runProgram(ctx, p.released, p.broker) })
	group.Go(func() { runs[1].printed, runs[1].err = runProgram(ctx, p.released, fitzd) })
	group.Go(func() { runs[2].printed, runs[2].err = runProgram(ctx, p.today, fitzd) })
	group.Wait()
	if problem := difference(runs); problem != "" {
		return fmt.Sprintf("%s: %s %s\nrepeat: ./task check:compat:behaviour -- --only programs --release %[1]s --scenario %[2]s",
			p.version, p.name, problem)
	}
	return ""
}

// outcome is the result of one run of a program.
type outcome struct {
	with, printed string
	err           error
}

// difference describes the first run that has failed or differs from the first, or returns "".
func difference(runs []outcome) string {
	for _, run := range runs {
		switch {
		case run.err != nil:
			return fmt.Sprintf("fails with %s: %v", run.with, run.err)
		case run.printed == "":
			return "prints nothing with " + run.with
		case run.printed != runs[0].printed:
			return fmt.Sprintf("prints with %s:\n%sand with %s:\n%s",
				runs[0].with, runs[0].printed, run.with, strings.TrimSuffix(run.printed, "\n"))
		}
	}
	return ""
}

// runProgram runs a command against an empty broker, and returns its standard output.
func runProgram(ctx context.Context, command []string, fitzd string) (string, error) {
	ctx, stop := context.WithTimeout(ctx, programTimeout)
	defer stop()
	broker, url, err := startBroker(ctx, brokerproc.Options{Command: []string{fitzd}})
	if err != nil {
		return "", err
	}
	defer broker.Close()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = environment(fitz.EnvURL+"="+url), &stderr, time.Second
	printed, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w\n%s%s", errors.Join(err, ctx.Err()), printed, &stderr)
	}
	return string(printed), nil
}

// environment returns this process's environment without Fitz's variables, and with the given ones.
func environment(more ...string) []string {
	return append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "FITZ_") }), more...)
}
