package families_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// ST-40, ST-41
func TestFrozenFamilyTurnsItsClientsAwayUntilItIsThawed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.fill(1, "ours")
	want, ctx := s.contents(1), t.Context()
	waiting, other := s.connect(1), s.connect(2)
	s.ok(freeze, "number=1", nil)
	s.ok(freeze, "number=1", nil)
	if _, err := s.dial(1, "app"); err == nil || errors.Is(err, fitz.ErrAuthRejected) {
		t.Errorf("a new client: %v", err)
	}
	s.must(other.KV().Put(ctx, keys, "other", nil, nil))
	s.fails(settings.AdminPathQueuePurge, "family=1&route="+jobs, nil, "family.frozen", "thaw")
	s.fails(settings.AdminPathQueues, "family=1&selector=queue://**", nil, "family.frozen", "thaw")
	s.ok(settings.AdminPathSessions, "family=1", nil)
	s.fails(freeze, "number=4", nil, "number.invalid", "no tenant")
	if metrics := string(s.ok(settings.AdminPathMetrics, "", nil)); !strings.Contains(metrics, `fitz_family_frozen{family="1"} 1`) {
		t.Error("the metrics do not show it")
	}

	s.ok(thaw, "number=1", nil)
	s.await("the client that was sent away", func() bool {
		_, found, _ := waiting.KV().Get(ctx, keys, "0")
		return found
	})
	s.expectContents(1, want)

	s.ok(freeze, "number=1", nil)
	s.stop()
	if summary := s.check(); !strings.Contains(summary, "queue: 8 messages") {
		t.Errorf("the check leaves the frozen family out:\n%s", summary)
	}
	s.start()
	if _, err := s.dial(1, "app"); err == nil || !s.tenant(1).Frozen || !strings.Contains(s.log.String(), "a family is frozen") {
		t.Errorf("after a restart: %v, %+v", err, s.tenant(1))
	}
	s.ok(thaw, "number=1", nil)
	s.expectContents(1, want)
	if _, err := s.dial(1, "ours"); !errors.Is(err, fitz.ErrAuthRejected) {
		t.Errorf("a revoked client: %v", err)
	}
}

// onManualClock restarts a site with a clock that the test moves.
func (s *site) onManualClock() *clock.Manual {
	c := clock.NewManual(time.Now())
	s.restart(broker.WithClock(c))
	return c
}

// ST-40: otherwise a schedule would fire on both sides of a move.
func TestNothingRunsInAFrozenFamily(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	manual, ctx := s.onManualClock(), t.Context()
	for _, family := range []uint32{1, 2} {
		c := s.connect(family)
		_, err := c.Schedule().Define(ctx, "schedule://acme/app/each/minute", "* * * * *", nil, &fitz.DefineOptions{Queue: jobs})
		s.must(err)
		_, err = c.KV().Set(ctx, keys, "brief", nil, &fitz.SetOptions{TTL: time.Second})
		s.must(err)
	}
	s.hangUp()
	s.ok(freeze, "number=1", nil)
	manual.Advance(time.Minute)
	s.await("the job of family 2", func() bool { return s.Status().Queue.Ready == 1 })
	s.must(s.Settle(ctx))
	if !s.tenant(1).Frozen || s.Status().Queue.Ready != 1 || bytes.Contains(s.ok(exportPath, "number=1", nil), []byte("fitz-due")) {
		t.Error("the frozen family's schedule has fired")
	}
	s.ok(thaw, "number=1", nil)
	s.await("the occurrence that the freeze has delayed", func() bool { return s.Status().Queue.Ready == 2 })
}

// ST-40: the other cluster must not grant a lease that a silent holder still trusts.
func TestFreezeWaitsUntilNoClientTrustsALease(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	manual := s.onManualClock()
	silent := rawclient.Dial(t, rawclient.TCP, s.Addresses()["tcp"])
	silent.Send(rawclient.Record(wire.TypeConnect, []byte(s.token(1, "app"))))
	silent.Request(0, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: "lease://acme/app/leader", OwnerID: "w", TTL: 600})
	s.await("the grant", func() bool { return s.Status().Leases.Held == 1 })
	began, done := manual.Now(), make(chan int, 1)
	go func() {
		status, _ := s.request(freeze, "number=1", nil)
		done <- status
	}()
	s.await("the freeze", func() bool { return s.tenant(1).Frozen })
	s.fails(thaw, "number=1", nil, "family.busy", "")
	s.await("the end of the freeze", func() bool {
		manual.Advance(time.Second)
		return len(done) > 0
	})
	idle := time.Duration(s.config.Limits.SessionIdleMs) * time.Millisecond
	if status := <-done; status != http.StatusOK || s.Status().Leases.Held > 0 || manual.Now().Sub(began) < idle {
		t.Errorf("%d after %v, with %d leases", status, manual.Now().Sub(began), s.Status().Leases.Held)
	}
}

// ST-40, ST-41: a freeze is like a restart to busy clients, stream consumers and expiry.
func TestAcknowledgedWritesOutlastFreezesUnderLoad(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "drain_grace_ms=20")
	s.must(s.connect(1).Stream().CreateConsumer(t.Context(), fed, events, nil))
	acknowledged := uint64(0)
	for range 5 {
		c, progress, ended := s.connect(1), make(chan struct{}), make(chan struct{})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer close(ended)
			for n := 1; ctx.Err() == nil; n++ {
				_, _ = c.KV().Set(ctx, keys, "brief", nil, &fitz.SetOptions{TTL: time.Millisecond, Buffered: true})
				if _, err := c.Stream().Append(ctx, events, nil, fitz.StreamEntry{}); err == nil {
					acknowledged++
				}
				if n == 50 {
					close(progress)
				}
			}
		}()
		<-progress
		s.ok(freeze, "number=1", nil)
		cancel()
		<-ended
		s.hangUp()
		s.ok(thaw, "number=1", nil)
	}
	c := s.connect(1)
	last, _, err := c.Stream().Last(t.Context(), events)
	if err != nil || last.Offset+1 < acknowledged {
		t.Fatalf("%d records of %d, %v", last.Offset+1, acknowledged, err)
	}
	s.await("one job for each record", func() bool {
		info, err := c.Stream().ConsumerInfo(t.Context(), fed, nil)
		return err == nil && info.Position == last.Offset+1 && info.Unfinished == last.Offset+1
	})
	s.restart()
}

// ST-16: a salvage cannot know whether the import was finished, so it removes nothing.
func TestSalvageFreezesAFamilyWithAnUnfinishedImport(t *testing.T) {
	w := storetest.New(t, storetest.Options{Memory: true})
	if err := w.Store.For(1).SetState(store.FamilyState{Importing: true}); err != nil {
		t.Fatal(err)
	}
	var lost []string
	r := store.NewRepair(w.Borrow(), w.Clock.Wall(), func(line string) { lost = append(lost, line) })
	r.Set(store.FamilyStates.Key(2, "", nil), []byte{0xff})
	store.SalvageFamilyStates(r)
	finished := r.Finish()
	states, err := store.ReadFamilyStates(w.Borrow())
	frozen := store.FamilyState{Frozen: true}
	if finished != nil || err != nil || len(lost) != 2 || states[1] != frozen || states[2] != frozen {
		t.Errorf("%+v, %q, %v, %v", states, lost, finished, err)
	}
}
