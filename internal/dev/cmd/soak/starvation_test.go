//go:build unix

package main

import (
	"net"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestCPUTimesAreSummedOverTheThreadsOfOneProcess(t *testing.T) {
	proc := fstest.MapFS{
		"7/task/7/schedstat": {Data: []byte("100 20 3\n")},
		"7/task/8/schedstat": {Data: []byte("400 50 6\n")},
		"9/task/9/schedstat": {Data: []byte("1 1 1\n")},
	}
	if got := readCPUTimes(proc, 7); got != (cpuTimes{ran: 500, waited: 70}) {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyAProcessThatMostlyWaitsIsStarved(t *testing.T) {
	const ms = time.Millisecond
	before := cpuTimes{ran: time.Minute, waited: time.Hour}
	for added, want := range map[cpuTimes]bool{
		{ran: 0, waited: 0}:                 false, // stopped, or blocked on the disk
		{ran: 10 * ms, waited: 50 * ms}:     false, // nearly idle
		{ran: 1000 * ms, waited: 1000 * ms}: false, // shares the cores with the soak
		{ran: 200 * ms, waited: 800 * ms}:   true,
	} {
		after := cpuTimes{before.ran + added.ran, before.waited + added.waited}
		if got := after.starvedSince(before, time.Second); got != want {
			t.Errorf("%v: got %v", added, got)
		}
	}
}

// countedRequest counts how often it is sent.
type countedRequest struct{ sent int }

func (r *countedRequest) AppendValue(b []byte) ([]byte, error) {
	r.sent++
	return b, nil
}

func TestCommandThatStarvationDroppedIsSentAgain(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	socket, err := net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	synctest.Test(t, func(t *testing.T) {
		s := &session{lifetime: &lifetime{soak: &soak{}}}
		s.socket, s.replies, s.mute = socket, make(chan codec.Record, 2), true
		time.AfterFunc(bounds.CommandDeadlineControlMs*time.Millisecond, func() {
			s.starved.mark()
			s.replies <- codec.Record{Type: uint16(wire.TypeLeaseRenew), Value: wire.AppendCoded(nil, wire.CodeLeaseQueueFull, "busy")}
			s.replies <- codec.Record{Type: uint16(wire.TypeLeaseRenew), Value: []byte{0}}
		})
		var request countedRequest
		if err := s.call(wire.TypeLeaseRenew, &request, nil); err != nil || request.sent != 2 {
			t.Errorf("sent %d times, error %v", request.sent, err)
		}
	})
}
