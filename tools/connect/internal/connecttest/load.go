//go:build unix

package connecttest

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	producers = 4
	// pace is the least time between two messages of a producer.
	pace = 3 * time.Millisecond
	// aheadMax limits the messages that are put in while none arrives.
	aheadMax = 200
	// putTimeout limits one attempt, because a frozen server does not answer.
	putTimeout = 10 * time.Second
)

// load puts numbered messages into a connector, and remembers which of them were acknowledged.
type load struct {
	put    func(ctx context.Context, body []byte) error
	repeat bool // a failed message is put again, instead of being left with an unknown outcome

	mu      sync.Mutex
	acked   []bool // by number
	allowed int    // how many numbers may be issued
}

func bodyOf(number int) string { return fmt.Sprintf("message-%06d", number) }

// start begins to produce. stop lets the messages in flight finish.
func (l *load) start(ctx context.Context) (stop func()) {
	var running sync.WaitGroup
	stopped := make(chan struct{})
	for range producers {
		running.Go(func() {
			ticker := time.NewTicker(pace)
			defer ticker.Stop()
			for {
				select {
				case <-stopped:
					return
				case <-ctx.Done():
					return
				case <-ticker.C:
					l.produce(ctx)
				}
			}
		})
	}
	return func() {
		close(stopped)
		running.Wait()
	}
}

func (l *load) produce(ctx context.Context) {
	l.mu.Lock()
	number := len(l.acked)
	if number >= l.allowed {
		l.mu.Unlock()
		return
	}
	l.acked = append(l.acked, false)
	l.mu.Unlock()
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, putTimeout)
		err := l.put(attempt, []byte(bodyOf(number)))
		cancel()
		if err == nil {
			l.mu.Lock()
			l.acked[number] = true
			l.mu.Unlock()
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(poll):
		}
		if !l.repeat {
			return
		}
	}
}

// issued returns how many numbers were issued so far.
func (l *load) issued() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// allow lets the producers issue up to more further numbers.
func (l *load) allow(more int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.allowed = max(l.allowed, len(l.acked)+more)
}

// acknowledged returns the acknowledged numbers.
func (l *load) acknowledged() (numbers []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, acked := range l.acked {
		if acked {
			numbers = append(numbers, number)
		}
	}
	return numbers
}
