//go:build unix

package main

import (
	"fmt"
	"testing"

	"golang.org/x/sys/unix"
)

// A fitz that is stopped ends nothing, so that the command goes on without a lease: only the fencing token tells the resource. As soon as
// fitz is continued, the group gets SIGKILL; nothing else comes before.
func TestStoppedBeyondTheTTL(t *testing.T) {
	t.Parallel() // it mostly waits
	url := tcpURL(startBroker(t))
	c := other(t, url)
	before := take(t, c, "lease://r/a/other", "other").FencingToken()
	f := runFitz(t, "signals", command(url, "--ttl", "2s")...)
	var pid int
	_, _ = fmt.Sscanf(f.line("ready"), "ready %d", &pid)
	f.line("listening")
	f.signal(unix.SIGSTOP)
	if token := take(t, c, leased, "next").FencingToken(); token != before+2 { // as soon as the ttl is over
		t.Errorf("fencing token %d", token)
	}
	if err := unix.Kill(pid, unix.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	f.line(fmt.Sprint("got ", int(unix.SIGUSR1)))
	f.signal(unix.SIGCONT)
	if rest := f.rest(); len(rest) > 0 {
		t.Errorf("the command wrote %q after fitz was continued", rest)
	}
	f.expectExit(exitLost)
	if got := f.errors(); got != "fitz: lost "+leased+": expired\n" {
		t.Errorf("stderr %q", got)
	}
	if got := query(t, c, leased); got.OwnerID != "next" {
		t.Errorf("%+v", got)
	}
}
