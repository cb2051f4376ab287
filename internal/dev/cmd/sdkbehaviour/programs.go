package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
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

// notRun lists the examples that do not run to their end with only a broker, by stem or file. TypeScript still compiles
// them.
var notRun = []string{
	"balance", "leader", "worker", "celery_shop", "fastapi_jobs", // services, which run until a signal
	"share",                   // a module of balance
	"flow_samples", "saga.ts", // modules of handlers
	"flow_test", "flow_samples.test", // their tests, which start brokers of their own
	"sql_outbox", // needs a database
	"client",     // needs brokers with JWTs and TLS
}

// waitsForTheMinute is the example that is idle for up to a minute, so it takes no slot.
const waitsForTheMinute = "schedule"

// upgradeComment starts a line that a program needs with today's SDK, and that its own release would reject.
var upgradeComment = regexp.MustCompile(`(?m)^([ \t]*)(?://|#) upgrade: `)

// program is a program of the release, ready to run with either SDK.
type program struct {
	name            string
	released, today []string // the commands; today's is nil if the program needs an upgrade step that it lacks
	broker          string   // the release's fitzd
}

// checkPrograms runs the release's examples, and the programs that were written for it. What they print with the
// release's SDK and broker must not change with today's broker, or with today's SDK too.
func (c *command) checkPrograms(ctx context.Context, fitzd, work string) (findings []string, _ error) {
	available, missing, err := chooseScripted(ctx)
	if err != nil {
		return nil, err
	}
	for _, reason := range missing {
		fmt.Fprintf(c.out, "%sthe released programs in %s\n", skips.Prefix, reason)
	}
	var all []program
	for _, l := range available {
		more, err := c.preparePrograms(ctx, l, filepath.Join(work, "programs", l.Name))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", l.Name, err)
		}
		all = append(all, more...)
	}
	if len(all) == 0 && c.scenario != "*" {
		return nil, fmt.Errorf("no program matches %q", c.scenario)
	}
	results := make([][]outcome, len(all))
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	var group sync.WaitGroup
	for i, p := range all {
		group.Go(func() {
			if stem(p.name) != waitsForTheMinute {
				slots <- struct{}{}
				defer func() { <-slots }()
			}
			results[i] = p.run(ctx, fitzd)
		})
	}
	group.Wait()
	for i, p := range all {
		if problem := difference(results[i], func() bool { return c.breaks.Excuse("output", p.name) }); problem != "" {
			findings = append(findings,
				fmt.Sprintf("%s %s\nrepeat: ./task check:compat:behaviour -- --only programs --scenario %[1]s", p.name, problem))
		}
	}
	if len(missing) == 0 {
		findings = slices.Concat(findings, c.unusedBreaks("output"), c.unusedBreaks("examples"))
	}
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

// preparePrograms writes the release's programs into the folder work, once for each SDK, and compiles them.
func (c *command) preparePrograms(ctx context.Context, l *languages.Language, work string) (programs []program, _ error) {
	r, script, sources := c.release, scripted[l.Name], map[string][]byte{}
	if err := readSources(path.Join(ownFolder, "programs"), script.extension, sources); err != nil {
		return nil, err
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
	if err := readSources(filepath.Join(released, "examples"), script.extension, sources); err != nil {
		return nil, err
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
		p := program{name: name, released: script.command(old, name), broker: broker}
		if err := os.WriteFile(filepath.Join(old.dir, name), sources[name], 0o644); err != nil {
			return nil, err
		}
		if source, works := c.forTodaysSDK(name, sources[name]); works {
			p.today = script.command(upgraded, name)
			if err := os.WriteFile(filepath.Join(upgraded.dir, name), source, 0o644); err != nil {
				return nil, err
			}
		} else {
			fmt.Fprintf(c.out, "behaviour: %s needs its upgrade step, so it runs only with its own SDK\n", name)
		}
		if c.matches(name) && !slices.Contains(notRun, stem(name)) && !slices.Contains(notRun, name) {
			programs = append(programs, p)
		}
	}
	if script.compile == nil {
		return programs, nil
	}
	return programs, errors.Join(script.compile(ctx, old), script.compile(ctx, upgraded))
}

// forTodaysSDK returns a program's source, in which the upgrade comments become code if the program is listed as
// broken. A listed program without such a comment does not work with today's SDK.
func (c *command) forTodaysSDK(name string, source []byte) (_ []byte, works bool) {
	if !c.breaks.Excuse("examples", name) {
		return source, true
	}
	return upgradeComment.ReplaceAll(source, []byte("$1")), upgradeComment.Match(source)
}

// readSources adds a folder's files with an extension to sources.
func readSources(folder, extension string, sources map[string][]byte) error {
	files, err := os.ReadDir(folder)
	if err != nil {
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

// run runs the program before, during and after an upgrade.
func (p program) run(ctx context.Context, fitzd string) []outcome {
	runs := []outcome{{with: "its own SDK and broker"}, {with: "its own SDK and today's broker"}}
	if p.today != nil {
		runs = append(runs, outcome{with: "today's SDK and broker"})
	}
	commands, brokers := [][]string{p.released, p.released, p.today}, []string{p.broker, fitzd, fitzd}
	var group sync.WaitGroup
	for i := range runs {
		group.Go(func() { runs[i].printed, runs[i].err = runProgram(ctx, commands[i], brokers[i]) })
	}
	group.Wait()
	return runs
}

// outcome is the result of one run of a program.
type outcome struct {
	with, printed string
	err           error
}

// difference describes the first run that has failed or differs from the first, or returns "". Other output passes
// if excused returns true, but a failure does not.
func difference(runs []outcome, excused func() bool) string {
	for _, run := range runs {
		switch {
		case run.err != nil:
			return fmt.Sprintf("fails with %s: %v", run.with, run.err)
		case run.printed == "":
			return "prints nothing with " + run.with
		case run.printed != runs[0].printed && !excused():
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
