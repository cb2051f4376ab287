package queue

import (
	"errors"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Staging lets another domain send jobs in a store batch of its own, atomically with its rows:
//
//	staging := queues.Stage(family)
//	err := staging.Add(&batch, route, job) // for each job; an error concerns that job alone
//	submit(batch, staging.Publish)         // Publish follows the fsync
//
// Its methods take the queue lock of the family. The caller may hold the locks that precede it in
// the order schedule, KV, stream, queue, lease. The caller asks the store whether it accepts data
// (store.Adding), and uses a Staging from one goroutine at a time.
type Staging struct {
	domain *Domain
	family uint32
	sent   []sent
}

// Stage returns an empty Staging for the queues of a family.
func (d *Domain) Stage(family uint32) *Staging { return &Staging{domain: d, family: family} }

// Add appends a job, which NewJob has made for this route, to a batch. After a success the batch must
// be submitted and Publish called, because the job already takes room in its queue. An error names
// the limit that leaves no room at present, and nothing has changed.
func (s *Staging) Add(batch *store.Batch, r pattern.Route, job Job) (err error) {
	b := s.domain.Mailbox(s.family)
	b.Do(func() {
		f, jobs := b.Family, []Job{job}
		if f.Paused() {
			err = errors.New("storage_fanout_jobs_max is reached")
		} else if v := f.check(r, jobs, keyUse{}); v.code != 0 {
			err = errors.New(v.text)
		} else {
			s.sent = append(s.sent, f.apply(batch, r, jobs, keyUse{}))
		}
	})
	return err
}

// Publish delivers the added jobs, whose batch must be durable, and empties the Staging. It reads
// nothing from the store, so it can run in the store's callback.
func (s *Staging) Publish() {
	if len(s.sent) == 0 {
		return
	}
	b := s.domain.Mailbox(s.family)
	b.Do(func() {
		for _, sent := range s.sent {
			b.Family.publish(sent)
		}
		b.Family.announce()
	})
	s.sent = nil
}
