package fitz

import (
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// stepHistory is what a handler's steps have done in one delivery. It finds two mistakes that a later run of the handler
// would turn into wrong results, and belongs to the consumer's lock.
type stepHistory struct {
	returned map[string]bool // steps that have returned a result
	failed   []string        // steps whose function has failed and not succeeded since, oldest first
}

// noteCall warns if a step of this name has already returned a result.
func (d *delivery) noteCall(name string) {
	d.inHandler(func(j *job) {
		if j.returned[name] {
			j.warnOnce(sdk.EventQueueStepRepeated, fmt.Errorf("job %d uses its step %q twice", j.id, name))
		}
	})
}

// noteResult records that a step has returned a result, so that it is neither failed nor interrupted.
func (d *delivery) noteResult(name string) {
	d.inHandler(func(j *job) {
		if j.returned == nil {
			j.returned = map[string]bool{}
		}
		j.returned[name] = true
		j.forgetFailure(name)
		if i := j.interruptedAt(name); i >= 0 {
			j.interrupted = slices.Delete(j.interrupted, i, i+1)
		}
	})
}

// forgetFailure removes a step from those that have failed. The lock is held.
func (j *job) forgetFailure(name string) {
	j.failed = slices.DeleteFunc(j.failed, func(other string) bool { return other == name })
}

// inHandler calls f with the consumer's lock, unless the delivery comes from Receive.
func (d *delivery) inHandler(f func(*job)) {
	if j := d.job; j != nil {
		j.consumer.mu.Lock()
		defer j.consumer.mu.Unlock()
		f(j)
	}
}

// warnOnce emits an event with a warning, unless the consumer has emitted one of that name. The lock is held.
func (j *job) warnOnce(event string, err error) {
	j.warnOnceOf(event, "", err)
}

// warnOnceOf is warnOnce for an event with several kinds, which do not suppress each other.
func (j *job) warnOnceOf(event, kind string, err error) {
	if k := j.consumer; !slices.Contains(k.warned, event+kind) {
		k.warned = append(k.warned, event+kind)
		k.engine.alert(Event{Name: event, Route: j.route, Err: err})
	}
}
