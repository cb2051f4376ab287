//go:build unix

package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// An act is what a session does in a domain other than leases.
type act struct {
	name string
	run  func(*session) error
}

var acts = []act{
	{published, (*session).publish},
	{"calls", (*session).ask},
	{"KV commits", (*session).count},
	{"queue messages", (*session).pass},
	{"stream commits", (*session).append},
	{"schedule definitions", (*session).define},
}

const (
	bodyBytes   = 256
	kept        = 8 // the latest keys of a keyspace, and at least so many records of a log
	reservation = 5 * time.Second
	callBudget  = 10 * time.Second
)

// act does one of the acts, and counts it when it has succeeded.
func (s *session) act() error {
	a := acts[rand.N(len(acts))]
	switch err := a.run(s); {
	case err == nil:
		s.done.add(a.name)
	case !errors.Is(err, errExcused):
		return fmt.Errorf("%s: %w", a.name, err)
	}
	return nil
}

// body returns bytes that begin with two numbers and follow from them. They cannot be compressed.
func body(whose, n uint64) []byte {
	b := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, whose), n)
	for random := rand.NewPCG(whose, n); len(b) < bodyBytes; {
		b = binary.BigEndian.AppendUint64(b, random.Uint64())
	}
	return b
}

// parse returns the numbers of a body.
func parse(b []byte) (whose, n uint64, err error) {
	if len(b) == bodyBytes {
		whose, n = binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])
	}
	if !bytes.Equal(b, body(whose, n)) {
		return 0, 0, fmt.Errorf("a body that was never sent: %.32x", b)
	}
	return whose, n, nil
}

func (s *session) publish() error {
	s.published++
	route := fmt.Sprint(s.route("notice"), "/", s.numbers.Add(1))
	return s.send(wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: route, Body: body(s.name, s.published)})
}

// hear expects the notices of each publisher in order and without a gap (N-02, N-03).
func (s *session) hear(value []byte) error {
	var notice wire.NoticeNotify
	if err := notice.DecodeValue(value); err != nil {
		return err
	}
	publisher, n, err := parse(notice.Body)
	if last, known := s.heard[publisher]; err == nil && known && n != last+1 {
		return fmt.Errorf("%s: notice %d follows %d", notice.ConcreteRoute, n, last)
	}
	if s.heard[publisher] = n; publisher == s.name {
		s.done.add(echoes)
	}
	return err
}

// ask calls one of the group, and expects its own body back.
func (s *session) ask() error {
	n, asked := s.numbers.Add(1), time.Now()
	call := &wire.RPCCallRequest{Route: fmt.Sprint(s.route("rpc"), "/", n), Body: body(s.name, n), HasExt: true}
	call.Ext.Budget = uint32(callBudget.Milliseconds())
	copy(call.CallID[:], call.Body)
	if err := s.send(wire.TypeRPCCall, call); err != nil {
		return err
	}
	value, err := s.next(wire.TypeRPCResponse)
	if err != nil {
		return err
	}
	var frame wire.RPCResponse
	if err := frame.DecodeValue(value); err != nil {
		return err
	}
	if refusal, ok := wire.DecodeRefusal(frame.Body); ok {
		return s.refused(wire.TypeRPCCall, refusal, asked, time.Now())
	}
	if frame.CallID != call.CallID || !frame.Last || !bytes.Equal(frame.Body, call.Body) {
		return fmt.Errorf("%s: the answer of another call", call.Route)
	}
	return nil
}

func (s *session) answer(value []byte) error {
	var call wire.RPCInvoke
	if err := call.DecodeValue(value); err != nil {
		return err
	}
	return s.post(wire.TypeRPCResponse, &wire.RPCResponse{CallID: call.CallID, Last: true, Body: call.Body})
}

func key(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// count adds the next key to the keyspace of the group, and removes the oldest.
func (s *session) count() error {
	s.writers.begin()
	defer s.writers.end()
	route := s.route("kv")
	tx, n, err := s.beginKV()
	if err != nil {
		return err
	}
	if err := s.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: route, Key: key(n), Value: body(uint64(s.number), n)}, nil); err != nil {
		return err
	}
	if n >= kept {
		if err := s.call(wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: route, Key: key(n - kept)}, nil); err != nil {
			return err
		}
	}
	commit := &wire.KVCommitRequest{Tx: tx, Route: route, Ext: wire.KVCommitExt{Persistence: wire.KVPersistenceSync}, HasExt: true}
	return s.keyspace.raise(route, n+1, func() error { return s.call(wire.TypeKVCommit, commit, nil) })
}

// beginKV opens a transaction, checks the keyspace, and returns how many commits it has had.
func (s *session) beginKV() (tx, n uint64, err error) {
	route, least := s.route("kv"), s.keyspace.least()
	var begun wire.KVBeginReply
	if err := s.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadWrite}, &begun); err != nil {
		return 0, 0, err
	}
	var page wire.KVScanReply
	if err := s.call(wire.TypeKVScan, &wire.KVScanRequest{Tx: begun.Tx, Route: route}, &page); err != nil {
		return 0, 0, err
	}
	if n, err = commitsOf(s.number, page.Pairs); err != nil {
		return 0, 0, fmt.Errorf("%s: %w", route, err)
	}
	return begun.Tx, n, s.keyspace.found(route, n, least)
}

// commitsOf returns the number of commits that leave exactly these pairs in the keyspace of a group.
func commitsOf(group int, pairs []wire.KVPair) (n uint64, err error) {
	if len(pairs) > 0 {
		_, n, err = parse(pairs[len(pairs)-1].Value)
		n++
	}
	if err == nil && uint64(len(pairs)) != min(n, kept) {
		return 0, fmt.Errorf("%d keys after %d commits", len(pairs), n)
	}
	for i, pair := range pairs {
		if want := n - uint64(len(pairs)-i); !bytes.Equal(pair.Key, key(want)) || !bytes.Equal(pair.Value, body(uint64(group), want)) {
			return 0, fmt.Errorf("key %x, or its value, is not that of commit %d", pair.Key, want)
		}
	}
	return n, err
}

// append adds a record to the log of the group, and reads the end of that.
func (s *session) append() error {
	s.writers.begin()
	defer s.writers.end()
	id, n, err := s.beginStream()
	if err != nil {
		return err
	}
	if err := s.call(wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: id, ExpectedOffset: n, Body: body(uint64(s.number), n)}, nil); err != nil {
		return err
	}
	commit := &wire.StreamCommitRequest{AppendSession: id, Sync: true}
	if err := s.log.raise(s.route("stream"), n+1, func() error { return s.call(wire.TypeStreamCommit, commit, nil) }); err != nil {
		return err
	}
	return s.readLog(n + 1)
}

// beginStream opens an append session, and checks and returns the next offset.
func (s *session) beginStream() (id, n uint64, err error) {
	route, least := s.route("stream"), s.log.least()
	var begun wire.StreamBeginReply
	if err := s.call(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun); err != nil {
		return 0, 0, err
	}
	if _, err := binary.Decode(begun.Data, binary.BigEndian, &n); err != nil {
		return 0, 0, err
	}
	return begun.AppendSession, n, s.log.found(route, n, least)
}

// readLog reads all that retention has left, and expects it to reach an offset.
func (s *session) readLog(end uint64) error {
	var records []wire.StreamEntry
	request := &wire.StreamReadRequest{Selector: s.route("stream"), Limit: 4 * kept}
	for more := true; more; {
		var reply wire.StreamReadReply
		if err := s.call(wire.TypeStreamRead, request, &reply); err != nil {
			return err
		}
		for _, item := range reply.Page.Items {
			records = append(records, item.Content.Stored.Entry)
		}
		request.FromOffset, more = reply.Page.LastResource+1, reply.Page.HasMore
	}
	if err := checkLog(s.number, records, end, s.log.most()); err != nil {
		return fmt.Errorf("%s: %w", request.Selector, err)
	}
	return nil
}

// checkLog expects the records of a group in order, up to end and perhaps up to most. Retention can have removed all but the last
// of those, also between two pages.
func checkLog(group int, records []wire.StreamEntry, end, most uint64) error {
	removable, next := most-min(most, kept), uint64(0)
	for _, r := range records {
		if r.ResourceOffset < next || r.ResourceOffset > max(next, removable) || r.ResourceOffset >= most {
			return fmt.Errorf("offset %d in place of %d, after %d appends", r.ResourceOffset, next, most)
		}
		if !bytes.Equal(r.Body, body(uint64(group), r.ResourceOffset)) {
			return fmt.Errorf("offset %d has another record", r.ResourceOffset)
		}
		next = r.ResourceOffset + 1
	}
	if next < end {
		return fmt.Errorf("the log ends at %d and not at %d", next, end)
	}
	return nil
}

// pass sends a message to the queue of the group, and handles what it finds there. Some messages are delayed, so that a request is parked.
func (s *session) pass() error {
	n := s.numbers.Add(1)
	var reply wire.QueueEnqueueReply
	enqueue := &wire.QueueEnqueueRequest{Route: s.route("queue"), Body: body(uint64(s.number), n)}
	if rand.N(4) == 0 {
		enqueue.Delay, enqueue.HasDelay = 1, true
	}
	s.mail.sending(n)
	if err := s.call(wire.TypeQueueEnqueue, enqueue, &reply); err != nil {
		return err
	}
	if err := s.mail.accepted(n, reply.MessageID); err != nil {
		return err
	}
	return s.consume(1, func() bool { return rand.N(50) == 0 })
}

// consume waits so many seconds for messages and completes them, except those whose reservations it leaves to expire.
func (s *session) consume(wait uint64, leave func() bool) error {
	route, asked := s.route("queue"), time.Now()
	s.expiry = asked.Add(reservation)
	var reply wire.QueueReserveReply
	reserve := &wire.QueueReserveRequest{Selector: route, Reservation: uint64(reservation.Seconds()), Batch: rivals, HasBatch: true, Wait: wait, HasWait: true}
	if err := s.call(wire.TypeQueueReserve, reserve, &reply); err != nil {
		return err
	}
	for _, m := range reply.Messages {
		whose, n, err := parse(m.Body)
		if err == nil && whose != uint64(s.number) {
			err = fmt.Errorf("%s has a message of group %d", route, whose)
		}
		if err == nil {
			err = s.mail.delivered(n, m.MessageID, asked)
		}
		if err == nil && !leave() {
			complete := &wire.QueueCompleteRequest{Route: route, MessageID: m.MessageID, Token: m.Token}
			err = s.mail.complete(n, func() error { return s.call(wire.TypeQueueComplete, complete, nil) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// define gives the seat a new schedule in place of those that it has.
func (s *session) define() error {
	before := s.agendas[s.seat].routes()
	create := &wire.ScheduleCreateRequest{Route: fmt.Sprint(s.agenda(), s.numbers.Add(1)), Cron: "* * * * *"}
	if err := s.agendas[s.seat].create(create.Route, func() error { return s.call(wire.TypeScheduleCreate, create, nil) }); err != nil {
		return err
	}
	return s.cancel(before)
}

func (s *session) cancel(routes []string) error {
	for _, route := range routes {
		err := s.agendas[s.seat].cancel(route, func() error { return s.call(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: route}, nil) })
		if err != nil {
			return err
		}
	}
	return nil
}
