package consumer

import (
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// One stream gets a tenth of the window, and at least shareLeast jobs. That is also its share of
// the small window.
const (
	sharesOfWindow = 10
	shareLeast     = 4
)

// streamShare returns how many unfinished jobs of some size one stream may have (S-98).
func (f *family) streamShare(def *definition, o queue.Occupancy, jobBytes int64) int64 {
	ofWindow := min(int64(def.Window), f.Limits.StreamConsumerWindowBytesMax/jobBytes) / sharesOfWindow
	return max(min(ofWindow, f.Limits.StreamConsumerStreamJobsMax), shareLeast, 2*o.GroupWidth)
}

// smallWindow is what a consumer remembers while its quota or its queue is full (S-99).
type smallWindow struct {
	open        bool
	deadLetters int64 // when it opened. Later ones count, because nothing frees their room
}

// admission decides, under the queue lock, which records of a turn become jobs.
type admission struct {
	*family
	consumer *consumer
	turn     *turn
	staging  *queue.Staging

	batch      store.Batch
	added      int    // jobs in the batch
	full       string // the limit that leaves only the small window, or empty
	queueFull  bool   // that is a limit of the queue, which the small window exceeds
	passedSome bool
}

// share returns how many unfinished jobs the stream of an offer may have.
func (a *admission) share(o *offer) int64 {
	if a.full != "" {
		return shareLeast
	}
	return a.streamShare(a.turn.definition, a.turn.occupancy, a.turn.jobs[o.job].Bytes())
}

// isShortOfRoom reports whether a stream must keep to its share. Until then its records become jobs,
// because retention or a deletion can remove a passed record, but not a job.
func (a *admission) isShortOfRoom(o queue.Occupancy) bool {
	return a.full != "" || o.Jobs >= int64(a.turn.Window)/2 || o.Bytes >= a.Limits.StreamConsumerWindowBytesMax/2
}

// admit adds the jobs of a page to the batch, and cuts the page at the first record that must wait.
// With passing, a record of a stream that has its share does not wait, but is passed.
func (a *admission) admit(p *page, passing bool) {
	for rest := p.offers; len(rest) > 0; {
		jobs, planned, why := a.plan(rest, passing)
		add := a.staging.AddFirst
		if a.queueFull {
			add = a.staging.AddBeyondLimits
		}
		added, err := add(&a.batch, a.turn.queue, jobs)
		a.added += added
		rest = rest[a.apply(rest[:planned], added):]
		if err != nil && !a.queueFull {
			a.full, a.queueFull = err.Error(), true
			continue
		}
		if err != nil {
			why = stop{state: wire.StreamConsumerStateQueueFull, reason: err.Error()}
		}
		if len(rest) > 0 {
			p.progress, p.more, p.stop = rest[0].before, true, why
		}
		return
	}
}

// plan marks the offers that pass, and returns the jobs of the others, up to the first that must
// wait. why is empty if a passed stream merely has its share again.
func (a *admission) plan(offers []offer, passing bool) (jobs []queue.Job, planned int, why stop) {
	t, c := a.turn, a.consumer
	o := a.staging.Occupancy(t.queue)
	room := a.smallRoom(o)
	sizes, passes := map[string]int64{}, map[string]bool{} // by stream, with what is planned
	// A stream cannot have its share while the whole queue has less.
	shared := t.Order == wire.StreamConsumerOrderStream && o.Jobs+int64(len(offers)) > shareLeast
	jobs = make([]queue.Job, 0, min(len(offers), len(t.jobs)))
	for i := range offers {
		x := &offers[i]
		name := x.route.Text()
		if x.passes = passing && (passes[name] || c.passed.byPath[x.route.Path()] != nil); x.passes {
			continue
		}
		if full := a.windowFull(t.definition, o.Unfinished); full != "" {
			return jobs, i, stop{state: wire.StreamConsumerStateWindowFull, reason: full}
		}
		hasShare := false
		if shared {
			size, known := sizes[name]
			if !known {
				size = a.staging.GroupSize(t.queue, name)
			}
			sizes[name], hasShare = size+1, size >= a.share(x)
		}
		switch {
		case hasShare && !passing:
			return jobs, i, stop{}
		case hasShare && a.isShortOfRoom(o) && a.mayPass(c, len(passes)):
			x.passes, passes[name] = true, true
		case a.full != "" && (hasShare || int64(len(jobs)) >= room):
			return jobs, i, stop{state: wire.StreamConsumerStateQueueFull, reason: a.full}
		default:
			jobs = append(jobs, t.jobs[x.job])
			o.Jobs, o.Bytes = o.Jobs+1, o.Bytes+t.jobs[x.job].Bytes()
		}
	}
	return jobs, len(offers), stop{}
}

// smallRoom returns how many more jobs fit the small window, and opens it if a limit is reached.
func (a *admission) smallRoom(o queue.Occupancy) int64 {
	w := &a.consumer.small
	if a.full != "" && !w.open {
		*w = smallWindow{open: true, deadLetters: o.DeadLetters}
	}
	w.deadLetters = min(w.deadLetters, o.DeadLetters)
	return a.Limits.StreamConsumerSmallWindowMax - o.Fronts - (o.DeadLetters - w.deadLetters)
}

// apply notes the passes among planned offers, and returns how many offers are done if only the
// first jobs were added.
func (a *admission) apply(offers []offer, added int) (done int) {
	for i := range offers {
		switch x := &offers[i]; {
		case x.passes:
			share := int64(shareLeast)
			if x.job != noJob {
				share = a.share(x)
			}
			a.consumer.pass(x, share)
			a.passedSome = true
		case added == 0:
			return i
		default:
			added--
		}
	}
	return len(offers)
}
