// Command parts runs tasks of Taskfile.yml one after the other and prints a line for each, with its time. What a task
// prints appears only when the task fails.
//
//	parts -task .task/bin/task check:format test:unit 'sdk:*' conformance
//
// A task whose name ends in * is run for each language except Go whose SDK was changed since the branch left main. All
// tasks then use these languages and Go, and the last line names the languages that were left out. With CI=true all
// languages count as changed.
package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/internal/languages"
)

// every is how often a task that runs shows its time and the last line that it has printed.
const every = 15 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	task := flag.String("task", "task", "the task runner")
	flag.Parse()
	alive := time.NewTicker(every)
	defer alive.Stop()
	r := runner{out: os.Stdout, task: *task, alive: alive.C, since: time.Since}
	if err := r.start(ctx, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "parts:", err)
		os.Exit(1)
	}
}

// start runs tasks after it has replaced those for every language.
func (r *runner) start(ctx context.Context, names []string) error {
	if !slices.ContainsFunc(names, hasStar) {
		return r.run(ctx, names)
	}
	chosen, left, err := choose(ctx, ".")
	if err != nil {
		return err
	}
	if err := os.Setenv(languages.Variable, strings.Join(chosen, ",")); err != nil {
		return err
	}
	if err := r.run(ctx, expand(names, chosen)); err != nil {
		return err
	}
	if len(left) > 0 {
		fmt.Fprintln(r.out, leftOut(left))
	}
	return nil
}

// runner runs tasks. Times are injected for its tests.
type runner struct {
	out   io.Writer
	task  string
	alive <-chan time.Time
	since func(time.Time) time.Duration
}

// run ends with the first task that fails.
func (r *runner) run(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return errors.New("no task is named")
	}
	began := time.Now()
	for _, name := range names {
		if err := r.part(ctx, name); err != nil {
			return err
		}
	}
	r.line("passed", "all", began, "")
	return nil
}

func (r *runner) part(ctx context.Context, name string) error {
	began := time.Now()
	printed, err := newOutput()
	if err != nil {
		return err
	}
	defer printed.remove()
	cmd := exec.CommandContext(ctx, r.task, name)
	cmd.Stdout, cmd.Stderr = printed.file, printed.file
	// The programs that a task has started get the time to end in order.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = every
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	for {
		select {
		case <-r.alive:
			r.line("running", name, began, printed.last())
		case err := <-ended:
			if err != nil {
				printed.copyTo(r.out)
				r.line("FAILED", name, began, "")
				return fmt.Errorf("%s: %w", name, err)
			}
			last := printed.last()
			if !strings.HasPrefix(last, "left out: ") { // a skip is not a pass
				last = ""
			}
			r.line("passed", name, began, last)
			return nil
		}
	}
}

func (r *runner) line(state, name string, began time.Time, last string) {
	text := fmt.Sprintf("%-8s %-28s %6.1f s  %s", state, name, r.since(began).Seconds(), last)
	fmt.Fprintln(r.out, strings.TrimRight(text, " "))
}

// output is a file with what a task prints, which is there as soon as it is printed.
type output struct{ file *os.File }

func newOutput() (output, error) {
	file, err := os.CreateTemp("", "parts-")
	return output{file}, err
}

func (o output) remove() {
	_ = o.file.Close()
	_ = os.Remove(o.file.Name())
}

// copyTo writes everything but the lines of go test about packages that passed or have no tests: they would hide the
// others.
func (o output) copyTo(w io.Writer) {
	lines := bufio.NewReader(io.NewSectionReader(o.file, 0, math.MaxInt64))
	for {
		line, err := lines.ReadBytes('\n')
		if !bytes.HasPrefix(line, []byte("ok  \t")) && !bytes.HasPrefix(line, []byte("?   \t")) {
			_, _ = w.Write(line)
		}
		if err != nil {
			return
		}
	}
}

// Bounds of what is shown of a task that runs: the end of its output that is looked at, and characters of its last
// line.
const (
	tailBytes = 4 << 10
	lastMax   = 100
)

// last returns the last line that is not empty, cut to a length that fits beside the rest.
func (o output) last() string {
	info, err := o.file.Stat()
	if err != nil {
		return ""
	}
	tail := make([]byte, tailBytes)
	n, _ := o.file.ReadAt(tail, max(info.Size()-tailBytes, 0)) // less at the end of the file
	text := strings.TrimSpace(string(tail[:n]))
	line := []rune(text[strings.LastIndexByte(text, '\n')+1:])
	return string(line[:min(len(line), lastMax)])
}
