package repair

import (
	"bytes"
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// lostAndFound is the queue whose dead letters are the bodies of jobs that have lost their rows.
const lostAndFound = "lost/and/found"

// Salvage repairs the queues of a salvaged copy (ST-16).
func Salvage(r *store.Repair) {
	s := salvage{
		Repair: r, kept: map[familyID]keptJob{}, completed: map[familyID]bool{}, bequeathed: map[familyID]bool{},
		keptSteps: map[string]bool{}, lostResult: map[familyID]bool{}, lostValue: map[familyID]bool{},
	}
	s.noteHistories()
	r.Each(store.QueueOutcomes, s.outcome)
	r.Each(store.QueueMessages, s.job)
	r.Each(store.QueueBodies, s.body)
	s.flows()
	s.journals()
	salvageOutboxes(r)
	r.Each(store.QueueRecordExpiries, func(k store.Key, _ []byte) { r.Delete(store.QueueRecordExpiries, k) })
	r.Each(store.QueueRecordKeys, func(k store.Key, _ []byte) { r.Delete(store.QueueRecordKeys, k) })
	r.Each(store.QueueRecords, s.record)
	s.results()
	s.dropOrphans()
	r.Each(store.QueuePolicies, func(k store.Key, value []byte) {
		if _, ok := rows.DecodePolicy(k, value); !ok {
			r.Discard(store.QueuePolicies, k)
		}
	})
	r.Each(store.QueueThrottles, func(k store.Key, value []byte) {
		if _, ok := rows.DecodeThrottle(k, value); !ok {
			r.Discard(store.QueueThrottles, k)
		}
	})
	r.Each(store.QueueReasons, func(k store.Key, _ []byte) {
		if id, _ := k.Number(); !s.kept[familyID{k.Family, id}].hasReason {
			r.Delete(store.QueueReasons, k)
		}
	})
	r.Each(store.QueueFailures, func(k store.Key, value []byte) {
		if row, ok := rows.DecodeFailure(k, value); !ok {
			r.Discard(store.QueueFailures, k)
		} else if !s.kept[familyID{k.Family, row.JobID}].failures.Covers(row.Number) {
			r.Delete(store.QueueFailures, k)
		}
	})
	r.Each(store.QueueKeys, func(k store.Key, value []byte) {
		if sent, ok := rows.DecodeIdempotency(k, value); ok && rows.ValidPath(k.Name) {
			s.highestID = max(s.highestID, sent.FirstID)
		} else {
			r.Discard(store.QueueKeys, k)
		}
	})
	r.Each(store.QueueIDs, func(k store.Key, value []byte) {
		var limit uint64
		store.ReadNumbers(value, &limit)
		s.highestID = max(s.highestID, limit)
		r.Delete(store.QueueIDs, k)
	})
	if s.highestID > 0 {
		r.Set(store.QueueIDs.Key(1, "", nil), store.AppendNumbers(nil, s.highestID))
	}
}

type salvage struct {
	*store.Repair
	kept       map[familyID]keptJob
	completed  map[familyID]bool // the jobs with an outcome
	bequeathed map[familyID]bool // the jobs whose record has taken over their body
	keptSteps  map[string]bool   // the keys of the kept steps and outlines that stay
	lostResult map[familyID]bool // the completed jobs whose outcome has lost its file
	lostValue  map[familyID]bool // the jobs with a step that has lost its file
	highestID  uint64
}

// keptJob is a job or record that stays. The zero value is none.
type keptJob struct {
	present, hasBody, hasReason, lostQueue, stub bool
	failures                                     rows.FailureCount
}

// job keeps a job if it has its body and its files.
func (s *salvage) job(k store.Key, value []byte) {
	j, ok := rows.DecodeJob(k, value)
	r, valid := domain.RouteOf(&route.Queue, k.Name)
	if !ok || !valid || s.kept[familyID{k.Family, j.ID}].present {
		s.Discard(store.QueueMessages, k)
		return
	}
	s.highestID = max(s.highestID, j.ID, j.Position)
	if j.Stub {
		s.kept[familyID{k.Family, j.ID}] = keptJob{stub: true}
		return
	}
	var batch store.Batch
	if s.completed[familyID{k.Family, j.ID}] && s.bequeathed[familyID{k.Family, j.ID}] {
		s.Delete(store.QueueMessages, k)
		return
	}
	if s.completed[familyID{k.Family, j.ID}] {
		j.Erase(&batch, false) // its record may have the reason
		s.Change(batch...)
		return
	}
	body, found := s.Get(rows.BodyKey(k.Family, j.ID))
	found = found && j.Announces(domain.SalvagedFiles(s.Repair, rows.BodyKey(k.Family, j.ID)))
	if _, headers, whole := rows.SplitBody(body, j.Size, j.HeaderBytes); !found || !whole || rows.CheckHeaders(headers) != nil {
		s.Lost(k.Family, "%q message %d", r.Text(), j.ID)
		j.Erase(&batch, j.ReasonBytes > 0)
		s.Change(batch...)
		return
	}
	if s.lostReason(k, j.ID, j.ReasonBytes) {
		j.ReasonBytes = 0 // its details are its own, since they have a reason
		j.Save(&batch)
		batch.Delete(rows.ReasonKey(k.Family, j.ID))
		s.Change(batch...)
	}
	s.kept[familyID{k.Family, j.ID}] = keptJob{present: true, hasBody: true, hasReason: j.ReasonBytes > 0, failures: j.Failures}
}

// body makes a dead letter of a body without a job. Its headers cannot be told from it, and stay at its end.
func (s *salvage) body(k store.Key, value []byte) {
	id, _ := k.Number()
	r, _ := domain.RouteOf(&route.Queue, lostAndFound)
	switch {
	case s.kept[familyID{k.Family, id}].present && k.Name == "":
	case id == 0 || k.Name != "":
		s.Discard(store.QueueBodies, k)
	case s.bequeathed[familyID{k.Family, id}]: // its record decides
	case s.completed[familyID{k.Family, id}], s.kept[familyID{k.Family, id}].stub: // its deletion was lost
		s.Delete(store.QueueBodies, k)
	case len(value) > bounds.QueueBodyMax-len(r.Text()):
		s.Lost(k.Family, "message %d of an unknown queue", id)
		s.Delete(store.QueueBodies, k)
	default:
		s.Lost(k.Family, "the queue of message %d; its body is a dead letter of %s", id, r.Text())
		j := rows.Job{
			Details: &rows.Details{Cause: rows.Unreadable}, Family: k.Family, Path: lostAndFound, ID: id,
			Size: uint16(len(value)), DueMs: s.Time.UnixMilli(), State: rows.Dead,
		}
		var batch store.Batch
		j.NoteFiles(domain.SalvagedFiles(s.Repair, rows.BodyKey(k.Family, j.ID)))
		if j.LargeBody > 0 { // the row has only the headers
			j.Size = 0
			batch.Set(rows.BodyKey(k.Family, j.ID), nil)
		}
		j.Save(&batch)
		s.Change(batch...)
		s.kept[familyID{k.Family, id}], s.highestID = keptJob{present: true, lostQueue: true}, max(s.highestID, id)
	}
}

// record keeps a record unless its job is back, and rebuilds its expiry entry and the row of its unique key.
func (s *salvage) record(k store.Key, value []byte) {
	r, ok := rows.DecodeRecord(k, value)
	if !ok || s.kept[familyID{k.Family, r.ID}].present {
		s.Discard(store.QueueRecords, k)
		return
	}
	if s.lostReason(k, r.ID, r.ReasonBytes) {
		r.ReasonBytes = 0
	}
	s.checkResultFile(store.QueueRecords, k, r)
	var batch store.Batch
	if r.HistoryKept {
		s.history(&batch, k, r)
	}
	r.Save(&batch, k.Family, k.Name)
	s.Change(batch...)
	s.kept[familyID{k.Family, r.ID}] = keptJob{
		present: true, hasBody: r.HistoryKept, hasReason: r.ReasonBytes > 0, failures: r.History.Failures,
	}
	s.highestID = max(s.highestID, r.ID)
}

// lostReason reports whether the reason that a job or a record announces is gone, and notes that.
func (s *salvage) lostReason(k store.Key, id uint64, size uint16) bool {
	reason, _ := s.Get(rows.ReasonKey(k.Family, id))
	lost := size > 0 && (len(reason) != int(size) || !utf8.Valid(reason))
	if lost {
		s.Lost(k.Family, "the last error of %q message %d", "queue://"+k.Name, id)
	}
	return lost
}

// outcome keeps an intact outcome. It precedes the rows of its job if those are back, because other
// jobs may have used the result, and the job's steps may be deleted.
func (s *salvage) outcome(k store.Key, value []byte) {
	o, ok := rows.DecodeOutcome(k, value)
	if !ok || s.completed[familyID{k.Family, o.ID}] {
		s.Discard(store.QueueOutcomes, k)
		return
	}
	s.completed[familyID{k.Family, o.ID}], s.highestID = true, max(s.highestID, o.ID)
	if s.lostFile(store.QueueOutcomes.Join(k), o.File) {
		s.lostResult[familyID{k.Family, o.ID}] = true
		s.Delete(store.QueueOutcomes, k) // a job that needs it is reported
	}
}

// flows repairs the steps, after the jobs and before their reasons. A job that has noticeably lost a
// step or a result becomes a dead letter, so that it neither waits forever nor repeats an effect unasked.
func (s *salvage) flows() {
	var owner familyID
	var steps []rows.Step
	s.Each(store.QueueSteps, func(k store.Key, value []byte) {
		step, ok := rows.DecodeStep(k, bytes.Clone(value))
		if !ok {
			s.Discard(store.QueueSteps, k)
			return
		}
		if s.lostFile(store.QueueSteps.Join(k), step.File) {
			s.Lost(k.Family, "the large value of step %q of %q message %d", step.Name, rows.RouteText(k.Name), step.ID)
			s.lostValue[familyID{k.Family, step.ID}] = true
			s.Delete(store.QueueSteps, k)
			return
		}
		if next := (familyID{k.Family, step.ID}); next != owner {
			s.stepsOf(owner, steps)
			owner, steps = next, nil
		}
		steps, s.highestID = append(steps, step), max(s.highestID, step.HighestID())
	})
	s.stepsOf(owner, steps)
	s.Each(store.QueueMessages, func(k store.Key, value []byte) {
		j, _ := rows.DecodeJob(k, value)
		awaited := rows.StepRef{Path: j.Path, ID: j.ID, Name: j.Extras().Awaits}
		if s.lostValue[familyID{j.Family, j.ID}] && !j.Stub {
			s.bury(j, awaited.Name)
		}
		if awaited.Name == "" {
			return
		}
		if _, found := s.Get(awaited.Key(j.Family)); found {
			return
		}
		s.Lost(j.Family, "the step %q of %q message %d, which is a dead letter", awaited.Name, "queue://"+j.Path, j.ID)
		if awaited.Name != flow.After {
			awaited.Name = "" // after a retry, its handler makes the step again
		}
		s.bury(j, awaited.Name)
	})
}

// stepsOf repairs the intact steps of one job.
func (s *salvage) stepsOf(owner familyID, steps []rows.Step) {
	if len(steps) == 0 {
		return
	}
	slices.SortStableFunc(steps, func(a, b rows.Step) int { return cmp.Compare(a.Ordinal, b.Ordinal) })
	key := store.QueueMessages.At(owner.family, s.pathOf(owner, steps[0].Path), owner.id)
	row, _ := s.Get(key)
	if j, ok := rows.DecodeJob(store.Split(key), row); ok && !j.Stub {
		s.buryIfIncomplete(j, steps)
	}
	var batch store.Batch
	for i, step := range steps {
		if path := s.pathOf(owner, step.Path); path != step.Path {
			batch.Delete(step.Key(owner.family))
			step.Path = path
		}
		for n, j := range step.Jobs {
			step.Jobs[n].Path = s.pathOf(familyID{owner.family, j.ID}, j.Path)
		}
		step.Ordinal = uint32(i)
		step.Save(&batch, owner.family)
	}
	s.Change(batch...)
}

// pathOf returns the path of a job's queue, which differs from the stored one if the job has lost it.
func (s *salvage) pathOf(id familyID, stored string) string {
	if s.kept[id].lostQueue {
		return lostAndFound
	}
	return stored
}

// buryIfIncomplete makes a dead letter of a job whose steps, in the order of their creation, have a gap
// or lack a result. It breaks the steps that lack one, so that no retry runs without it.
func (s *salvage) buryIfIncomplete(j rows.Job, steps []rows.Step) {
	route, awaits := "queue://"+j.Path, j.Extras().Awaits
	incomplete := int(steps[len(steps)-1].Ordinal) >= len(steps)
	if incomplete {
		s.Lost(j.Family, "earlier steps of %q message %d, which is a dead letter", route, j.ID)
	}
	for i := range steps {
		step := &steps[i]
		lost, found := s.lostResultOf(j, step)
		if !found {
			continue
		}
		s.Lost(j.Family, "the result of %q message %d; %q message %d needs it, and is a dead letter",
			"queue://"+lost.Path, lost.ID, route, j.ID)
		step.Closed, step.TimedOut, step.AllowFailure = false, false, false
		for n := range step.Jobs {
			step.Jobs[n].Seen = wire.QueueJobStateUnknown
		}
		incomplete = true
		if awaits != flow.After {
			awaits = step.Name
		}
	}
	if incomplete {
		s.bury(j, awaits)
	}
}

// bury makes a dead letter of a job. If it is retried, it waits for the given step, if any.
func (s *salvage) bury(j rows.Job, awaits string) {
	d, x := *j.Details, *j.Extras()
	x.Aside = awaits == flow.After // so that it cannot hold up the jobs for which it waits
	x.Awaits, x.DeadOfStep, x.DeadMs = awaits, false, s.Time.UnixMilli()
	d.Cause, d.ReasonBytes, d.ReadyMs, d.HoldMs = rows.StepLost, 0, 0, 0
	d.SetExtras(x)
	j.Details, j.State = &d, rows.Dead
	var batch store.Batch
	j.Save(&batch)
	batch.Delete(rows.ReasonKey(j.Family, j.ID))
	s.Change(batch...)
}

// salvageOutboxes discards malformed pending endings and gaps.
func salvageOutboxes(r *store.Repair) {
	r.Each(store.QueueEndings, func(k store.Key, value []byte) {
		if _, ok := rows.DecodeEnding(k, value); !ok {
			r.Discard(store.QueueEndings, k)
		}
	})
	r.Each(store.QueueEndingGaps, func(k store.Key, value []byte) {
		if _, ok := rows.DecodeGaps(k, value); !ok {
			r.Discard(store.QueueEndingGaps, k)
		}
	})
}
