//go:build unix

package main

import (
	"fmt"
	"sync"
	"time"
)

// A claim is the belief of a session that it holds a route.
type claim struct {
	route string
	token uint64
	until time.Time // the ttl from before the request, so never later than the deadline in the broker
}

// A ledger is the resource that leases protect. It keeps the last claim of each route.
type ledger struct {
	mu   sync.Mutex
	last map[string]claim
}

func newLedger() *ledger { return &ledger{last: map[string]claim{}} }

// enter fails when the route has a holder, or had one with a token that is not smaller.
func (l *ledger) enter(c claim, clock func() time.Time) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch last, now := l.last[c.route], clock(); {
	case c.token < last.token && now.After(c.until):
		return nil // a holder that woke up late is fenced off
	case c.token <= last.token:
		return fmt.Errorf("%s: token %d after token %d", c.route, c.token, last.token)
	case now.Before(last.until):
		return fmt.Errorf("%s has two holders, with the tokens %d and %d", c.route, last.token, c.token)
	}
	l.last[c.route] = c
	return nil
}

func (l *ledger) leave(c claim) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last[c.route].token == c.token {
		l.last[c.route] = claim{token: c.token}
	}
}
