package queue

import (
	"reflect"
	"unsafe"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/subscription"
)

// field returns a private field of a part, so that a test can compare it with what follows from the
// part's API. Each step is the name of a field or an index. A nil pointer on the way yields the zero Value.
func field(part any, steps ...any) reflect.Value {
	v := reflect.ValueOf(part)
	for _, step := range steps {
		if v = reflect.Indirect(v); !v.IsValid() {
			return v
		}
		if name, ok := step.(string); ok {
			v = v.FieldByName(name)
		} else {
			v = v.Index(step.(int))
		}
		v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // which lifts the ban on private fields
	}
	return v
}

// LooksAtParked returns how many entries of the index of parked requests were looked at.
func (d *Domain) LooksAtParked() (n uint64) {
	for _, b := range d.All {
		for _, index := range field(b.Family.Matcher, "index").Interface().([domain.Payloads]*subscription.Index[*matching.Request]) {
			n += index.Work().Examined
		}
	}
	return n
}

// Clients returns of how many sessions something is kept.
func (d *Domain) Clients() (n int) {
	for _, b := range d.All {
		f := b.Family
		n += max(len(f.Matcher.Workers()), field(f.Jobs, "holders").Len(), len(f.waiters.bySession))
	}
	return n
}

// ShortQueue is shortQueue.
const ShortQueue = shortQueue

// Evict empties the cache of bodies, as later messages would.
func (d *Domain) Evict() {
	for i := range d.bodies {
		d.bodies[i].Store(nil)
	}
}

// MessageBytes is the size of a message without details.
const MessageBytes = unsafe.Sizeof(backlog.Job{})
