package queue

import (
	"errors"
	"slices"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Staging lets another domain send jobs in a store batch of its own, atomically with its rows:
//
//	queues.Stage(family, func(staging *Staging) {
//		stored, err := staging.Add(&batch, route, job) // for each job; an error concerns that job alone
//		submit(batch, staging.Publish)                 // Publish follows the fsync
//	})
//
// The caller may hold the locks that precede the queue lock in the order schedule or consumer,
// KV, stream, queue, lease. It asks the store whether it accepts data (store.Adding).
type Staging struct {
	mailbox *domain.Mailbox[*family]
	sent    []sent
}

// Stage runs fill under the queue lock of a family. fill must also submit its batch, because
// another request could otherwise delete the row of a replaced job before that is written.
func (d *Domain) Stage(family uint32, fill func(*Staging)) {
	b := d.Mailbox(family)
	b.Do(func() { fill(&Staging{mailbox: b}) })
}

// Add appends a job, which NewJob has made for this route, to a batch. stored is false for a
// duplicate. After a success the batch must be submitted and Publish called, because the job
// already takes room in its queue. An error names the limit that leaves no room at present, and
// nothing has changed.
//
// A job that would replace a flow which has begun is a duplicate too. Otherwise a schedule would never
// finish a flow that takes longer than its period (H-21).
func (s *Staging) Add(batch *store.Batch, r pattern.Route, job Job) (stored bool, err error) {
	f := s.mailbox.Family
	if job.replace && slices.ContainsFunc(f.Jobs.Queue(r.Path()).Owners(job.options.Extras().Unique), f.replacingLosesSteps) {
		job.replace = false
	}
	p, jobs := &plan{}, []Job{job}
	err = s.check(p, r, jobs)
	if rejection := p.checkGroups(f, r, jobs); rejection != nil {
		return false, groupFullError(rejection.Text)
	}
	if err != nil {
		return false, err
	}
	stored = s.write(batch, r, jobs)
	if stored && job.replace {
		noteOccurrence(s.sent[len(s.sent)-1].last)
	}
	return stored, nil
}

// AddFirst is Add for as many of the first jobs as there is room for, and returns their number. The
// error concerns the next one. It ignores group_max_waiting, because the caller limits its groups (S-98).
func (s *Staging) AddFirst(batch *store.Batch, r pattern.Route, jobs []Job) (added int, err error) {
	for n := len(jobs); added < len(jobs); n = min(n, len(jobs)-added) {
		switch err := s.check(&plan{}, r, jobs[added:added+n]); {
		case err == nil:
			s.write(batch, r, jobs[added:added+n])
			added += n
		case n == 1:
			return added, err
		default:
			n /= 2
		}
	}
	return added, nil
}

// Unfinished returns the unfinished jobs of a queue, with those that were added.
func (s *Staging) Unfinished(r pattern.Route) Unfinished { return s.mailbox.Family.unfinished(r) }

// AwaitRoom calls wake once, when step jobs of a queue have finished, or any while none is ready.
// It replaces the queue's earlier call. wake runs under the queue lock, and must take no family's lock.
func (s *Staging) AwaitRoom(r pattern.Route, step int64, wake func()) {
	if q := s.mailbox.Family.Jobs.Queue(r.Path()); q != nil {
		q.AwaitRoom(step, wake)
	}
}

func (s *Staging) check(p *plan, r pattern.Route, jobs []Job) error {
	f := s.mailbox.Family
	if f.Paused() {
		return errFanout
	}
	if rejection := f.checkSend(p, r, jobs, dedup.Verdict{}); rejection != nil {
		return errors.New(rejection.Text)
	}
	return nil
}

func (s *Staging) write(batch *store.Batch, r pattern.Route, jobs []Job) (stored bool) {
	sent := s.mailbox.Family.writeSend(batch, r, jobs, dedup.Use{})
	s.sent = append(s.sent, sent)
	return sent.last != nil
}

// Publish delivers the added jobs, whose batch must be durable, and empties the Staging. It takes
// the queue lock, and reads nothing from the store, so it can run in the store's callback.
func (s *Staging) Publish() {
	if len(s.sent) == 0 {
		return
	}
	s.mailbox.Do(func() {
		for _, sent := range s.sent {
			sent.dropReplaced(s.mailbox.Family)
		}
		for _, sent := range s.sent {
			sent.publishStored()
		}
		s.mailbox.Family.announce()
	})
	s.sent = nil
}

// Unfinished counts the jobs of a queue that are neither removed nor dead.
type Unfinished struct{ Jobs, Bytes int64 }

func (f *family) unfinished(r pattern.Route) (u Unfinished) {
	if q := f.Jobs.Queue(r.Path()); q != nil {
		u.Jobs, u.Bytes = q.Unfinished()
	}
	return u
}

// Unfinished returns the unfinished jobs of a queue. It takes the queue lock.
func (d *Domain) Unfinished(number uint32, r pattern.Route) (u Unfinished) {
	b := d.Mailbox(number)
	b.Lock()
	defer b.Unlock()
	return b.Family.unfinished(r)
}

// IsPaused reports whether an operator has paused a queue. It takes the queue lock.
func (d *Domain) IsPaused(number uint32, r pattern.Route) bool {
	b := d.Mailbox(number)
	b.Lock()
	defer b.Unlock()
	return b.Family.Jobs.Queue(r.Path()).PausedByOperator()
}

// Occupancy describes the jobs of a queue, with those that were added.
type Occupancy struct {
	Unfinished
	// Fronts counts the unfinished jobs that wait behind no other, and at least one for each group.
	Fronts      int64
	DeadLetters int64
	// GroupWidth is how many jobs of a group may run at once.
	GroupWidth int64
}

// Occupancy returns the occupancy of a queue.
func (s *Staging) Occupancy(r pattern.Route) Occupancy {
	o := Occupancy{Unfinished: s.Unfinished(r), GroupWidth: 1}
	if q := s.mailbox.Family.Jobs.Queue(r.Path()); q != nil {
		o.Fronts = max(o.Jobs-int64(q.Count(backlog.Blocked)), int64(q.Groups()))
		o.DeadLetters = int64(q.Count(backlog.Dead))
		o.GroupWidth = max(int64(q.Policy().GroupConcurrency), 1)
	}
	return o
}

// GroupSize returns how many jobs a group has that are due. One that has ended counts until that is
// durable.
func (s *Staging) GroupSize(r pattern.Route, group string) int64 {
	return int64(s.mailbox.Family.Jobs.Queue(r.Path()).GroupSize(group))
}

// AddBeyondLimits is AddFirst without the limits on queues and their jobs. The caller
// has a limit of its own.
func (s *Staging) AddBeyondLimits(batch *store.Batch, r pattern.Route, jobs []Job) (added int, err error) {
	f := s.mailbox.Family
	if len(jobs) == 0 {
		return 0, nil
	}
	if f.Paused() {
		return 0, errFanout
	}
	var p plan
	for i := range jobs {
		if rejection := p.checkOptions(f, &jobs[i]); rejection != nil {
			return 0, errors.New(rejection.Text)
		}
	}
	s.sent = append(s.sent, f.writeSend(batch, r, jobs, dedup.Use{}))
	return len(jobs), nil
}

var errFanout = errors.New("storage_fanout_jobs_max is reached")
