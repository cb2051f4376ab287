//go:build unix

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A fault is the last act of a session that holds its contested route. Then its socket is closed.
type fault func(*session) error

var faults = []fault{fallSilent, vanish, reset, breakOff, sendGarbage, abandon, stopReading}

// disturb hands out one fault after the other, and pauses the broker after the last.
func (s *soak) disturb(ctx context.Context) error {
	for i := 0; sleep(ctx, s.faultEvery) == nil; i = (i + 1) % (len(faults) + 1) {
		if i < len(faults) {
			for range cap(s.faults) - len(s.faults) {
				s.faults <- faults[i]
			}
		} else if err := s.broker.pause(); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func vanish(*session) error { return nil }

func reset(s *session) error { return s.socket.SetLinger(0) }

// fallSilent lets the contested lease expire, and waits until the broker ends the connection.
func fallSilent(s *session) error {
	if _, err := io.Copy(io.Discard, s.socket); errors.Is(err, os.ErrDeadlineExceeded) {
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
	_, err := s.socket.Write(part)
	return err
}

func sendGarbage(s *session) error {
	if err := s.write([]byte{0xff}); err != nil {
		return err
	}
	return fallSilent(s)
}

// abandon leaves a listing and a waiter behind.
func abandon(s *session) error {
	return errors.Join(
		s.call(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://**", Limit: 1}, new(wire.LeaseListReply)),
		s.call(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: s.own[0].Route, OwnerID: "other", TTL: 1, Wait: bounds.LeaseWaitSecsMax}, new(wire.LeaseAcquireReply)))
}

// stopReading asks for many pages and reads none.
func stopReading(s *session) (err error) {
	for i := 0; i < 2*bounds.SessionAnswerFramesMax && err == nil; i++ {
		err = s.send(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: s.area + "*"})
	}
	time.Sleep(time.Second)
	return err
}
