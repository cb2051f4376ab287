package e2e_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// following ends a lifetime with the messages 1 and 2, and returns a standby that loads them.
func following(t *testing.T, options ...broker.Option) (*succession, *broker.Standby) {
	s := newSuccession(t)
	enqueueCopies(t, s.connect(false), 1, wire.QueueEnqueueRequest{Route: jobQueue})
	enqueueCopies(t, s.connect(false), 1, wire.QueueEnqueueRequest{Route: jobQueue, Delay: 5, HasDelay: true})
	s.hangUp()
	s.Close()
	standby := broker.NewStandby(load(t), append(options, broker.WithClock(s.clock))...)
	t.Cleanup(standby.Close)
	standby.Load(s.data.Snapshot())
	return s, standby
}

// expectBacklog starts a lifetime with a standby, adds a message, and checks the ids of all.
func (s *succession) expectBacklog(standby *broker.Standby, ids ...uint64) {
	s.Helper()
	s.clock.Advance(6 * time.Second)
	s.Broker = startWith(s, "", []broker.Option{newReplica(s.data).option(), broker.WithClock(s.clock), broker.WithStandby(standby)})
	c := s.connect(false)
	defer s.hangUp()
	enqueueCopies(s, c, 1, wire.QueueEnqueueRequest{Route: jobQueue})
	for _, want := range append(ids, 1<<16+1) {
		c.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
		if id := expectMessage(s, c, 0).MessageID; id != want {
			s.Errorf("message %d, want %d", id, want)
		}
	}
}

// A new leader delivers from its standby's index, and reads no message row at its start.
func TestLeaderServesFromTheStandby(t *testing.T) {
	s, standby := following(t)
	standby.Apply([]store.Batch{{{Verb: store.Delete, Key: store.QueueMessages.At(1, "r/a/jobs", 1)}}})
	_ = s.data.Apply([]store.Batch{{{Key: []byte{byte(store.QueueMessages)}}}}, true) // which would fail a start that reads them
	s.expectBacklog(standby, 2)
}

func TestClosedStandbyLeavesTheStartToReadTheStore(t *testing.T) {
	s, standby := following(t)
	standby.Close()
	standby.Apply([]store.Batch{{{Verb: store.Delete, Key: store.QueueMessages.At(1, "r/a/jobs", 1)}}})
	s.expectBacklog(standby, 1, 2)
}

// A row that the index cannot follow is logged, and the start reads the store.
func TestStandbyDiscardsAnIndexThatItCannotFollow(t *testing.T) {
	for _, op := range []store.Op{
		{Key: store.QueueMessages.At(1, "r/a/jobs", 1), Value: []byte{0x80}},
		{Key: store.QueueKeys.Key(1, "r/a/jobs", []byte("key"))},
		{Key: []byte{byte(store.QueueMessages)}},
		{Verb: store.DeleteRange, Key: []byte{'p'}, Value: []byte{'r'}},
	} {
		var log bytes.Buffer
		s, standby := following(t, broker.WithLog(slog.New(slog.NewTextHandler(&log, nil))))
		standby.Apply([]store.Batch{{op}})
		s.expectBacklog(standby, 1, 2)
		if !strings.Contains(log.String(), "the standby queue index is discarded") {
			t.Errorf("%q: the log has %q", op.Key, &log)
		}
	}
}
