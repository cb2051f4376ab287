package queue

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// Index describes all that a start loads, in lines that do not depend on the order of loading. It
// omits the position that a requeued job gets when its delay expires: a start puts it behind all
// jobs, and a standby behind those that it had then.
func (d *Domain) Index() (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	add("ids: %d %d", field(&d.ids, "last").Uint(), field(&d.ids, "limit").Uint())
	for number, b := range d.All {
		f := b.Family
		totals, masks := f.Jobs.Totals(), field(f.Jobs, "wildcards").Len()
		if f.IndexBytes() == 0 && f.Wheel.Len()+masks+f.Jobs.Queues().Len() == 0 {
			continue
		}
		add("family: %d %v, %d bytes, %d kept, %d timed, %d masks",
			number, totals.Jobs[:backlog.Gone], f.IndexBytes(), totals.Kept, f.Wheel.Len(), masks)
		for path, q := range f.Jobs.Queues().All {
			add("queue: %s %t %v, %d bytes, dead %v", path, field(q, "backlog").Interface() == f.Jobs,
				q.Stats().Jobs[:backlog.Gone], q.Stats().Bytes, q.DeadLetters().Keys())
			add("policy: %+v", *q.Policy())
			lines = append(lines, describeLimiters(q)...)
			for p := range domain.Payloads {
				if l := q.Lane(p); l != nil {
					add("lane: %d, %d ready of %d, in a ring %t", p, l.Len(), totals.ReadyWith[p], inRing(l))
				}
			}
			for _, j := range q.Jobs().Scan {
				lines = append(lines, d.describeJob(j))
			}
		}
		add("long keys: %v %v", field(f.Idempotency, "long"), field(f.Idempotency, "longBytes"))
		add("records: %d, paused: %d", f.Records.Len(), totals.Paused)
		var keys []string
		for _, value := range field(f.Idempotency, "byName").Seq2() {
			k := value.Interface().(*dedup.Key)
			keys = append(keys, fmt.Sprintln("key:", field(k, "fullName"), field(k, "sequence"), field(k, "firstID"),
				field(k, "lifetimeSecs"), max(k.At, d.Clock.Now()), k.Links().Filed()))
		}
		lines = append(lines, slices.Sorted(slices.Values(keys))...)
	}
	return lines
}

func describeLimiters(q *backlog.Queue) (lines []string) {
	if all := field(q, "limiters", "all"); all.IsValid() {
		for _, value := range all.Seq2() {
			l := value.Interface()
			lines = append(lines, fmt.Sprintln("limiter:", field(l, "group"), field(l, "operator"), field(l, "worker"),
				field(l, "tokens"), field(l, "At"), field(l, "exhausted")))
		}
	}
	return lines
}

// inRing reports whether wildcard requests can find a lane.
func inRing(lane any) bool { return !field(lane, "members", 0, "next").IsNil() }

func (d *Domain) describeJob(j *backlog.Job) string {
	details, extras, at := *j.Details, *j.Extras(), "never"
	if j.Links().Filed() {
		at = fmt.Sprint(j.At)
	}
	if j.State() != backlog.Dead && j.State() != backlog.Reserved && details.HoldMs > 0 && details.Position >= j.ID &&
		details.Position <= field(&d.ids, "limit").Uint() && details.ReadyMs <= d.Clock.Wall().UnixMilli() {
		details.Position = 1
	}
	details.SetExtras(rows.Extras{})
	extras.Turn, extras.WaitedMs = 0, 0
	if j.Chained() && j.State() != backlog.Delayed { // a start forgets turns
		details.Position = 0
	}
	return fmt.Sprintf("state %d: id %d due %d size %d token %d at %s %t %t %+v %+v",
		j.State(), j.ID, j.DueMs, j.Size, j.Token(), at, j.Kept(), j.Settles(), details, extras)
}
