// Package repair has the queue's part of "fitzd check" and "fitzd salvage". Both work on the rows of a stopped broker,
// so no request depends on this package.
package repair

import (
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// familyID names a job. An import can give two families the same id.
type familyID struct {
	family uint32
	id     uint64
}

// Check returns a summary of the store, or an error for its first corrupt row. It takes the loaded jobs of each family,
// and needs a broker that does not serve. It checks that every job has an id of its own in its family, its body with valid headers,
// and the reason and files that its row announces. No body or
// reason is without its job or record. Records and their expiry entries match. See also checkFlows.
func Check(s *store.Store, ids *index.IDs, families map[uint32]*backlog.Backlog) (string, error) {
	jobs, failed := map[familyID]*backlog.Job{}, map[familyID]*backlog.Job{}
	for _, number := range slices.Sorted(maps.Keys(families)) {
		for _, q := range families[number].Queues().All {
			for _, j := range q.Jobs().Scan {
				id := familyID{number, j.ID}
				if jobs[id] != nil {
					return "", store.Damage(j.Row(backlog.Ready, j.Details).Key())
				}
				if j.State() == backlog.Stub {
					continue
				}
				jobs[id] = j
				if j.ReasonBytes > 0 {
					failed[id] = j
				}
			}
		}
	}
	flows, err := checkFlows(s, jobs)
	if err != nil {
		return "", err
	}
	summary := fmt.Sprintf("queue: %d messages%s", len(jobs), flows)
	if err := checkJournals(s, jobs); err != nil {
		return "", err
	}
	if err := checkRecords(s, ids, jobs, failed); err != nil {
		return "", err
	}
	if err := checkResults(s, ids, jobs); err != nil {
		return "", err
	}
	if err := checkFailures(s, jobs); err != nil {
		return "", err
	}
	err = checkRows(s, store.QueueBodies, jobs, func(family uint32, j *backlog.Job, value []byte) bool {
		_, headers, ok := rows.SplitBody(value, j.Size, j.HeaderBytes)
		files, err := s.Files(rows.BodyKey(family, j.ID))
		return ok && rows.CheckHeaders(headers) == nil && err == nil && j.Announces(files)
	})
	if err != nil {
		return "", err
	}
	validReason := func(_ uint32, j *backlog.Job, r []byte) bool { return len(r) == int(j.ReasonBytes) && utf8.Valid(r) }
	if err := checkRows(s, store.QueueReasons, failed, validReason); err != nil {
		return "", err
	}
	return summary, nil
}

// checkRows checks that a table has one valid row for each of the jobs, and no other. It empties the map.
func checkRows(s *store.Store, t store.Table, jobs map[familyID]*backlog.Job, valid func(uint32, *backlog.Job, []byte) bool) error {
	err := s.Each(t, func(k store.Key, value []byte) bool {
		id, _ := k.Number()
		j := jobs[familyID{k.Family, id}]
		delete(jobs, familyID{k.Family, id})
		return j != nil && valid(k.Family, j, value)
	})
	if err != nil {
		return err
	}
	for x := range jobs {
		return store.Damage(t.At(x.family, "", x.id))
	}
	return nil
}

// checkFailures checks that each failure is valid, and that the removal of its job would delete it. Any may be missing.
func checkFailures(s *store.Store, jobs map[familyID]*backlog.Job) error {
	return s.Each(store.QueueFailures, func(k store.Key, value []byte) bool {
		row, ok := rows.DecodeFailure(k, value)
		j := jobs[familyID{k.Family, row.JobID}]
		return ok && j != nil && j.Failures.Covers(row.Number)
	})
}

// checkRecords checks that no record has the id of a job, and that each has its expiry entry.
// It adds those with a history to jobs, and those with a reason to failed.
func checkRecords(s *store.Store, ids *index.IDs, jobs, failed map[familyID]*backlog.Job) error {
	expected, kept := map[rows.Expiry]bool{}, histories{map[string]bool{}, map[string]uint32{}}
	err := s.Each(store.QueueRecords, func(k store.Key, value []byte) bool {
		r, ok := rows.DecodeRecord(k, value)
		if !ok || jobs[familyID{k.Family, r.ID}] != nil || !ids.Issued(r.ID) ||
			!hasReference(s, store.QueueRecords.Join(k), rows.ResultOf(&r.QueueJobRecord).File) {
			return false
		}
		expected[r.Expiry(k.Family, k.Name, len(value))] = true
		if r.HistoryKept {
			jobs[familyID{k.Family, r.ID}] = kept.add(k, r)
		}
		if r.ReasonBytes > 0 {
			failed[familyID{k.Family, r.ID}] = &backlog.Job{Details: &rows.Details{ReasonBytes: r.ReasonBytes}}
		}
		return true
	})
	if err != nil {
		return err
	}
	err = s.Each(store.QueueRecordExpiries, func(k store.Key, value []byte) bool {
		e, _ := rows.DecodeExpiry(k, value)
		found := expected[e]
		delete(expected, e)
		return found
	})
	if err != nil {
		return err
	}
	for e := range expected {
		return store.Damage(e.Key())
	}
	return kept.check(s)
}

// checkFlows checks that no job has an outcome, that steps name their jobs' queues, and that a job has
// all its steps and the results that it was promised. Rows that await their deletion are valid.
// It returns an addition to the summary, which is empty without flows.
func checkFlows(s *store.Store, jobs map[familyID]*backlog.Job) (summary string, err error) {
	completed := map[familyID]bool{}
	err = s.Each(store.QueueOutcomes, func(k store.Key, value []byte) bool {
		o, ok := rows.DecodeOutcome(k, value)
		id := familyID{k.Family, o.ID}
		ok = ok && jobs[id] == nil && !completed[id] && hasReference(s, store.QueueOutcomes.Join(k), o.File)
		completed[id] = true
		return ok
	})
	if err != nil {
		return "", err
	}
	steps, counted := 0, map[*backlog.Job]ordinals{}
	err = s.Each(store.QueueSteps, func(k store.Key, value []byte) bool {
		steps++
		step, ok := rows.DecodeStep(k, value)
		misplaced := func(named rows.StepJob) bool {
			j := jobs[familyID{k.Family, named.ID}]
			return j != nil && j.Queue.Route.Path() != named.Path
		}
		if owner := jobs[familyID{k.Family, step.ID}]; ok && owner != nil {
			_, missing := missingResult(&step, owner.Extras().Awaits, func(id uint64) bool { return completed[familyID{k.Family, id}] })
			ok = !missing && owner.Queue.Route.Path() == step.Path
			counted[owner] = ordinals{counted[owner].count + 1, max(counted[owner].highest, step.Ordinal)}
		}
		return ok && !slices.ContainsFunc(step.Jobs, misplaced) && hasReference(s, store.QueueSteps.Join(k), step.File)
	})
	if err != nil {
		return "", err
	}
	for j, o := range counted {
		if o.highest >= o.count {
			return "", store.Damage(j.Row(backlog.Ready, j.Details).Key())
		}
	}
	if steps+len(completed) > 0 {
		summary = fmt.Sprintf(", %d steps, %d outcomes", steps, len(completed))
	}
	return summary, checkAwaitedSteps(s, jobs)
}

// ordinals describes those of a job's steps, which count from 0.
type ordinals struct{ count, highest uint32 }

// checkAwaitedSteps checks that each awaited step has a row. Only a job that a salvage has left without
// its step after, and which has that as its error, has none.
func checkAwaitedSteps(s *store.Store, jobs map[familyID]*backlog.Job) error {
	for id, j := range jobs {
		name := j.Extras().Awaits
		if name == "" || name == flow.After && j.LastErrorBytes() > 0 {
			continue
		}
		key := rows.StepRef{Path: j.Queue.Route.Path(), ID: j.ID, Name: name}.Key(id.family)
		switch _, found, err := s.Get(key); {
		case err != nil:
			return err
		case !found:
			return store.Damage(key)
		}
	}
	return nil
}

// missingResult returns a job of a step that is known to have completed, and has no outcome. That is
// known if the step is closed, or if it is the step after and its job has stopped waiting for it.
// In any other step, such a job cannot be told from a cancelled one.
func missingResult(step *rows.Step, awaited string, hasOutcome func(id uint64) bool) (_ rows.StepJob, found bool) {
	passed := !step.Children && !step.AllowFailure && awaited != step.Name
	for _, j := range step.Jobs {
		completed := j.Seen == wire.QueueJobStateCompleted || passed
		if completed && !hasOutcome(j.ID) {
			return j, true
		}
	}
	return rows.StepJob{}, false
}
