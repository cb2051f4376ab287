package stream

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// setting is the retention that a client has set for one stream, and a row of store.StreamRetention
// (S-82). A limit of 0 is none, and a setting without limits has no row.
type setting struct {
	route pattern.Route
	age   time.Duration // whole seconds
	bytes uint64
}

// settingOverhead is what a setting counts for stream_retention_family_bytes_max beside its route.
const settingOverhead = 128

func (s setting) any() bool { return s.age > 0 || s.bytes > 0 }

func (s setting) charge() int64 {
	if !s.any() {
		return 0
	}
	return int64(len(s.route.Text()) + settingOverhead)
}

func (s setting) encode() []byte { return store.AppendNumbers(nil, uint64(s.age/time.Second), s.bytes) }

func decodeSetting(k store.Key, value []byte) (s setting, ok bool) {
	var seconds uint64
	rest, ok := store.ReadNumbers(value, &seconds, &s.bytes)
	if !ok || len(rest) > 0 || k.Suffix != "" || seconds > bounds.StreamRetentionAgeSecsMax {
		return s, false
	}
	s.age = time.Duration(seconds) * time.Second
	s.route, ok = domain.RouteOf(&route.Stream, k.Name)
	return s, ok && s.any()
}

// settings are those of one family. A change holds the family lock and mu. A lookup needs mu, and a
// scan needs either.
type settings struct {
	mu     sync.Mutex // exclusive, because Table.Get writes
	byPath *domain.Table[setting]
	bytes  atomic.Int64 // of stream_retention_family_bytes_max
}

func (t *settings) empty() bool { return t.bytes.Load() == 0 }

// of returns the setting of a stream, or the zero value.
func (t *settings) of(path string) setting {
	if t.empty() {
		return setting{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s, _ := t.byPath.Get(path)
	return s
}

// put replaces the setting of a stream, and returns the former one.
func (t *settings) put(s setting) (former setting) {
	t.mu.Lock()
	defer t.mu.Unlock()
	path := s.route.Path()
	former, _ = t.byPath.Get(path)
	if s.any() {
		t.byPath.Set(path, s)
	} else {
		t.byPath.Delete(path)
	}
	t.bytes.Add(s.charge() - former.charge())
	return former
}

// SetRetention changes the limits of one stream, and replies once that is durable (S-82). A full
// store takes it too, because retention is a way out of that state.
func (d *Domain) SetRetention(s peer.Session, call peer.Call, r pattern.Route, req wire.StreamSetRetentionRequestView) {
	asked := setting{r.Clone(), time.Duration(req.MaxAge) * time.Second, req.MaxBytes}
	if problem := asked.exceeds(d.rules.of(r)); problem != "" {
		d.CountAndReplyError(s, call, wire.CodeStreamInvalidSetting, problem)
		return
	}
	d.Execute(s, call, store.Removing, len(req.Route), func(f *family, _ clock.Instant) {
		former, next := f.settings.of(r.Path()), asked
		if !req.HasMaxAge {
			next.age = former.age
		}
		if !req.HasMaxBytes {
			next.bytes = former.bytes
		}
		if reason := f.noRoomFor(next, former); reason != "" {
			f.ReplyError(s, call, wire.CodeStreamBusy, reason)
			return
		}
		batch := f.changeSetting(next)
		rule, request := f.rule(next.route), f.Hold(s, call)
		reply := domain.Encode(&wire.StreamSetRetentionReply{MaxAge: uint64(rule.Age / time.Second), MaxBytes: rule.Bytes})
		f.submitSetting(batch, func() { request.Reply(reply) })
		if res, found := f.resources.Get(r.Path()); found {
			f.plan(res)
		}
	})
}

// exceeds returns which limit of the operator's rule a setting is above, or the empty string.
func (s setting) exceeds(rule Rule) string {
	const text = "%s of %d %s is above the %d that the broker's stream_retention allows for this stream"
	switch {
	case rule.Age > 0 && s.age > rule.Age:
		return fmt.Sprintf(text, "max_age", s.age/time.Second, "seconds", rule.Age/time.Second)
	case rule.Bytes > 0 && s.bytes > rule.Bytes:
		return fmt.Sprintf(text, "max_bytes", s.bytes, "bytes", rule.Bytes)
	}
	return ""
}

// noRoomFor returns why a setting cannot be stored in place of another, or the empty string.
func (f *family) noRoomFor(next, former setting) string {
	if next.any() && !former.any() && f.settings.bytes.Load()+next.charge() > f.Limits.StreamRetentionFamilyBytesMax {
		return "stream_retention_family_bytes_max is reached: remove the limits of other streams, or delete those streams"
	}
	return ""
}

// changeSetting puts a setting in force at once, so that changes in flight build on each other. It
// returns the change of its row, which the caller submits before it releases the lock.
func (f *family) changeSetting(s setting) (batch store.Batch) {
	switch former := f.settings.put(s); {
	case s.age == former.age && s.bytes == former.bytes:
	case s.any():
		batch.Set(store.StreamRetention.Key(f.Number, s.route.Path(), nil), s.encode())
	default:
		batch.Delete(store.StreamRetention.Key(f.Number, s.route.Path(), nil))
	}
	return batch
}

// submitSetting calls done when the batch and all earlier changes are durable. Reads wait for that
// too, so that none reports records as removed which a crash would bring back.
func (f *family) submitSetting(batch store.Batch, done func()) {
	f.deleting++
	f.Submit(batch, 0, func() {
		f.deleting--
		done()
	})
}

func (d *Domain) loadSettings(stored store.Reader) error {
	return stored.Each(store.StreamRetention, func(k store.Key, value []byte) bool {
		s, ok := decodeSetting(k, value)
		if ok {
			d.With(k.Family, func(f *family) { f.settings.put(s) })
		}
		return ok
	})
}

func salvageSettings(r *store.Repair) {
	r.Each(store.StreamRetention, func(k store.Key, value []byte) {
		if _, ok := decodeSetting(k, value); !ok {
			r.Discard(store.StreamRetention, k)
		}
	})
}
