// Command budget checks that compiling and testing cost no more than tools/tasks/budget.yaml allows. It uses counts,
// ratios and the minutes that the file lists, never a measured time alone, because machines differ twofold.
//
//	budget -times .task/times.json
//
// The times are those that gotest -suite quick -times has written. They only select the tests that are measured.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/budget"
)

func main() {
	times := flag.String("times", "", "the `file` with the times of the quick tests")
	flag.Parse()
	if err := check(context.Background(), os.Stdout, *times); err != nil {
		fmt.Fprintln(os.Stderr, "budget:", err)
		os.Exit(1)
	}
}

func check(ctx context.Context, out io.Writer, timesFile string) error {
	b, err := budget.Load(".")
	if err != nil {
		return err
	}
	times, err := budget.LoadTimes(timesFile)
	if err != nil {
		return err
	}
	objects, err := listObjects(ctx)
	if err != nil {
		return err
	}
	faults := append(checkMinutes(out, b), checkObjects(out, b.Objects, objects)...)
	m, err := newMeter(ctx)
	if err != nil {
		return err
	}
	defer m.close()
	limit, err := m.yardstick()
	if err != nil {
		return err
	}
	slow, err := checkTests(out, times, limit, m.cost)
	if err != nil {
		return err
	}
	if faults = append(faults, slow...); len(faults) > 0 {
		return errors.New(strings.Join(faults, "\n") + "\nlower the cost, or raise " + budget.File + " in a commit that says why")
	}
	return nil
}

// output runs a command, and returns what it has printed, or its complaint in the error.
func output(cmd *exec.Cmd) ([]byte, error) {
	var complaint strings.Builder
	cmd.Stderr = &complaint
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, text, &complaint)
	}
	return text, nil
}
