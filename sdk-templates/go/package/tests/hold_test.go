package tests

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const holdTTL = 30 * time.Second

func holdLeader(t *testing.T, c *fitz.Client) *fitz.HeldKey {
	t.Helper()
	held, err := c.KV().Hold(t.Context(), keyspace, "leader", nil, holdTTL, nil)
	if err != nil {
		t.Fatal(err)
	}
	return held
}

func wantNoLeader(t *testing.T, c *fitz.Client) {
	t.Helper()
	if _, found, err := c.KV().Get(t.Context(), keyspace, "leader"); found || err != nil {
		t.Errorf("the key is present: %v, %v", found, err)
	}
}

// K-39: closing the client releases a key whose grant is still on its way.
func TestCloseReleasesAKeyThatHoldHasNotReturned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		b.Network().Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeKVHold})
		result := make(chan error)
		go func() {
			_, err := c.KV().Hold(t.Context(), keyspace, "leader", nil, holdTTL, nil)
			result <- err
		}()
		synctest.Wait()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		wantCode(t, <-result, fitz.ErrConnClosed)
		wantNoLeader(t, connect(t, b))
	})
}

// K-37, K-39: a drain waits neither for a hold nor for a watch, and releases what is held.
func TestDrainDoesNotWaitForAHoldOrAWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		held := holdLeader(t, c)
		waited, watched := make(chan error, 1), make(chan error, 1)
		go func() {
			_, err := c.KV().Hold(t.Context(), keyspace, "leader", nil, holdTTL, nil)
			waited <- err
		}()
		go func() {
			var last error
			for _, err := range c.KV().WatchPrefix(t.Context(), keyspace, "flags/") {
				last = err
			}
			watched <- last
		}()
		synctest.Wait()
		began := time.Now()
		if err := c.Drain(t.Context()); err != nil || time.Since(began) >= time.Second {
			t.Errorf("drained after %v: %v", time.Since(began), err)
		}
		wantCode(t, <-waited, fitz.ErrConnClosed)
		wantCode(t, <-watched, fitz.ErrSubLost)
		wantCode(t, held.Err(), fitz.ErrKVHoldLost)
		wantNoLeader(t, connect(t, b))
	})
}

// K-39: a key outlasts an outage that ends before its deadline, and its context ends at the deadline of a longer one.
func TestHeldKeyIsExtendedAsSoonAsThereIsASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		held := holdLeader(t, c)
		ctx, cancel := held.Context(t.Context())
		defer cancel()
		b.Network().Refuse(true)
		b.Network().Cut()
		time.Sleep(holdTTL / 2)
		b.Network().Refuse(false)
		time.Sleep(holdTTL)
		if err := held.Err(); err != nil {
			t.Fatal(err)
		}
		b.Network().Refuse(true)
		b.Network().Cut()
		deadline := held.Deadline()
		<-ctx.Done()
		if !time.Now().Equal(deadline) || held.State() != fitz.LeaseStateLost {
			t.Errorf("%s %v after the deadline", held.State(), time.Since(deadline))
		}
		wantCode(t, context.Cause(ctx), fitz.ErrKVHoldLost)
	})
}

// K-39: a grant that has expired before it is confirmed makes no handle.
func TestHoldStartsAgainIfItsGrantHasExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var holders [][16]byte
		peer := fitztest.NewPeer(t, fitztest.Script{Answer: func(s *fitztest.Session, f fitztest.Frame) {
			switch f.Type {
			case wire.TypeKVHold:
				var m wire.KVHoldRequest
				if err := m.DecodeValue(f.Value); err != nil {
					t.Error(err)
				}
				holders = append(holders, m.Holder)
				time.Sleep(time.Second)
				s.Reply(f, &wire.KVHoldReply{Version: uint64(len(holders))})
			case wire.TypeKVExtend:
				if len(holders) == 1 {
					s.Refuse(f, wire.CodeKVHoldLost, "expired")
				} else {
					s.Reply(f, &wire.KVExtendReply{})
				}
			case wire.TypeKVRelease:
				s.Reply(f, &wire.KVReleaseReply{})
			}
		}})
		held := holdLeader(t, connect(t, peer))
		if held.Version() != 2 || holders[0] == holders[1] || time.Until(held.Deadline()) != 27*time.Second {
			t.Errorf("version %d until %v, by the holders %x", held.Version(), time.Until(held.Deadline()), holders)
		}
		wantCode(t, held.Release(t.Context()), fitz.ErrKVHoldLost) // the peer says that it was gone
	})
}

// K-39: a release whose reply was lost has succeeded, although the broker no longer finds the key.
func TestResentReleaseSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c := connect(t, b)
		held := holdLeader(t, c)
		b.Network().Drop(fitztest.Filter{Direction: fitztest.ToClient, Type: wire.TypeKVRelease, Count: 1})
		go func() {
			synctest.Wait()
			b.Network().Cut()
		}()
		if err := held.Release(t.Context()); err != nil || !errors.Is(held.Err(), fitz.ErrReleased) {
			t.Errorf("%v, %v", err, held.Err())
		}
		wantNoLeader(t, c)
	})
}

func TestHoldRejectsInvalidArguments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kv := connect(t, fitztest.Start(t)).KV()
		_, err := kv.Hold(t.Context(), keyspace, "leader", make([]byte, bounds.KVValueBytesMax), holdTTL, nil)
		wantCode(t, err, fitz.ErrConfigInvalid)
		negative := -time.Second
		_, err = kv.Hold(t.Context(), keyspace, "leader", nil, holdTTL, &fitz.HoldOptions{Wait: &negative})
		wantCode(t, err, fitz.ErrConfigInvalid)
	})
}

// K-39: an outage does not lengthen the wait, whether it begins before the call or during it.
func TestHoldKeepsToItsWaitWhileTheBrokerIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := fitztest.Start(t)
		c, wait := connect(t, b), 3*time.Second
		holdLeader(t, c)
		time.AfterFunc(time.Second, func() {
			b.Network().Refuse(true)
			b.Network().Cut()
		})
		for range 2 {
			began := time.Now()
			_, err := c.KV().Hold(t.Context(), keyspace, "leader", nil, holdTTL, &fitz.HoldOptions{Wait: &wait})
			wantCode(t, err, fitz.ErrRequestTimeout)
			if took := time.Since(began); took != wait {
				t.Errorf("failed after %v", took)
			}
		}
	})
}

// K-39
func TestLossOfAHeldKeyNamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logBook
		debug := slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		c := connect(t, fitztest.Start(t), fitz.WithLogger(debug))
		held := holdLeader(t, c)
		must(t, c.KV().Delete(t.Context(), keyspace, "leader", nil))
		<-held.Done()
		synctest.Wait()
		if text := held.Err().Error(); !strings.Contains(text, keyspace) || !strings.Contains(text, `held key "leader"`) {
			t.Error(text)
		}
		log.want(t, 1, `level=WARN msg="held key was lost" route=`+keyspace)
		log.want(t, 1, "key=leader")
		log.want(t, 0, "fitz.lease")
		holdLeader(t, c)
		must(t, c.Close())
		synctest.Wait()
		log.want(t, 1, "level=WARN") // closing the client is no cause for a warning
	})
}
