package fitz

import (
	"runtime"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func (s *session) readLoop() {
	for {
		message, err := s.transport.read()
		if err == nil {
			// all boundaries before the first record (W-03)
			err = codec.CheckRecords(message, bounds.RecordsPerFrameMax)
			if err != nil {
				err = violation("a transport message", err)
			}
		}
		if err == nil {
			err = s.handle(message)
		}
		if err != nil {
			s.end(s.lost(err))
			return
		}
	}
}

// lost is why a session has ended because of err.
func (s *session) lost(err error) error {
	if e, ok := err.(*Error); ok {
		return e
	}
	return guarded(sdk.CodeConnLost, err, s.token)
}

// handle acts on checked records.
func (s *session) handle(records []byte) error {
	for len(records) > 0 {
		record, rest, _ := codec.NextRecord(records)
		label := uint64(0)
		if wire.MessageType(record.Type) == wire.TypeCorrelated {
			var m wire.CorrelatedView
			if err := m.DecodeValue(record.Value); err != nil || len(rest) == 0 {
				return violation("a label", err)
			}
			label = m.ID
			record, rest, _ = codec.NextRecord(rest)
		}
		if err := s.handleRecord(label, wire.MessageType(record.Type), record.Value); err != nil {
			return err
		}
		records = rest
	}
	return nil
}

func (s *session) handleRecord(label uint64, typ wire.MessageType, value []byte) error {
	info, _ := wire.LookupMessage(typ) // without a class when it is unknown or reserved
	if info.Class == 0 {
		s.engine.unknownRecords.Add(1) // W-05
		return nil
	}
	if label != 0 {
		return s.replied(label, typ, value)
	}
	switch typ {
	case wire.TypePing:
		var m wire.PingView
		if err := m.DecodeValue(value); err != nil {
			return violation("ping", err)
		}
		return s.pong(m.Nonce)
	case wire.TypePong:
		var m wire.PongView
		if err := m.DecodeValue(value); err != nil {
			return violation("pong", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if m.Nonce == s.nonce { // others are ignored (W-65)
			s.noteAnswer(s.pinged)
		}
		return nil
	case wire.TypeCancelled: // what became of the request is in its reply
		return nil
	case wire.TypeParked:
		return s.parked(value)
	case wire.TypeTokenNeeded:
		return s.tokenNeeded(value)
	case wire.TypeGoaway:
		var m wire.Goaway
		if err := m.DecodeValue(value); err != nil {
			return violation("goaway", err)
		}
		s.mu.Lock()
		s.goaway = m.Code
		s.mu.Unlock()
		select {
		case s.leaving <- m:
		default: // announced before
		}
		return nil
	case wire.TypeSubEnded:
		return s.registrationEnded(value)
	}
	if receive := s.engine.receivers[typ]; receive != nil {
		return receive(s, value)
	}
	if info.Class == wire.Push {
		s.engine.unknownRecords.Add(1)
		return nil
	}
	return violation("a record that only a client may send, or an uncorrelated reply", nil)
}

// backlogMax is how many messages may wait to be written when a PING is answered: a peer that asks and never reads is
// left.
const backlogMax = 4096

func (s *session) pong(nonce uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.out) >= backlogMax {
		return violation("pings whose answers are not read", nil)
	}
	s.enqueue(appendControl(nil, wire.TypePong, &wire.Pong{Nonce: nonce}))
	return nil
}

// enqueue hands a transport message to the writer. The lock is held.
func (s *session) enqueue(message []byte) {
	s.out = append(s.out, message)
	s.enqueued++
	notify(s.wake)
}

// notify puts something into a channel of capacity 1 unless there is something.
func notify(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// writeLoop writes as many messages at a time as there are. When that fails the reader finds out why, or the broker is
// silent.
func (s *session) writeLoop() {
	for {
		select {
		case <-s.wake:
		case <-s.done:
			return
		}
		if s.flush() != nil {
			return
		}
	}
}

// flush writes the queued messages, unless a caller is writing: that wakes the writer again.
func (s *session) flush() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	const answerMessages = 2 // the last frame of a handler, and the note that it is done
	if len(s.out) == 1 && len(s.slots) > 1 || len(s.out) <= answerMessages && s.talkers > 1 {
		// The scheduler runs the writer right after the first of many ready callers. Let the others share its write.
		s.mu.Unlock()
		runtime.Gosched()
		s.mu.Lock()
	}
	if s.writing || len(s.out) == 0 {
		return nil
	}
	messages := s.out
	s.out = nil
	err := s.transmit(messages)
	s.flushed += uint64(len(messages))
	return err
}

// transmit writes to the transport. The lock is held, and released meanwhile.
func (s *session) transmit(messages [][]byte) error {
	s.writing = true
	s.mu.Unlock()
	err := s.transport.write(messages)
	s.mu.Lock()
	s.writing = false
	if len(s.out) > 0 {
		notify(s.wake)
	}
	return err
}

// canWriteDirectly reports whether a caller may write a small request itself, which saves a goroutine switch. The
// broker has then read everything earlier, so the write finds the kernel's buffer empty and cannot block. The lock is
// held.
func (s *session) canWriteDirectly() bool {
	return s.buffered && !s.writing && len(s.out) == 0 && len(s.pending) == 0 && s.window.used() == 0
}

// wasAlone reports whether a request that has its last reply was all the session's traffic: none was in flight with it,
// and no push is expected. The lock is held.
func (s *session) wasAlone(r *request) bool {
	return r.direct && r.label == s.label && len(s.registrations)+s.listeners == 0
}
