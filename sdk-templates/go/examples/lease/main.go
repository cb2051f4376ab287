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
	mu     sync.Mutex
	tokens map[string]uint64 // highest token by route
}

// ErrFenced is returned to an outdated holder.
var ErrFenced = errors.New("fenced: not the latest holder")

// Write calls apply unless the writer is outdated. Check and write are atomic.
func (s *Store) Write(route string, token uint64, apply func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token < s.tokens[route] {
		return ErrFenced
	}
	s.tokens[route] = token
	return apply()
}

// fence writes to a Store. A service would take the token from its lease.
func fence() {
	store := &Store{tokens: map[string]uint64{}}
	for _, token := range []uint64{9, 7, 10} {
		err := store.Write("lease://acme/renderers/1", token, func() error {
			fmt.Println("stored", token)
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
