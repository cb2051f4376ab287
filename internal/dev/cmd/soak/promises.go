//go:build unix

package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// A counter follows a number that each commit raises by one: that of the commits of a keyspace, or the next offset of a log.
type counter struct {
	mu            sync.Mutex
	durable, sent uint64
	acknowledged  map[uint64]bool
}

// least returns the number below which no request that is sent from now on may find the counter.
func (c *counter) least() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.durable
}

// most returns the greatest number that a commit was sent for.
func (c *counter) most() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sent
}

// found checks a number that was read. What was seen is flushed (ST-04).
func (c *counter) found(route string, n, least uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n < least || n > c.sent {
		return fmt.Errorf("%s has had %d commits, but %d were acknowledged or seen and %d sent", route, n, least, c.sent)
	}
	c.durable = max(c.durable, n)
	return nil
}

// raise calls commit, which makes the number n.
func (c *counter) raise(route string, n uint64, commit func() error) error {
	c.mu.Lock()
	c.sent = max(c.sent, n)
	c.mu.Unlock()
	if err := commit(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.acknowledged[n] {
		return fmt.Errorf("%s: commit %d is acknowledged twice", route, n)
	}
	if c.acknowledged == nil {
		c.acknowledged = map[uint64]bool{}
	}
	c.acknowledged[n], c.durable = true, max(c.durable, n)
	return nil
}

// mail follows every message of every queue, by the number in its body. None is sent twice.
type mail struct {
	mu       sync.Mutex
	messages map[uint64]*message
	numbers  map[uint64]uint64 // by id
}

type message struct {
	id        uint64    // 0 until the broker has shown that it has the message
	completes int       // that were sent and not refused
	completed time.Time // when one was acknowledged
}

func newMail() *mail { return &mail{messages: map[uint64]*message{}, numbers: map[uint64]uint64{}} }

func (l *mail) sending(n uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages[n] = &message{}
}

// accepted notes the id of a message, which is the only one of it and that of no other.
func (l *mail) accepted(n, id uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.messages[n]
	switch other, used := l.numbers[id]; {
	case m == nil:
		return fmt.Errorf("message %d was never sent", n)
	case used && other != n:
		return fmt.Errorf("the messages %d and %d have the id %d", other, n, id)
	case m.id != 0 && m.id != id:
		return fmt.Errorf("message %d has the ids %d and %d", n, m.id, id)
	}
	m.id, l.numbers[id] = id, n
	return nil
}

// delivered checks a message in the reply of a request that was sent at a time.
func (l *mail) delivered(n, id uint64, asked time.Time) error {
	if err := l.accepted(n, id); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := l.messages[n].completed; !at.IsZero() && at.Before(asked) {
		return fmt.Errorf("message %d is delivered after its completion", n)
	}
	return nil
}

// complete calls request, which completes a message that was delivered.
func (l *mail) complete(n uint64, request func() error) error {
	err := request()
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.messages[n]
	if !errors.Is(err, errExcused) {
		m.completes++
	}
	if err != nil {
		return err
	}
	if !m.completed.IsZero() {
		return fmt.Errorf("message %d is completed twice", n)
	}
	m.completed = time.Now()
	return nil
}

// audit fails when a message is lost. The queues are empty.
func (l *mail) audit() error {
	for n, m := range l.messages {
		if m.id != 0 && m.completes == 0 {
			return fmt.Errorf("message %d with the id %d is lost", n, m.id)
		}
	}
	return nil
}

// An agenda has the schedules that a seat can have, and whether it must have them. One session at a time uses it.
type agenda map[string]bool

func (a agenda) routes() []string { return slices.Collect(maps.Keys(a)) }

func (a agenda) create(route string, request func() error) error {
	err := request()
	a[route] = err == nil
	return err
}

func (a agenda) cancel(route string, request func() error) error {
	a[route] = false
	err := request()
	if err == nil {
		delete(a, route)
	}
	return err
}

// auditAgendas compares the agendas with all definitions of a broker.
func auditAgendas(agendas []agenda, listed map[string]bool) error {
	unknown := maps.Clone(listed)
	for _, a := range agendas {
		for route, certain := range a {
			if certain && !listed[route] {
				return fmt.Errorf("%s is lost", route)
			}
			delete(unknown, route)
		}
	}
	for route := range unknown {
		return fmt.Errorf("%s was cancelled, or never created", route)
	}
	return nil
}
