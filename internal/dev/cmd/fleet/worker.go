//go:build unix

package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// workerCommand is the first argument with which this program is a worker.
const workerCommand = "worker"

// Names of events.
const (
	eventReady = "ready"
	eventLost  = "lost"
	eventHeld  = "held"
	eventView  = "view"
	eventEnded = "ended" // of the process, which does not write it
)

// event is a line of a worker: see the package comment.
type event struct {
	Event  string            `json:"event"`
	Client int               `json:"client"`
	At     time.Duration     `json:"at,omitempty"`
	Reason string            `json:"reason,omitempty"`
	Lease  *handle           `json:"lease,omitempty"`
	View   map[string]string `json:"view,omitempty"`

	worker int
	err    error // of eventEnded
}

// now is the time of a clock that all processes of the machine share.
func now() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &t); err != nil {
		panic(err) // every system that Go runs on has it
	}
	return time.Duration(t.Nano())
}

// routeFormat makes a route of the numbers of a client and of a pair of workers.
const routeFormat = "lease://fleet/%d/%d"

const (
	ttl       = 10 * time.Second
	lookEvery = 100 * time.Millisecond // at a lease that is held
	retry     = 250 * time.Millisecond // after a request that failed
)

// work is the life of a worker.
func work(args []string) error {
	if len(args) != 4 {
		return errors.New("want URL TOKEN_FILE NUMBER CLIENTS")
	}
	number, err1 := strconv.Atoi(args[2])
	clients, err2 := strconv.Atoi(args[3])
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	out := &lines{encoder: json.NewEncoder(os.Stdout)}
	members := make([]*member, clients)
	var running sync.WaitGroup
	for i := range members {
		members[i] = &member{
			number: i, out: out, url: args[0], tokenFile: args[1], owner: fmt.Sprintf("%d.%d", number, i),
			selector: fmt.Sprintf("lease://fleet/%d/*", i), route: fmt.Sprintf(routeFormat, i, number/2),
		}
		running.Go(func() { members[i].run(ctx) })
	}
	asked := bufio.NewScanner(os.Stdin)
	for asked.Scan() {
		for _, m := range members {
			out.write(event{Event: eventView, Client: m.number, View: m.view()})
		}
	}
	cancel()
	running.Wait()
	return errors.Join(asked.Err(), out.err)
}

// lines writes events.
type lines struct {
	mu      sync.Mutex
	encoder *json.Encoder
	err     error // the first one
}

func (l *lines) write(e event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.encoder.Encode(e); l.err == nil {
		l.err = err
	}
}

// member is one client.
type member struct {
	number                                 int
	out                                    *lines
	url, tokenFile, owner, selector, route string

	mu       sync.Mutex
	observer *fitz.InventoryObserver // nil before the client has connected
}

func (m *member) run(ctx context.Context) {
	client, err := fitz.Connect(ctx, m.url, fitz.WithTokenFile(m.tokenFile), fitz.WithOwnerID(m.owner), fitz.WithWaitForBroker())
	if err != nil {
		m.out.write(event{Event: eventLost, Client: m.number, At: now(), Reason: err.Error()})
		return
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	defer client.Close()
	watching.Go(func() { m.report(ctx, client) })
	observer, err := client.Lease().Observe(m.selector, nil)
	if err != nil {
		m.out.write(event{Event: eventLost, Client: m.number, At: now(), Reason: err.Error()})
		return
	}
	m.mu.Lock()
	m.observer = observer
	m.mu.Unlock()
	for ctx.Err() == nil {
		m.hold(ctx, client)
	}
}

// report writes an event whenever the client gets or loses its session.
func (m *member) report(ctx context.Context, client *fitz.Client) {
	for s := range client.StatusChanges(ctx) {
		e := event{Event: eventReady, Client: m.number, At: now()}
		if s.State != fitz.ConnReady {
			e.Event, e.Reason = eventLost, fmt.Sprintf("%s: %v", s.State, s.Reason)
		}
		m.out.write(e)
	}
}

// hold waits for the lease and keeps it until it is lost or ctx ends. Closing the client releases it.
func (m *member) hold(ctx context.Context, client *fitz.Client) {
	lease, err := client.Lease().Acquire(ctx, m.route, ttl, nil)
	if err != nil {
		sleep(ctx, retry)
		return
	}
	h := handle{Route: m.route, Lifetime: lease.BrokerLifetime(), Fence: lease.FencingToken(), From: now()}
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for at := now(); lease.Err() == nil; at = now() {
		h.Until = at
		if ctx.Err() != nil {
			break
		}
		select {
		case <-look.C:
		case <-lease.Done():
		case <-ctx.Done():
		}
	}
	if h.Until > 0 {
		m.out.write(event{Event: eventHeld, Client: m.number, Lease: &h})
	}
	if lease.Err() != nil {
		_ = lease.Release(ctx) // a client whose broker stops waits for that; a failure is an event
	}
}

// view returns what the observer shows, nil while that may be outdated.
func (m *member) view() map[string]string {
	m.mu.Lock()
	observer := m.observer
	m.mu.Unlock()
	if observer == nil {
		return nil
	}
	inventory, ok := observer.Snapshot()
	if !ok || inventory.Stale {
		return nil
	}
	view := map[string]string{}
	for entry := range inventory.All() {
		view[entry.Route] = entry.OwnerID + " " + string(entry.HolderIncarnation)
	}
	return view
}

func sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
