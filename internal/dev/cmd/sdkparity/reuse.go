package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/passes"
)

// reuse keeps the surfaces that CI reads. The matrix needs all of them, but an edit of one SDK must not build the
// others. The comparisons themselves always run.
type reuse struct {
	run        *passes.Run
	recordOnly bool
}

// newReuse returns nil unless CI runs the command.
func newReuse(ctx context.Context) (*reuse, error) {
	mode := os.Getenv(passes.ReuseVariable)
	if mode == "" {
		return nil, nil
	}
	run, err := passes.Begin(ctx)
	return &reuse{run: run, recordOnly: mode != "true"}, err
}

// surface returns the lines that an earlier run read from the same inputs, or else calls read and records its result.
func (r *reuse) surface(ctx context.Context, name string, read func() ([]line, error)) (a api, err error) {
	a.Name = name
	if r == nil {
		a.lines, err = read()
		return a, err
	}
	command, reads := "surface "+name, r.run.Budget.Surfaces[name].Has
	key := r.run.Key(command, reads)
	if pass, found := r.run.Find(key); found && !r.recordOnly {
		a.reused = true
		a.lines, err = parse(command, pass.Output)
		return a, err
	}
	if a.lines, err = read(); err != nil {
		return a, err
	}
	var text strings.Builder
	for _, l := range a.lines {
		fmt.Fprintln(&text, l)
	}
	if err := r.run.Record(ctx, command, key, reads, passes.Pass{At: time.Now(), Output: text.String()}); err != nil {
		fmt.Fprintf(os.Stderr, "the %s was not recorded: %v\n", command, err)
	}
	return a, nil
}
