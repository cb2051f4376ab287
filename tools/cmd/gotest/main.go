// Command gotest runs go test, and prints each skipped test with its reason and each failed test with the command that
// repeats it. Arguments after -- go to go test.
//
//	gotest -- -count 1 ./broker/lease
//	gotest -suite unit -- -timeout 20m
//
// With -suite it selects the packages and tests itself, by the tiers that they declare:
//
//	unit         all but the tiers programs and full, with -short
//	unraced      the part of unit that race does not cover
//	race         the concurrent packages under the race detector, with -short and without the tier bulky
//	bulky        the tier bulky under the race detector
//	programs     the tier programs
//	unshortened  the packages that call testing.Short, without -short
//	changed      the tests that the latest change added or edited
//
// With -one-in N, the commit's hash picks about one in N of the tests of programs and of the packages of race, besides
// those with a test that the latest change added or edited. With the same N, unraced runs what race leaves out.
//
// docs/development/testing-contract.md describes the tiers.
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
)

type command struct {
	dir, suite, show string
	oneIn            uint64
	list             bool
	out              io.Writer
}

func main() {
	c := command{out: os.Stdout}
	flag.StringVar(&c.dir, "C", ".", "the module's directory")
	flag.StringVar(&c.suite, "suite", "", "the tests to run, in place of packages after --")
	flag.StringVar(&c.show, "show", "", "also print the lines of passing tests that contain this string")
	flag.Uint64Var(&c.oneIn, "one-in", 1, "run a sample of about one in `N` of the suites programs and race")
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
	calls := []call{{packages: named}}
	if c.suite != "" {
		var err error
		if calls, err = c.plan(ctx); err != nil {
			return err
		}
	}
	if len(calls) == 0 {
		fmt.Fprintf(c.out, "no %s tests in %s\n", c.suite, c.dir)
	}
	var failures []error
	for _, call := range calls {
		call.flags = slices.Concat(call.flags, flags)
		if c.list {
			fmt.Fprintln(c.out, strings.Join(call.packages, "\n"))
		} else {
			failures = append(failures, c.test(ctx, call))
		}
	}
	return errors.Join(failures...)
}

// test runs go test once. Its exit status decides the result, except that each named package must have a test to run:
// go test passes when a task's -run names a test that has been renamed.
func (c command) test(ctx context.Context, call call) error {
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
	p := printer{command: c, call: call, held: map[string][]event{}}
	if err := errors.Join(p.read(events), cmd.Wait()); err != nil {
		return err
	}
	wildcard := strings.Contains(strings.Join(call.packages, " "), "...")
	if c.suite == "" && !wildcard && len(p.empty) > 0 {
		return fmt.Errorf("no test ran in %s", strings.Join(p.empty, " "))
	}
	return nil
}
