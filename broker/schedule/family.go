package schedule

import (
	"cmp"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cron"
)

// minute counts the minutes of Unix time.
type minute int64

func minuteOf(t time.Time) minute { return minute(t.Unix() / 60) }

func (m minute) start() time.Time { return time.Unix(int64(m)*60, 0).UTC() }

type definition struct {
	wire.ScheduleEntry
	route       pattern.Route
	when        cron.Schedule
	since, last minute // it fires behind the first, and has fired in the second
	receiver    uint64 // the registration that took the last occurrence (H-09)
}

func (d *definition) size() int { return len(d.Route) + len(d.Cron) + len(d.Payload) }

// charge returns what counts for H-13, also of none.
func (d *definition) charge() int64 {
	if d == nil {
		return 0
	}
	return int64(d.size()) + bounds.ScheduleOverhead
}

// change replaces the definition of a route, with nil for CANCEL.
type change struct{ *definition }

// family has the definitions of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	metrics      *metrics.Schedule
	definitions  *domain.Table[*definition] // as they are flushed (ST-04)
	accepted     map[string]*change         // the last of a path that is not flushed
	count, bytes int64                      // with those

	served   minute        // the last whose round has begun (H-12)
	round    *round        // nil when that has ended
	receiver uint64        // of the last single occurrence
	lookAt   clock.Instant // at the wall clock
}

// round is the walk through the definitions in one minute.
type round struct {
	from              string // path
	claiming, claimed bool
	began             clock.Instant // when it was claimed
	walked            int64         // charges of the definitions before from
	count, bytes      int           // of the occurrences of this burst
	resumeAt          clock.Instant // with the next one
}

// burstIsOver reports whether more occurrences at once would ask too much of the NOTIFY budget of a session.
func (r *round) burstIsOver() bool {
	return r.count >= bounds.StorageSliceMax || r.bytes >= bounds.ScheduleBurstBytesMax
}

// latest returns the definition of a path after all accepted changes, or nil.
func (f *family) latest(path string) *definition {
	if c := f.accepted[path]; c != nil {
		return c.definition
	}
	def, _ := f.definitions.Get(path)
	return def
}

// store makes the changes, all or none, and answers after their flush.
func (f *family) store(s peer.Session, call peer.Call, changes map[string]*change) {
	var batch store.Batch
	count, bytes := f.count, f.bytes
	for path, c := range changes {
		key, old := store.Schedules.Key(f.Number, path, nil), f.latest(path)
		if bytes += c.charge() - old.charge(); old != nil {
			count--
		}
		if c.definition != nil {
			count++
			batch.Set(key, domain.Encode(&c.ScheduleEntry))
		} else if old != nil {
			batch.Delete(key)
		}
	}
	// Beyond a limit that was lowered, changes that need no more room go on.
	if count > max(f.count, f.Limits.SchedulesPerFamilyMax) || bytes > max(f.bytes, f.Limits.ScheduleFamilyBytesMax) {
		f.Decline(s, call, wire.CodeScheduleLimit, "schedules_per_family_max or schedule_family_bytes_max is reached")
		return
	}
	f.count, f.bytes = count, bytes
	for path, c := range changes {
		f.accepted[path] = c
	}
	request := f.Hold(s, call)
	f.Submit(batch, 0, func() {
		for path, c := range changes {
			if f.accepted[path] == c {
				delete(f.accepted, path)
			}
			if c.definition == nil {
				f.definitions.Delete(path)
			} else {
				f.install(c.definition)
			}
		}
		request.Reply(domain.Success)
	})
}

// install puts a definition in force from the next minute on. One that replaces another with the same cron loses no occurrence.
func (f *family) install(def *definition) {
	def.since = minuteOf(f.Clock.Wall())
	if old, replaced := f.definitions.Set(def.route.Path(), def); replaced {
		if def.last, def.receiver = old.last, old.receiver; old.when == def.when {
			def.since = old.since
		}
	}
}

// entryFrame is the bytes of an entry in a page beside route, cron and payload.
var entryFrame = len(domain.Encode(&wire.ScheduleEntry{})) + 1

// page returns the entries from a path on that fit beside a frame of that size, and with continued beside the route of the last.
func (f *family) page(from string, limit uint64, frame int, continued bool) (entries []wire.ScheduleEntry, more bool) {
	room := bounds.ReplyValueMax - frame
	f.definitions.Ascend(from, func(_ string, def *definition) bool {
		room -= entryFrame + def.size()
		if more = uint64(len(entries)) == limit || room < 0 || continued && room < len(def.Route); !more {
			entries = append(entries, def.ScheduleEntry)
		}
		return !more
	})
	return entries, more
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	switch {
	case f.round != nil && !f.round.claiming:
		return min(f.Base.Due(), f.round.resumeAt)
	case f.round == nil && f.definitions.Len() > 0:
		return min(f.Base.Due(), f.lookAt)
	}
	return f.Base.Due()
}

// lookEvery is the longest time in which a step of the wall clock goes unnoticed.
const lookEvery = time.Second

// Serve is part of domain.DurableFamily.
func (f *family) Serve(now clock.Instant) {
	if f.round == nil {
		wall := f.Clock.Wall()
		present := minuteOf(wall)
		f.lookAt = now.Add(min((present + 1).start().Sub(wall), lookEvery))
		if present <= f.served {
			return
		}
		f.served, f.round = present, &round{}
	}
	if !f.round.claiming && f.round.resumeAt <= now && !f.Notifying() && f.walk() {
		if f.round.claimed {
			f.metrics.LagSeconds.Observe(f.Clock.Wall().Sub(f.served.start()).Seconds())
		}
		f.round = nil
	}
}

// walk goes on with the round for one slice, and reports whether it has ended. A minute in which nothing is due is not claimed.
func (f *family) walk() (ended bool) {
	r, start, seen := f.round, f.served.start(), 0
	ended = true
	f.definitions.Ascend(r.from, func(path string, def *definition) bool {
		r.from, seen = path, seen+1
		switch due := def.since < f.served && def.when.Matches(start); {
		case seen > bounds.StorageSliceMax || f.Notifying():
		case due && !r.claimed:
			f.claim(r)
		case due && r.burstIsOver():
			f.pause(r)
		default:
			if r.walked += def.charge(); due {
				f.deliver(def)
			}
			return true
		}
		ended = false
		return false
	})
	return ended
}

// claim stops the round until its minute is flushed (H-07).
func (f *family) claim(r *round) {
	var batch store.Batch
	batch.Set(store.ScheduleClaims.Key(f.Number, "", nil), store.AppendNumbers(nil, uint64(f.served)))
	r.claiming = true
	f.Submit(batch, 0, func() { r.claiming, r.claimed, r.began = false, true, f.Clock.Now() })
}

// pause spreads the bursts of a round over schedule_spread_ms (H-08). The walk is faster than any reader, and to wait for a session without
// room instead would let it hold up the others (W-84).
func (f *family) pause(r *round) {
	part := float64(r.walked) / float64(max(f.bytes, r.walked))
	r.count, r.bytes, r.resumeAt = 0, 0, r.began.Add(time.Duration(part*float64(bounds.ScheduleSpreadMs*time.Millisecond)))
}

// deliver is H-09 and H-10.
func (f *family) deliver(def *definition) {
	def.last = f.served
	f.round.count, f.round.bytes = f.round.count+1, f.round.bytes+def.size()
	f.metrics.OccurrencesTotal.Inc()
	message := func() domain.Message { return &wire.ScheduleNotify{ConcreteRoute: def.Route, Payload: def.Payload} }
	if def.Mode == wire.ScheduleDeliveryModeSingle {
		def.receiver = cmp.Or(def.receiver, f.receiver) // or new definitions would all go to one registration, minute after minute
		f.NotifyOne(def.route, &def.receiver, message)
		f.receiver = def.receiver
	} else {
		f.Notify(def.route, message)
	}
}

// Drop is part of domain.DurableFamily. A session has only registrations here.
func (f *family) Drop(uint64) {}
