package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// result is the outcome of one task.
type result struct {
	Task    string
	Failure string   // empty if it passed
	Details []string // of a failure: commands that repeat single tests, and skips that CI does not allow
	Skips   []string
	Summary []string // lines that the task wants at the end of the run
	Reused  bool
}

type report []result

func loadReport(file string) (r report, err error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return r, nil
}

func (r report) save(file string) error {
	if file == "" {
		return nil
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}

func (r report) has(task string) bool {
	return slices.ContainsFunc(r, func(one result) bool { return one.Task == task })
}

func (r report) failures() report {
	return slices.DeleteFunc(slices.Clone(r), func(one result) bool { return one.Failure == "" })
}

func (r report) count(is func(result) bool) (n int) {
	for _, one := range r {
		if is(one) {
			n++
		}
	}
	return n
}

// print lists the skips, or writes them to skipFile, then the failures, and ends with the numbers of tasks.
func (r report) print(w io.Writer, skipFile, closing string) (err error) {
	var skips, summary []string
	for _, one := range r {
		skips, summary = slices.Concat(skips, one.Skips), slices.Concat(summary, one.Summary)
	}
	skips = slices.Compact(slices.Sorted(slices.Values(skips)))
	fmt.Fprintln(w)
	if skipFile != "" {
		err = os.WriteFile(skipFile, []byte(strings.Join(append(skips, ""), "\n")), 0o644)
		summary = append(summary, fmt.Sprintf("%d skipped: see %s", len(skips), skipFile))
	} else if len(skips) > 0 {
		fmt.Fprintf(w, "%d skipped:\n  %s\n\n", len(skips), strings.Join(skips, "\n  "))
	}
	failures := r.failures()
	if len(failures) > 0 {
		fmt.Fprintln(w, "to repeat what failed:")
		for _, one := range failures {
			fmt.Fprintf(w, "  ./task %s  # %s\n", one.Task, one.Failure)
			for _, detail := range one.Details {
				fmt.Fprintln(w, "   ", detail)
			}
		}
		fmt.Fprintln(w)
	}
	if reused := r.count(func(one result) bool { return one.Reused }); reused > 0 {
		summary = append(summary, fmt.Sprintf("%d of the passes were reused; ./task test:ci REUSE=false runs every part", reused))
	}
	if closing != "" {
		summary = append(summary, closing)
	}
	for _, line := range summary {
		fmt.Fprintln(w, line)
	}
	fmt.Fprintf(w, "parts: %d passed, %d failed\n", len(r)-len(failures), len(failures))
	return err
}
