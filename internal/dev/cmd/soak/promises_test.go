//go:build unix

package main

import (
	"errors"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

func succeeds() error  { return nil }
func unknown() error   { return errGone }
func isExcused() error { return errExcused }

func TestCounter(t *testing.T) {
	var c counter
	expect(t, c.raise("r", 1, succeeds), "")
	expect(t, c.raise("r", 1, succeeds), "twice")
	expect(t, c.found("r", 0, c.least()), "acknowledged")
	expect(t, c.found("r", 2, c.least()), "1 sent")
	expect(t, c.raise("r", 2, unknown), errGone.Error())
	expect(t, c.found("r", 1, c.least()), "")
	expect(t, c.found("r", 2, c.least()), "")
	expect(t, c.found("r", 1, c.least()), "seen")
}

func TestKeyspace(t *testing.T) {
	pairs := func(numbers ...uint64) (all []wire.KVPair) {
		for _, n := range numbers {
			all = append(all, wire.KVPair{Key: key(n), Value: body(7, n)})
		}
		return all
	}
	for _, c := range []struct {
		group int
		pairs []wire.KVPair
		n     uint64
		want  string
	}{
		{7, nil, 0, ""},
		{7, pairs(0, 1), 2, ""},
		{7, pairs(2, 3, 4, 5, 6, 7, 8, 9), 10, ""},
		{7, pairs(1, 2, 3, 4, 5, 6, 7, 8, 9), 0, "9 keys"},
		{7, pairs(1, 3, 4, 5, 6, 7, 8, 9), 0, "commit 2"},
		{8, pairs(0), 0, "its value"},
	} {
		n, err := commitsOf(c.group, c.pairs)
		if expect(t, err, c.want); n != c.n {
			t.Errorf("%d commits, want %d", n, c.n)
		}
	}
}

func TestLog(t *testing.T) {
	records := func(offsets ...uint64) (all []wire.StreamEntry) {
		for _, n := range offsets {
			all = append(all, wire.StreamEntry{ResourceOffset: n, Body: body(7, n)})
		}
		return all
	}
	expect(t, checkLog(7, records(0, 1, 2), 3, 4), "")
	expect(t, checkLog(7, records(0, 2, 3, 4, 5, 6, 7, 8, 9), 10, 10), "") // retention between two pages
	expect(t, checkLog(7, records(3, 4, 5, 6, 7, 8, 9), 10, 10), "offset 3")
	expect(t, checkLog(7, records(0, 2), 3, 3), "offset 2 in place of 1")
	expect(t, checkLog(7, records(0, 1, 1), 2, 3), "offset 1 in place of 2")
	expect(t, checkLog(7, records(0, 1), 1, 1), "after 1 appends")
	expect(t, checkLog(7, records(0, 1), 3, 3), "ends at 2")
	expect(t, checkLog(8, records(0), 1, 1), "another record")
}

func TestMail(t *testing.T) {
	l, before := newMail(), time.Now()
	expect(t, l.delivered(1, 11, before), "never sent")
	l.sending(1)
	l.sending(2)
	expect(t, l.audit(), "")
	expect(t, l.accepted(1, 11), "")
	expect(t, l.accepted(2, 11), "have the id")
	expect(t, l.delivered(1, 12, before), "has the ids")
	expect(t, l.complete(1, isExcused), errExcused.Error())
	expect(t, l.audit(), "lost")
	expect(t, l.complete(1, unknown), errGone.Error())
	expect(t, l.audit(), "")
	expect(t, l.complete(1, succeeds), "")
	expect(t, l.delivered(1, 11, before), "")
	expect(t, l.delivered(1, 11, time.Now().Add(time.Second)), "after its completion")
	expect(t, l.complete(1, succeeds), "twice")
}

func TestAgenda(t *testing.T) {
	a := agenda{}
	for _, route := range []string{"created", "cancelled", "perhaps cancelled"} {
		expect(t, a.create(route, succeeds), "")
	}
	expect(t, a.cancel("cancelled", succeeds), "")
	expect(t, a.cancel("perhaps cancelled", unknown), errGone.Error())
	expect(t, a.create("perhaps created", unknown), errGone.Error())
	all := []agenda{a}
	expect(t, auditAgendas(all, map[string]bool{"created": true}), "")
	expect(t, auditAgendas(all, map[string]bool{"created": true, "perhaps cancelled": true, "perhaps created": true}), "")
	expect(t, auditAgendas(all, nil), "created is lost")
	expect(t, auditAgendas(all, map[string]bool{"created": true, "cancelled": true}), "was cancelled")
}

func TestNotices(t *testing.T) {
	s := &session{lifetime: &lifetime{soak: &soak{}}, name: 1, heard: map[uint64]uint64{1: 0}}
	hear := func(body []byte) error {
		value, err := (&wire.NoticeNotify{ConcreteRoute: "notice://a", Body: body}).AppendValue(nil)
		return errors.Join(err, s.hear(value))
	}
	expect(t, hear(body(2, 5)), "") // of a session that is older
	expect(t, hear(body(2, 6)), "")
	expect(t, hear(body(2, 6)), "follows")
	expect(t, hear(body(2, 8)), "follows")
	expect(t, hear(body(1, 2)), "follows")
	expect(t, hear(body(2, 7)[1:]), "never sent")
}

func TestExcuses(t *testing.T) {
	asked := time.Now()
	calm := func(*session) {}
	strained := func(s *session) { s.strain.begin() }
	starved := func(s *session) { s.starved.mark() }
	for name, c := range map[string]struct {
		situation func(*session)
		request   wire.MessageType
		code      wire.Code
		took      time.Duration
		excused   bool
	}{
		"alone":              {calm, wire.TypeKVBegin, wire.CodeKVIsolationConflict, 0, false},
		"a rival":            {func(s *session) { s.writers.begin() }, wire.TypeKVBegin, wire.CodeKVIsolationConflict, 0, true},
		"a rival just now":   {func(s *session) { s.writers.begin(); s.writers.end() }, wire.TypeKVBegin, wire.CodeKVIsolationConflict, 0, true},
		"a slow disk":        {strained, wire.TypeKVCommit, wire.CodeKVBackendError, time.Minute, true},
		"too early":          {strained, wire.TypeKVCommit, wire.CodeKVBackendError, time.Second, false},
		"late without cause": {calm, wire.TypeKVCommit, wire.CodeKVBackendError, time.Minute, false},
		"another request":    {strained, wire.TypeKVPut, wire.CodeKVBackendError, time.Minute, false},
		"a lease waits":      {strained, wire.TypeLeaseRenew, wire.CodeLeaseQueueFull, time.Minute, false},
		"a starved lease":    {starved, wire.TypeLeaseRelease, wire.CodeLeaseQueueFull, time.Second, true},
		"a call waits":       {strained, wire.TypeRPCCall, wire.CodeRPCBackpressure, time.Minute, false},
		"a starved call":     {starved, wire.TypeRPCCall, wire.CodeRPCBackpressure, time.Second, true},
		"a lease limit":      {starved, wire.TypeLeaseAcquire, wire.CodeLeaseQueueFull, time.Millisecond, false},
		"starved earlier":    {func(s *session) { s.starved.ended = asked.Add(-time.Second) }, wire.TypeLeaseRenew, wire.CodeLeaseQueueFull, time.Minute, false},
		"a starved commit":   {starved, wire.TypeKVCommit, wire.CodeKVBackendError, time.Minute, true},
		"reserved":           {calm, wire.TypeQueueComplete, wire.CodeQueueMessageNotFound, time.Second, false},
		"expired":            {calm, wire.TypeQueueComplete, wire.CodeQueueMessageNotFound, time.Minute, true},
		"healthy workers":    {strained, wire.TypeRPCCall, wire.CodeRPCTimeout, time.Minute, false},
		"a worker is hit":    {func(s *session) { s.hit.begin() }, wire.TypeRPCCall, wire.CodeRPCTimeout, time.Minute, true},
	} {
		s := &session{lifetime: &lifetime{soak: &soak{}}, group: &group{}, expiry: asked.Add(reservation)}
		s.writers.begin() // the session itself
		c.situation(s)
		if err := s.refused(c.request, wire.Refusal{Code: c.code}, asked, asked.Add(c.took)); err == nil || errors.Is(err, errExcused) != c.excused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
