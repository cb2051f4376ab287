package view

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file reports the jobs whose last run has diverged from their flow's journal.

// divergenceOf reads a diverged job's last error, without the lock. Full storage may have dropped it, and a later run
// may have replaced it meanwhile, but the advice still holds.
func divergenceOf(f *state.Family, job *rows.Record) string {
	if whole, err := f.Stored.WithLastError(job); err == nil && outcome.IsDivergence(whole.LastError) {
		return whole.LastError
	}
	return outcome.UnknownDivergence
}

// AddDiverged adds a queue's diverged jobs to the reply of an INFO. If there are any, the caller must call complete
// without the lock before it replies, and otherwise that is nil. q may be nil.
func AddDiverged(reply *wire.QueueInfoReply, f *state.Family, q *backlog.Queue) (complete func()) {
	if q == nil {
		return nil
	}
	count, oldest := q.Diverged()
	if count == 0 {
		return nil
	}
	reply.Diverged, reply.HasDiverged, reply.HasDivergence = count, true, true
	job := oldest.Record()
	return func() { reply.Divergence = fmt.Sprintf("job %d: %s", job.ID, divergenceOf(f, job)) }
}

// Diverged describes the queues of one family with such jobs.
type Diverged struct {
	Family uint32
	Queues int
	Route  string // of the queue with the most
	Jobs   uint64 // in that queue
	ID     uint64 // of the oldest of those
	Error  string // its last error, without the handler's own
}

// DivergedQueues returns an entry for each family with such a queue, in ascending order.
func (v *View[F]) DivergedQueues() (all []Diverged) {
	for _, f := range v.familiesWhere(func(t *backlog.Totals) bool { return t.Diverged > 0 }) {
		found := Diverged{Family: f.Number}
		var job *rows.Record
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			count, oldest := q.Diverged()
			if count > 0 {
				found.Queues++
			}
			if count > found.Jobs {
				found.Route, found.Jobs, job = q.Route.Text(), count, oldest.Record()
			}
		})
		if job != nil {
			found.ID, found.Error = job.ID, outcome.WithoutCodeError(divergenceOf(f, job))
			all = append(all, found)
		}
	}
	return all
}

// describeDiverged adds them to an item of the list of queues.
func describeDiverged(item *adminapi.Queue, q *backlog.Queue) {
	if count, oldest := q.Diverged(); count > 0 {
		item.Diverged = adminapi.DivergedJobs{Jobs: count, ID: strconv.FormatUint(oldest.ID, 10)}
	}
}

// sampleDiverged replaces the series of the selected queues that have diverged jobs, and returns how many there are.
// Each family gets its share of room, in the order of its routes.
func (v *View[F]) sampleDiverged(isSelected func(*backlog.Queue) bool, room int64) (series int64) {
	v.metrics.RouteDivergedJobs.Reset()
	if v.families.Store.Refusal(store.Reading) != "" {
		return 0
	}
	type queue struct {
		route  string
		jobs   uint64
		oldest *rows.Record
	}
	families := v.familiesWhere(func(t *backlog.Totals) bool { return t.Diverged > 0 })
	found, wanted := make([][]queue, len(families)), make([]int64, len(families))
	for i, f := range families {
		v.eachQueue(f.Number, func(q *backlog.Queue) {
			if count, oldest := q.Diverged(); count > 0 && wanted[i] < room && isSelected(q) {
				found[i] = append(found[i], queue{q.Route.Text(), count, oldest.Record()})
				wanted[i]++
			}
		})
	}
	for i, share := range divide(room, wanted) {
		family := strconv.FormatUint(uint64(families[i].Number), 10)
		for _, q := range found[i][:share] {
			difference := oneLine(outcome.Difference(divergenceOf(families[i], q.oldest)))
			v.metrics.RouteDivergedJobs.WithLabelValues(family, routeLabel(q.route), difference).Set(float64(q.jobs))
		}
		series += share
	}
	return series
}

// oneLine replaces the characters with which a step's name could add a line to an alert, or control a terminal.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}
