package contracts

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/fitzwire/fitz/internal/deploy"
)

// pollInterval is the time between two reads of a watched file. Reading it by its path finds a file
// that an editor has replaced, and works where change events do not, as in a container's bind mount.
const pollInterval = 150 * time.Millisecond

// changesShown limits the changes that a report names.
const changesShown = 5

// Watch applies each file again when its content changes, until ctx is cancelled. It calls report
// with one line for each outcome. A file with an error changes nothing.
func (s *Set) Watch(ctx context.Context, report func(line string)) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for len(s.files) > 0 {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.poll(ctx, report)
		}
	}
}

func (s *Set) poll(ctx context.Context, report func(line string)) {
	changed := false
	for _, f := range s.files {
		if !f.regular || !f.settlesOnChange() {
			continue
		}
		if err := s.parse(f); err != nil {
			first, others, _ := strings.Cut(err.Error(), "\n")
			if others != "" {
				first += fmt.Sprintf(` (and %d more, which "fitz contract check" lists)`, strings.Count(others, "\n")+1)
			}
			report(fmt.Sprintf("%s is not applied, and its last valid version stays: %s", f.path, first))
			continue
		}
		changed = true
	}
	if !changed {
		return
	}
	failures := s.applyPending(ctx, func(f *file, changes []deploy.Change) {
		report(fmt.Sprintf("%s is applied: %s", f.path, summarize(changes)))
	})
	for _, failure := range failures {
		if ctx.Err() == nil {
			report(failure.Error())
		}
	}
}

// settlesOnChange reads the file, and reports whether two reads in a row have found the same new
// state. A single read may fall into a save, when the file is missing or half written.
func (f *file) settlesOnChange() bool {
	previous := f.latest
	f.latest = read(f.path)
	if f.latest != previous || f.latest == f.settled {
		return false
	}
	f.settled = f.latest
	return true
}

func summarize(changes []deploy.Change) string {
	if len(changes) == 0 {
		return "nothing to change"
	}
	var parts []string
	for _, c := range changes[:min(len(changes), changesShown)] {
		parts = append(parts, fmt.Sprintf("%s %s", c.Action, c.Resource))
	}
	if len(changes) > changesShown {
		parts = append(parts, fmt.Sprintf("and %d more", len(changes)-changesShown))
	}
	return strings.Join(parts, ", ")
}
