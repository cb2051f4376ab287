package queue

import (
	"context"
	"reflect"
	"unsafe"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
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

// StoreWithoutTimeOfDeath rewrites the row of a dead letter in the first family as format 6 has it.
func (d *Domain) StoreWithoutTimeOfDeath(r pattern.Route, id uint64) {
	_, _ = d.act(context.Background(), 1, func(f *family) (c change, _ *domain.Rejection) { // the test reads the result
		j := f.Jobs.Find(r, id)
		details, extras := *j.Details, *j.Extras()
		extras.DeadMs = 0
		details.SetExtras(extras)
		j.Save(&c.batch, backlog.Dead, &details)
		return c, nil
	})
}

// RetryChosen retries dead letters of the first family. Unlike the admin API, it lets a model choose each as it is reached.
func (d *Domain) RetryChosen(ctx context.Context, r pattern.Route, chosen func(id uint64) bool) (adminapi.Changed, error) {
	return d.change(ctx, 1, r, retrying(chosen, !chosen(0))) // no job has the id 0, so only "all" has it
}
