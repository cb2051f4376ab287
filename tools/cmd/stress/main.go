// Command stress repeats the tests that the latest change added or edited, while it keeps every
// core busy: Go test functions, test files of the other SDKs, the live page's tests, and scenarios
// in every language. A command that fails is not repeated, and the others still run. Arguments
// after -- go to go test.
//
//	stress -count 20 -- -race
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"syscall"

	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	count := flag.Int("count", 20, "how often to run each test")
	flag.Parse()
	if err := stress(ctx, os.Stdout, *count, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

func stress(ctx context.Context, out *os.File, count int, goFlags []string) error {
	if count < 1 {
		return errors.New("the count must be at least 1")
	}
	files, revision, err := change.Since(ctx, ".", change.Auto)
	if err != nil {
		return err
	}
	jobs, err := plan(os.DirFS("."), files, count, goFlags)
	if err != nil {
		return err
	}
	if len(jobs) == 0 {
		fmt.Fprintln(out, "nothing to repeat: no file with tests has changed since", revision)
		return nil
	}
	installed, _, err := languages.Choose(ctx, []string{languages.All})
	if err != nil {
		return err
	}
	jobs, err = prepare(out, jobs, installed, func(sdk *languages.Language) error { return sdk.Prepare(ctx, ".", out) })
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	occupyCores(ctx)
	return repeat(ctx, out, jobs, func(j job) error { return j.run(ctx, out) })
}

// prepare builds each installed SDK that a job needs, and returns the jobs that can run.
func prepare(out io.Writer, jobs []job, installed []*languages.Language, build func(*languages.Language) error) ([]job, error) {
	for _, sdk := range installed {
		if !slices.ContainsFunc(jobs, func(j job) bool { return j.sdk == sdk }) {
			continue
		}
		if err := build(sdk); err != nil {
			return nil, err
		}
	}
	var ready []job
	for _, j := range jobs {
		if j.sdk == nil || slices.Contains(installed, j.sdk) {
			ready = append(ready, j)
		} else {
			fmt.Fprintf(out, "left out: %v: needs %v\n", j, j.sdk.Tools)
		}
	}
	return ready, nil
}

// repeat runs each job until its first failure, and ends with the commands that failed.
func repeat(ctx context.Context, out io.Writer, jobs []job, run func(job) error) error {
	var failures []string
	for _, j := range jobs {
		for round := 1; round <= j.times; round++ {
			fmt.Fprintf(out, "run %d of %d: %v\n", round, j.times, j)
			err := run(j)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				failures = append(failures, fmt.Sprintf("%v  # run %d: %v", j, round, err))
				break
			}
		}
	}
	for _, failure := range failures {
		fmt.Fprintln(out, "repeat:", failure)
	}
	if len(failures) > 0 {
		return fmt.Errorf("%d of %d commands failed", len(failures), len(jobs))
	}
	return nil
}

// occupyCores spins on every core until ctx is cancelled.
func occupyCores(ctx context.Context) {
	for range runtime.GOMAXPROCS(0) {
		go func() {
			for ctx.Err() == nil {
				runtime.Gosched()
			}
		}()
	}
}
