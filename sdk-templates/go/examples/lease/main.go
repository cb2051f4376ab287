// Command lease shows the patterns that docs/guides/leases.md and lease-observers.md describe.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func main() {
	ctx := context.Background()
	client, err := fitz.Connect(ctx, "")
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	if err := run(ctx, client); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, client *fitz.Client) error {
	work := func(ctx context.Context) error {
		fmt.Println("working on a shard")
		return ctx.Err()
	}
	if err := takeAny(ctx, client, work); err != nil {
		return err
	}
	fence()
	if err := listHeld(ctx, client); err != nil {
		return err
	}
	return subscribe(ctx, client)
}

// takeAny tries each route in turn, and starts over if it loses its lease or the broker is unreachable.
func takeAny(ctx context.Context, client *fitz.Client, work func(context.Context) error) error {
	routes := []string{"lease://acme/shards/1", "lease://acme/shards/2", "lease://acme/shards/3"}
	for {
		for _, route := range routes {
			lease, ok, err := client.Lease().TryAcquire(ctx, route, 30*time.Second, nil)
			if errors.Is(err, fitz.ErrConfigInvalid) || errors.Is(err, fitz.ErrLeaseUnauthorized) {
				return err // retrying will not help
			}
			if err != nil {
				break // the broker is unreachable: retry later
			}
			if !ok {
				continue // already held: try the next one
			}
			working, stop := lease.Context(ctx)
			err = work(working)
			stop()
			lost := errors.Is(lease.Err(), fitz.ErrLeaseLost)
			lease.Release(context.WithoutCancel(ctx))
			if !lost {
				return err
			}
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Store remembers the highest token for each route and rejects lower ones.
type Store struct {
	mu       sync.Mutex
	lifetime string            // of the broker whose tokens are compared
	tokens   map[string]uint64 // highest token by route

	Running func() string // lifetime of the running broker; empty while it is not known
}

// ErrFenced is returned to an outdated holder.
var ErrFenced = errors.New("fenced: not the latest holder")

// Write calls apply unless the writer is outdated. Check and write are atomic.
func (s *Store) Write(lifetime, route string, token uint64, apply func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if running := s.Running(); running != "" && running != s.lifetime { // a restarted broker counts from 1 again
		s.lifetime, s.tokens = running, map[string]uint64{}
	}
	if lifetime != s.lifetime || token < s.tokens[route] {
		return ErrFenced
	}
	s.tokens[route] = token
	return apply()
}

// fence writes to a Store before and after a broker restart. A service would take the running broker's lifetime from
// its client's status, and the writer's lifetime and token from its lease.
func fence() {
	var running string
	store := &Store{Running: func() string { return running }}
	for _, write := range []struct {
		running, lifetime string
		token             uint64
	}{{"b1", "b1", 7}, {"b1", "b1", 9}, {"b1", "b1", 7}, {"b2", "b2", 1}, {"b2", "b1", 9}} {
		running = write.running
		err := store.Write(write.lifetime, "lease://acme/renderers/1", write.token, func() error {
			fmt.Println("stored", write.lifetime, write.token)
			return nil
		})
		if errors.Is(err, ErrFenced) {
			fmt.Println("fenced")
		}
	}
}

// listHeld lists the held leases that match a selector, and queries one route.
func listHeld(ctx context.Context, client *fitz.Client) error {
	ada := &fitz.AcquireOptions{OwnerID: "ada"}
	lease, err := client.Lease().Acquire(ctx, "lease://acme/renderers/1", 30*time.Second, ada)
	if err != nil {
		return err
	}
	for entry, err := range client.Lease().List("lease://acme/renderers/*", &fitz.ListOptions{PageSize: 100}).All(ctx) {
		if err != nil {
			return err // an error ends the listing
		}
		fmt.Println(entry.Route, entry.OwnerID)
	}
	info, err := client.Lease().Query(ctx, "lease://acme/renderers/1")
	if err != nil {
		return err
	}
	if info.Held {
		fmt.Println(info.OwnerID, "holds it, with", info.PendingWaiters, "waiting")
	}
	return lease.Release(ctx)
}

// subscribe reads one change from a raw subscription.
func subscribe(ctx context.Context, client *fitz.Client) error {
	changes, err := client.Lease().Subscribe(ctx, "lease://acme/renderers/*", nil)
	if err != nil {
		return err
	}
	defer changes.Close()
	ada := &fitz.AcquireOptions{OwnerID: "ada"}
	held, err := client.Lease().Acquire(ctx, "lease://acme/renderers/3", 30*time.Second, ada)
	if err != nil {
		return err
	}
	change, err := changes.Next(ctx)
	if errors.Is(err, fitz.ErrSubLost) {
		return err // something may have been missed: subscribe again and list again
	}
	if err != nil {
		return err
	}
	if change.Held != nil { // nil: the route is free
		fmt.Println(change.Route, "is held by", change.Held.OwnerID)
	}
	return held.Release(ctx)
}
