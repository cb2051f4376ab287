//go:build unix

package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A fault is the last act of a session that holds its contested route. Then its socket is closed.
type fault func(*session) error

// A disturbance is one step of the faults of a run.
type disturbance func(context.Context, *lifetime) error

var disturbances = []disturbance{
	hit(cutLink), slowDisk, hit(fallSilent), hit(vanish), hit(reset), hangingDisk,
	hit(cutLink), hit(breakOff), hit(sendGarbage), pause, hit(abandon), hit(stopReading),
}

// disturb waits, and makes the next disturbance.
func (l *lifetime) disturb(ctx context.Context) error {
	if err := sleep(ctx, l.faultEvery); err != nil {
		return err
	}
	l.disturbed++
	return disturbances[(l.disturbed-1)%len(disturbances)](ctx, l)
}

// hit hands a fault to whichever sessions come next.
func hit(f fault) disturbance {
	return func(_ context.Context, l *lifetime) error {
		for range cap(l.faults) - len(l.faults) {
			l.faults <- f
		}
		return nil
	}
}

const (
	moment    = 500 * time.Millisecond
	slowDelay = 50 * time.Millisecond
	hangDelay = max(bounds.CommandDeadlineKVMs, bounds.CommandDeadlineStreamMs)*time.Millisecond + time.Second
)

// pause stops the broker for a moment, after which it meets all that has piled up.
func pause(ctx context.Context, l *lifetime) error {
	l.strain.begin()
	defer l.strain.end()
	process := l.broker.cmd.Process
	return errors.Join(process.Signal(syscall.SIGSTOP), sleep(ctx, moment), process.Signal(syscall.SIGCONT))
}

func slowDisk(ctx context.Context, l *lifetime) error {
	l.strain.begin()
	defer l.strain.end()
	return errors.Join(l.broker.delay(slowDelay), sleep(ctx, l.faultEvery), l.broker.delay(0))
}

// hangingDisk lets the writes of a moment take longer than the requests that wait for them may.
func hangingDisk(ctx context.Context, l *lifetime) error {
	l.strain.begin()
	defer l.strain.end()
	return errors.Join(l.broker.delay(hangDelay), sleep(ctx, moment), l.broker.delay(0), sleep(ctx, hangDelay))
}

// crash kills the broker while its disk is slow, so that it has much that is accepted and not written.
func crash(ctx context.Context, l *lifetime) error {
	if err := errors.Join(l.broker.delay(slowDelay), sleep(ctx, moment+rand.N(moment))); err != nil {
		return err
	}
	l.killed.Store(true)
	return l.broker.kill()
}

// cutLink ends the connection behind some request of an act, whose reply is on its way or waits for the disk.
func cutLink(s *session) (err error) {
	for s.cutAfter = 1 + rand.N(10); err == nil; {
		err = s.act()
	}
	if !errors.Is(err, errCut) {
		return err
	}
	if rand.N(2) == 0 {
		return reset(s)
	}
	return nil
}

func vanish(*session) error { return nil }

func reset(s *session) error { return gone(s.socket.SetLinger(0)) }

// fallSilent lets the contested lease expire, and waits until the broker ends the connection.
func fallSilent(s *session) error {
	s.silence()
	for range s.replies {
	}
	if errors.Is(s.readErr, os.ErrDeadlineExceeded) {
		return errors.New("the broker keeps a connection that it must close")
	}
	return nil
}

// breakOff sends the first byte of a message of 100.
func breakOff(s *session) error {
	part := []byte{0, 0, 0, 100, 0}
	if s.web != nil {
		part = []byte{0x82, 0x80 | 100, 0, 0, 0, 0, 0}
	}
	s.silence()
	_, err := s.socket.Write(part)
	return gone(err)
}

func sendGarbage(s *session) error {
	s.silence()
	if err := s.write([]byte{0xff}); err != nil {
		return err
	}
	return fallSilent(s)
}

// abandon leaves a listing, a read-only transaction and a waiter behind.
func abandon(s *session) error {
	if err := s.call(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://**", Limit: 1}, nil); err != nil {
		return err
	}
	if err := s.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: s.route("kv"), Mode: wire.KVTxModeReadOnly}, nil); err != nil && !errors.Is(err, errExcused) {
		return err
	}
	return s.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: s.own[0].Route, OwnerID: "other", TTL: 1, Wait: bounds.LeaseWaitSecsMax}, nil)
}

// stopReading asks for many pages and reads none.
func stopReading(s *session) (err error) {
	for i := 0; i < 2*bounds.SessionAnswerFramesMax && err == nil; i++ {
		err = s.send(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: s.area() + "*"})
	}
	time.Sleep(time.Second)
	return err
}
