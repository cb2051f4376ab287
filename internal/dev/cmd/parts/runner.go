package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/dev/budget"
	"github.com/fitzwire/fitz/internal/dev/passes"
	"github.com/fitzwire/fitz/internal/dev/skips"
)

// errDeadline stops the parts that are running at the time limit.
var errDeadline = errors.New("not finished within the run's time limit")

// part is a task to run.
type part struct {
	budget.Part
	environ []string                // added to its environment
	reused  *passes.Pass            // an earlier pass that stands for this run, or nil
	record  func(passes.Pass) error // called after it has passed; may be nil
	forget  func() error            // called after it has failed; may be nil
}

// runner runs tasks. Times are injected for its tests.
type runner struct {
	out   io.Writer
	task  string
	slots int // how many parts run at a time
	alive <-chan time.Time
	now   func() time.Time

	expired <-chan time.Time // fires at the time limit; nil for none

	strict     bool   // a skip fails its task unless it is allowed
	reportFile string // see passes.ReportVariable; may be empty
	skipFile   string // gets the list of skips; if empty, the list is printed
	closing    string // printed after the results
}

// run runs every part that is not in the report yet, and prints the report.
func (r *runner) run(ctx context.Context, parts []part) error {
	if len(parts) == 0 {
		return errors.New("no task is named")
	}
	results, err := loadReport(r.reportFile)
	if err != nil {
		return err
	}
	began := r.now()
	var pending []part
	for _, p := range parts {
		switch {
		case results.has(p.Task):
		case p.reused != nil:
			r.line("reused", p.Task, r.now(), "passed with the same inputs on "+p.reused.At.Format("2006-01-02 at 15:04"))
			results = append(results, result{Task: p.Task, Skips: p.reused.Skips, Reused: true})
		default:
			pending = append(pending, p)
		}
	}
	results = append(results, r.schedule(ctx, pending)...)
	state := "passed"
	if failed := len(results.failures()); failed > 0 {
		state, err = "FAILED", fmt.Errorf("%d of %d tasks failed", failed, len(results))
	}
	r.line(state, "all", began, "")
	return errors.Join(err, results.print(r.out, r.skipFile, r.closing), results.save(r.reportFile))
}

// schedule starts each part, in order, once a slot is free and no running part holds what it needs.
func (r *runner) schedule(ctx context.Context, pending []part) (results report) {
	timed, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var running []*process
	ended := make(chan *process)
	isFree := func(p part) bool {
		return !slices.ContainsFunc(running, func(other *process) bool {
			return slices.ContainsFunc(p.Holds, func(held string) bool { return slices.Contains(other.Holds, held) })
		})
	}
	for len(pending)+len(running) > 0 {
		if i := slices.IndexFunc(pending, isFree); i >= 0 && len(running) < r.slots {
			p, limit := pending[i], timed
			pending = slices.Delete(pending, i, i+1)
			if p.Always {
				limit = ctx
			}
			switch {
			case ctx.Err() != nil:
				results = append(results, r.notStarted(p, "not started: the run was interrupted"))
			case limit.Err() != nil:
				results = append(results, r.notStarted(p, "not started within the run's time limit"))
			default:
				running = append(running, r.start(limit, p, ended))
			}
			continue
		}
		select {
		case <-r.expired:
			stop(errDeadline)
		case <-r.alive:
			for _, p := range running {
				r.line("running", p.Task, p.began, p.printed.last())
			}
		case p := <-ended:
			running = slices.DeleteFunc(running, func(other *process) bool { return other == p })
			results = append(results, r.finish(p))
		}
	}
	return results
}

// notStarted prints and returns the failure of a part that the run did not reach.
func (r *runner) notStarted(p part, why string) result {
	r.line("FAILED", p.Task, r.now(), why)
	return result{Task: p.Task, Failure: why}
}

// finish prints the result of a part that has ended, and records it if it passed.
func (r *runner) finish(p *process) result {
	defer p.printed.remove()
	outcome, notes := r.collect(p.Task, p.printed)
	if p.err != nil {
		p.printed.copyTo(r.out)
		outcome.Failure = p.err.Error()
	}
	if outcome.Failure != "" {
		if p.forget != nil {
			if err := p.forget(); err != nil {
				notes = append(notes, "its earlier pass remains: "+err.Error())
			}
		}
		r.line("FAILED", p.Task, p.began, strings.Join(notes, "; "))
		return outcome
	}
	if p.record != nil {
		if err := p.record(passes.Pass{At: r.now(), Skips: outcome.Skips}); err != nil {
			notes = append(notes, "not recorded: "+err.Error())
		}
	}
	r.line("passed", p.Task, p.began, strings.Join(notes, "; "))
	return outcome
}

// collect reads the skips, the commands that repeat failed tests, and the notes from a task's output.
func (r *runner) collect(name string, printed output) (outcome result, notes []string) {
	outcome.Task = name
	for line := range printed.lines() {
		if command, found := strings.CutPrefix(line, "repeat: "); found {
			outcome.Details = append(outcome.Details, command)
		} else if note, found := strings.CutPrefix(line, "note: "); found {
			notes = append(notes, note)
		} else if summary, found := strings.CutPrefix(line, "summary: "); found {
			outcome.Summary = append(outcome.Summary, summary)
		} else if skip, found := skips.In(line); found {
			outcome.Skips = append(outcome.Skips, skip)
			if r.strict && !skips.Allowed(skip) {
				outcome.Failure = "CI allows only the skips in internal/dev/skips"
				outcome.Details = append(outcome.Details, "# skipped: "+skip)
			}
		}
	}
	if len(outcome.Skips) > 0 {
		notes = append(notes, fmt.Sprint(len(outcome.Skips), " skipped"))
	}
	return outcome, notes
}

func (r *runner) line(state, name string, began time.Time, last string) {
	text := fmt.Sprintf("%-8s %-28s %6.1f s  %s", state, name, r.now().Sub(began).Seconds(), last)
	fmt.Fprintln(r.out, strings.TrimRight(text, " "))
}
