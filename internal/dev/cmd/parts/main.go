// Command parts runs tasks of Taskfile.yml and prints a line for each, with its time. What a task prints appears only
// when the task fails, except for lines that start with "note: ". The run continues after a failure. It ends with all
// skips and then all failures, each with the command that repeats it. With CI=true, a skip that internal/dev/skips does
// not allow fails its task.
//
//	parts -task .task/bin/task check:format test:unit 'conformance -- --sparse'
//	parts -task .task/bin/task -ci -minutes 70
//	parts -task .task/bin/task -changed -since HEAD
//
// Named tasks run one after the other. With -ci it runs the parts of tools/tasks/budget.yaml, two at a time, and reuses
// the pass of a part whose inputs are unchanged. A part that it does not finish within -minutes fails. With -changed it
// runs the tasks that test the changed files, and says why it chose each.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/change"
	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/passes"
)

// every is how often a task that runs shows its time and the last line that it has printed.
const every = 15 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	alive := time.NewTicker(every)
	defer alive.Stop()
	r := runner{out: os.Stdout, alive: alive.C, now: time.Now, slots: 1}
	r.strict, r.reportFile = languages.InCI(), os.Getenv(passes.ReportVariable)
	flag.StringVar(&r.task, "task", "task", "the task runner")
	flag.StringVar(&r.skipFile, "skips", "", "write the list of skips to this `file` instead of printing it")
	flag.StringVar(&r.closing, "closing", "", "a line to print after the results")
	ci := flag.Bool("ci", false, "run the parts of "+budget.File)
	reuse := flag.Bool("reuse", true, "with -ci, reuse passes with the same inputs")
	minutes := flag.Int("minutes", 0, "with -ci, end after this time and fail the parts that are left; 0 runs all")
	changed := flag.Bool("changed", false, "run the tasks that test the changed files")
	since := flag.String("since", change.Auto, "with -changed, the `revision` to compare the working tree with")
	flag.Parse()
	var parts []part
	var err error
	switch {
	case !*ci && !*changed:
		parts = named(flag.Args())
	case flag.NArg() > 0 || *ci && *changed:
		err = errors.New("want only one of -ci, -changed and a list of tasks")
	case *changed:
		if parts, err = r.planChanged(ctx, *since); err == nil && len(parts) == 0 {
			return
		}
	default:
		parts, err = r.planCI(ctx, *reuse, time.Duration(*minutes)*time.Minute)
	}
	if err == nil {
		err = r.run(ctx, parts)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "parts:", err)
		os.Exit(1)
	}
}

func named(tasks []string) (parts []part) {
	for _, task := range tasks {
		parts = append(parts, part{Part: budget.Part{Task: task}})
	}
	return parts
}
