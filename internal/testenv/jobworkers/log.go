package jobworkers

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

const (
	groups       = 5
	sendInterval = 200 * time.Millisecond

	// lastAttemptEvery is how often a grouped job has one attempt. Workers take turns, so it must not be a multiple of
	// their number: one worker would get only such jobs, which Catch ignores.
	lastAttemptEvery = 7
)

// stage is how far a job has ever come.
type stage int

const (
	acknowledged stage = iota + 1
	gotSlot
	finished // a handler has run to its end
)

// run is one call of a handler.
type run struct {
	worker, job, group string
	id                 uint64
	began              time.Time
}

func (r *run) String() string {
	return fmt.Sprintf("job %d, which worker %s started at %s", r.id, r.worker, r.began.Format("04:05.000"))
}

// Log records what the producer and the handlers do. A job is known by its body: its group, a space and a number.
type Log struct {
	mu         sync.Mutex
	sent       int
	stages     map[string]stage
	running    map[*run]bool
	lastWrite  map[string]*run // by group
	cancelled  int
	violations []error
}

// NewLog returns a log without workers.
func NewLog() *Log {
	return &Log{stages: map[string]stage{}, running: map[*run]bool{}, lastWrite: map[string]*run{}}
}

// Produce pauses briefly, and sends a grouped job. Every third is followed by a burst of jobs without a group, which
// the workers prefetch. Calls must not overlap.
func (l *Log) Produce(ctx context.Context, c *fitz.Client) error {
	<-time.After(sendInterval)
	l.sent++
	group := string(rune('a' + l.sent%groups))
	grouped := fitz.QueueEntry{Body: fmt.Append(nil, group, " ", l.sent), Group: group}
	if l.sent%lastAttemptEvery == 0 {
		grouped.MaxAttempts = 1
	}
	if l.sent%3 != 0 {
		return l.send(ctx, c, groupedQueue, grouped)
	}
	burst := make([]fitz.QueueEntry, 3)
	for i := range burst {
		burst[i] = fitz.QueueEntry{Body: fmt.Appendf(nil, " %d.%d", l.sent, i), MaxAttempts: 1}
	}
	return errors.Join(l.send(ctx, c, groupedQueue, grouped), l.send(ctx, c, onceQueue, burst...))
}

func (l *Log) send(ctx context.Context, c *fitz.Client, queue string, entries ...fitz.QueueEntry) error {
	if _, err := c.Queue().SendMany(ctx, queue, entries, nil); err != nil {
		return err
	}
	for _, entry := range entries {
		l.advance(string(entry.Body), acknowledged)
	}
	return nil
}

func (l *Log) advance(job string, to stage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stages[job] = max(l.stages[job], to)
}

func (l *Log) begin(r *run) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.began = time.Now()
	for other := range l.running {
		if r.group != "" && other.group == r.group {
			l.violations = append(l.violations, fmt.Errorf("in group %s, %v, overlaps %v", r.group, r, other))
		}
	}
	l.running[r] = true
}

// end records a handler's write. That of a cancelled handler was already in flight, and lands too.
func (l *Log) end(r *run, complete bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.running, r)
	if complete {
		l.stages[r.job] = finished
	} else {
		l.cancelled++
	}
	if last := l.lastWrite[r.group]; r.group != "" && last != nil && r.id < last.id {
		l.violations = append(l.violations, fmt.Errorf("in group %s, %v, writes after %v", r.group, r, last))
	}
	l.lastWrite[r.group] = r
}

// DeadLetters returns the bodies of the dead letters, or an error while any other job is left.
func DeadLetters(ctx context.Context, c *fitz.Client) (dead map[string]bool, err error) {
	dead = map[string]bool{}
	for _, queue := range []string{groupedQueue, onceQueue} {
		for m, err := range c.Queue().Peek(ctx, queue, nil) {
			if err != nil {
				return nil, err
			}
			if m.State != fitz.QueueMessageStateDead {
				return nil, fmt.Errorf("job %d of %s is %s", m.ID, queue, m.State)
			}
			dead[string(m.Body)] = true
		}
	}
	return dead, nil
}

// Verify returns a summary of the run and every violation. It takes the result of DeadLetters after the last Produce.
func (l *Log) Verify(dead map[string]bool) (summary string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	err = errors.Join(l.violations...)
	for job := range dead {
		if l.stages[job] < gotSlot {
			err = errors.Join(err, fmt.Errorf("the job %q is a dead letter, but no handler was about to start it", job))
		}
	}
	for job, reached := range l.stages {
		if reached != finished && !dead[job] {
			err = errors.Join(err, fmt.Errorf("the job %q is gone, but no handler has finished it", job))
		}
	}
	if len(l.lastWrite) < groups+1 { // jobs without a group are recorded under ""
		err = errors.Join(err, fmt.Errorf("too little happened: %d jobs in %d groups", len(l.stages), len(l.lastWrite)))
	}
	return fmt.Sprintf("%d jobs, %d cancelled handlers, %d dead letters", len(l.stages), l.cancelled, len(dead)), err
}
