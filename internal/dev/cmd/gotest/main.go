// Command gotest runs go test, and prints each skipped test with its reason and each failed test with the command that
// repeats it. Arguments after -- go to go test.
//
//	gotest -- -count 1 ./broker/lease
//	gotest -suite unit -- -timeout 20m
//
// With -suite it selects the packages and tests itself, by the tiers that they declare:
//
//	unit         all but the tiers programs, upgrade and full, with -short
//	quick, slow  the two halves of unit; tools/tasks/budget.yaml lists the second
//	affected     quick, in the packages that link or read a file which differs from -since
//	race         the concurrent packages under the race detector, with -short and without the tier bulky
//	bulky        the tier bulky under the race detector
//	programs     the tier programs
//	upgrade      the tier upgrade
//	unshortened  the packages that call testing.Short, without -short
//	changed      the tests that the latest change added or edited
//
// With -reuse, a suite leaves out each package that has passed with the same inputs, and says so. With -times it runs
// them all.
//
// docs/development/test-suites.md describes the tiers.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/passes"
)

type command struct {
	dir, suite, show string
	since, times     string
	list, reuse      bool
	record           bool // records the passes of a suite's packages even without reuse
	out              io.Writer
}

func main() {
	c := command{out: os.Stdout, record: os.Getenv(passes.ReuseVariable) != ""}
	flag.StringVar(&c.dir, "C", ".", "the module's directory")
	flag.StringVar(&c.suite, "suite", "", "the tests to run, in place of packages after --")
	flag.StringVar(&c.show, "show", "", "also print the lines of passing tests that contain this string")
	flag.StringVar(&c.times, "times", "", "write the seconds of each test that passes to this `file`, for internal/dev/cmd/budget")
	flag.StringVar(&c.since, "since", change.Auto, "for the suite affected, the `revision` to compare the working tree with")
	flag.BoolVar(&c.reuse, "reuse", os.Getenv(passes.ReuseVariable) == "true", "reuse and record the passes of a suite's packages")
	flag.BoolVar(&c.list, "list", false, "print the packages and run nothing")
	flag.Parse()
	if err := c.run(context.Background(), flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "gotest:", err)
		os.Exit(1)
	}
}

func (c command) run(ctx context.Context, args []string) error {
	var named, flags []string
	for _, arg := range args {
		if strings.HasPrefix(arg, "./") {
			named = append(named, arg)
		} else {
			flags = append(flags, arg)
		}
	}
	if (c.suite == "") == (len(named) == 0) {
		return errors.New("want either -suite, or packages that start with ./")
	}
	plan := plan{calls: []call{{packages: named}}}
	var err error
	if c.suite != "" {
		if plan, err = c.plan(ctx); err != nil {
			return err
		}
	}
	if len(plan.calls) == 0 {
		fmt.Fprintf(c.out, "no %s tests in %s\n", c.suite, c.dir)
	}
	var earlier *reuse
	if (c.reuse || c.record) && c.suite != "" {
		if earlier, err = newReuse(ctx, plan.packages); err != nil {
			return err
		}
	}
	var failures []error
	times := budget.Times{}
	for _, call := range plan.calls {
		call.flags = slices.Concat(call.flags, flags)
		p := printer{command: c, call: call, times: times}
		if earlier != nil {
			if c.reuse && c.times == "" { // a reused package has no times
				p.packages = earlier.without(c.out, call)
			}
			p.forget = func(pkg string) { earlier.forget(c.out, call, pkg) }
			p.passed = func(pkg string, skipped []string) { earlier.record(ctx, c.out, call, pkg, skipped) }
		}
		if c.list {
			fmt.Fprintln(c.out, strings.Join(p.packages, "\n"))
		} else if len(p.packages) > 0 {
			failures = append(failures, c.test(ctx, &p))
		}
	}
	if earlier != nil && earlier.reused > 0 {
		fmt.Fprintf(c.out, "note: reused the passes of %d of %d packages\n", earlier.reused, earlier.asked)
	}
	if c.suite == "quick" {
		fmt.Fprintf(c.out, "summary: %d Go tests passed; %d more belong to other tasks, such as test:slow and test:programs\n",
			len(times), plan.others)
	}
	if c.times != "" {
		failures = append(failures, times.Save(c.times))
	}
	return errors.Join(failures...)
}

// test runs go test once. Its exit status decides the result, except that each named package must have a test to run:
// go test passes when a task's -run names a test that has been renamed.
func (c command) test(ctx context.Context, p *printer) error {
	call := p.call
	args := slices.Concat([]string{"test", "-json"}, call.filter, call.packages, call.flags)
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = c.dir, os.Stderr
	if slices.Contains(call.flags, "-race") { // the detector needs cgo, but the store keeps the compressor that ships
		cmd.Args = slices.Insert(cmd.Args, 2, "-tags=pebblegozstd")
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1")
	}
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := errors.Join(p.read(events), cmd.Wait()); err != nil {
		return err
	}
	wildcard := strings.Contains(strings.Join(call.packages, " "), "...")
	if c.suite == "" && !wildcard && len(p.empty) > 0 {
		return fmt.Errorf("no test ran in %s", strings.Join(p.empty, " "))
	}
	return nil
}
