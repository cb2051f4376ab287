package main

import (
	"encoding/json"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/job"
)

const leased = "lease://r/a/k"

// command is the command line of a command that fitz runs.
func command(url string, flags ...string) []string {
	args := append([]string{"lease", "acquire", leased, "--url", url}, flags...)
	return append(args, "--", os.Args[0], "--flag-of-the-command")
}

// The command runs while the lease is held, finds it in its environment, and its exit status is that of fitz.
func TestAcquireRunsACommand(t *testing.T) {
	eachTransport(t, func(t *testing.T, url string) {
		c := other(t, url)
		before := take(t, c, "lease://r/a/other", "other")
		p := runFitz(t, "env", command(url, "--ttl", "30s", "--owner", "me")...)
		p.line("FITZ_ROUTE " + leased)
		p.line(fmt.Sprint("FITZ_FENCING_TOKEN ", before.FencingToken()+1))
		p.line("FITZ_OWNER_ID me")
		p.line("FITZ_BROKER_LIFETIME " + before.BrokerLifetime())
		p.expectExit(0)

		p = runFitz(t, "wait", command(url, "--ttl", "30s", "--owner", "me")...)
		p.line("ready")
		if got := query(t, c, leased); !got.Held || got.OwnerID != "me" {
			t.Fatalf("%+v", got)
		}
		p.signal(syscall.SIGTERM)
		p.expectExit(terminatedCode)
		if got := query(t, c, leased); got.Held { // released, not only dropped
			t.Fatalf("%+v", got)
		}
	})
}

func TestExitStatusOfTheCommand(t *testing.T) {
	url := tcpURL(startBroker(t))
	for _, code := range []int{0, 1, 2, 75, 255} {
		runFitz(t, fmt.Sprint("exit:", code), command(url, "--ttl", "30s")...).expectExit(code)
	}
	args := []string{"lease", "acquire", leased, "--url", url, "--ttl", "30s", "--"}
	runFitz(t, "", append(args, "no-such-command-anywhere")...).expectExit(exitNotFound)
	runFitz(t, "", append(args, notRunnable(t))...).expectExit(exitNotRunnable)
}

// Without --wait a lease that another holds is a failure; with it fitz waits for its turn.
func TestAcquireContended(t *testing.T) {
	eachTransport(t, func(t *testing.T, url string) {
		c := other(t, url)
		taken := take(t, c, leased, "evil\x1b[2J")
		p := runFitz(t, "exit:0", command(url)...)
		p.expectExit(exitFailure)
		if got := p.errors(); !strings.Contains(got, `lease.held (5001)`) || !strings.Contains(got, `evil\u001b[2J`) || strings.Count(got, "\n") != 1 {
			t.Fatalf("stderr %q", got)
		}
		p = runFitz(t, "env", command(url, "--ttl", "30s", "--wait", "90s")...)
		awaitWaiters(t, c, 1)
		give(t, taken)
		p.line("FITZ_FENCING_TOKEN")
		p.expectExit(0)
		if got := p.errors(); got != "fitz: waiting for "+leased+"\n" {
			t.Fatalf("stderr %q", got)
		}
	})
}

// A refusal that no waiting mends is not waited out: here the line is full.
func TestRefusedWhileWaiting(t *testing.T) {
	url := tcpURL(startBroker(t, "--limit", "lease_waiters_per_key_max=1"))
	c := other(t, url)
	take(t, c, leased, "x")
	first := runFitz(t, "exit:0", command(url, "--ttl", "30s", "--wait", "90s")...)
	awaitWaiters(t, c, 1)
	second := runFitz(t, "exit:0", command(url, "--ttl", "30s", "--wait", "90s")...)
	second.expectExit(exitUnavailable)
	if got := second.errors(); !strings.Contains(got, "lease.queue_full") {
		t.Errorf("stderr %q", got)
	}
	first.signal(syscall.SIGTERM)
	first.expectExit(128 + int(syscall.SIGTERM))
}

// awaitWaiters asks until so many requests wait for the lease.
func awaitWaiters(t *testing.T, c *fitz.LeaseClient, n uint32) {
	t.Helper()
	for deadline := time.Now().Add(soon); query(t, c, leased).PendingWaiters != n; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("never %d waiters", n)
		}
	}
}

// An interrupted wait is cancelled: nobody waits any more, and nobody is granted anything.
func TestInterruptedWait(t *testing.T) {
	url := tcpURL(startBroker(t))
	c := other(t, url)
	taken := take(t, c, leased, "x")
	const wait = 30 * time.Second
	began := time.Now()
	p := runFitz(t, "exit:0", command(url, "--ttl", "30s", "--wait", wait.String())...)
	awaitWaiters(t, c, 1)
	p.signal(syscall.SIGINT)
	p.expectExit(128 + int(syscall.SIGINT))
	awaitWaiters(t, c, 0) // the broker may learn of the exit after this test does
	if time.Since(began) >= wait {
		t.Fatal("the wait expired instead of being cancelled")
	}
	give(t, taken)
	if got := query(t, c, leased); got.Held {
		t.Fatalf("%+v", got)
	}
}

// L-95, L-96: when renewals get no answer, the group gets SIGTERM before the local deadline and SIGKILL at it; nothing of it is left
// when another owner could hold the lease.
func TestLostAtTheDeadline(t *testing.T) {
	t.Parallel() // it mostly waits
	// The margin grows with the ttl, and it is all that a busy machine has to end the processes and to tell this test. The lead is the time in
	// which they can say that they got the first signal.
	const ttl, lead = 12 * time.Second, 3 * time.Second
	b := startBroker(t)
	p := startProxy(t, b.Addresses()["tcp"])
	f := runFitz(t, "stubborn", command(p.url(), "--ttl", ttl.String(), "--kill-after", lead.String())...)
	f.line("listening")
	f.line("listening") // the child of the command, too
	p.freeze()
	froze := time.Now() // the last renewal was sent before
	f.terminated()
	f.terminated()
	f.expectExit(exitLost) // the output ended, so every process of the group is gone
	if took := time.Since(froze); took >= ttl {
		t.Errorf("gone %v after the last renewal", took)
	}
	if got := f.errors(); !strings.Contains(got, "fitz: lost "+leased+": expired\n") {
		t.Errorf("stderr %q", got)
	}
}

// W-35: when the connection ends, the broker frees the lease at once, so the command must not go on until the deadline.
func TestLostWithTheConnection(t *testing.T) {
	t.Parallel() // it mostly waits: for as long as the command has to say that it got the first signal
	b := startBroker(t)
	p := startProxy(t, b.Addresses()["tcp"])
	f := runFitz(t, "stubborn", command(p.url(), "--ttl", "1h", "--kill-after", "5s")...)
	f.line("listening")
	f.line("listening")
	p.cut()
	f.terminated()
	f.expectExit(exitLost)
	if got := f.errors(); !strings.Contains(got, "lost "+leased+": disconnected") {
		t.Errorf("stderr %q", got)
	}
}

// The lease is kept beyond its ttl by renewals.
func TestRenewals(t *testing.T) {
	t.Parallel() // it mostly waits
	url := tcpURL(startBroker(t))
	c := other(t, url)
	f := runFitz(t, "wait", command(url, "--ttl", "6s")...)
	f.line("ready")
	for renewals := uint32(0); renewals < 4; time.Sleep(10 * time.Millisecond) {
		held := false
		for entry, err := range c.List(leased, nil).All(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			held, renewals = true, entry.Renewals
		}
		if !held {
			t.Fatalf("lost after %d renewals", renewals)
		}
	}
	f.signal(syscall.SIGTERM)
	f.expectExit(terminatedCode)
}

// W-67, W-37: a broker that ends says so first; the lease is lost with the session.
func TestBrokerGoesAway(t *testing.T) {
	b := startBroker(t, "--limit", "drain_grace_ms=200")
	f := runFitz(t, "wait", command(tcpURL(b), "--ttl", "30s")...)
	f.line("ready")
	b.Shutdown(t.Context())
	f.expectExit(exitLost)
	if got := f.errors(); !strings.Contains(got, "fitz: the broker is going away: ") || !strings.Contains(got, ": broker_restarted\n") {
		t.Errorf("stderr %q", got)
	}
}

// L-109: a broker that stops keeps the lease while the command ends, so that its successor cannot grant it meanwhile.
func TestStoppingBrokerWaitsForTheCommand(t *testing.T) {
	b := startBroker(t)
	f := runFitz(t, "stubborn", command(tcpURL(b), "--ttl", "1h", "--kill-after", "1m")...)
	f.line("listening")
	f.line("listening")
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		b.Shutdown(t.Context())
	}()
	f.terminated()
	if held := b.Status().Leases.Held; held != 1 {
		t.Errorf("%d leases are held while the command still runs", held)
	}
	f.signal(syscall.SIGKILL)
	<-stopped
}

// Every signal reaches the command.
func TestSignalsArePassedOn(t *testing.T) {
	needsUnix(t, "Ctrl-Break for a process group")
	url := tcpURL(startBroker(t))
	f := runFitz(t, "signals", command(url, "--ttl", "30s")...)
	f.line("listening")
	for _, s := range job.Forwarded {
		f.signal(s)
		f.line(fmt.Sprint("got ", job.SignalNumber(s)))
	}
}

// kill -9 of fitz takes the command with it on Linux and Windows, and frees the lease everywhere.
func TestFitzIsKilled(t *testing.T) {
	url := tcpURL(startBroker(t))
	c := other(t, url)
	f := runFitz(t, "wait", command(url, "--ttl", "1h")...)
	var pid int
	_, _ = fmt.Sscanf(f.line("ready"), "ready %d", &pid)
	f.signal(syscall.SIGKILL)
	if runtime.GOOS == "linux" || runtime.GOOS == "windows" {
		f.wait() // the output ends only when the command, which has it open, is gone
	} else {
		_ = kill(pid, syscall.SIGKILL)
		f.wait()
	}
	take(t, c, leased, "next") // long before the ttl
}

// Without a command the lease is held until interrupted, and released then.
func TestHoldUntilInterrupted(t *testing.T) {
	eachTransport(t, func(t *testing.T, url string) {
		c := other(t, url)
		before := take(t, c, "lease://r/a/other", "other").FencingToken()
		f := runFitz(t, "", "lease", "acquire", leased, "--url", url, "--ttl", "30s", "--owner", "me")
		f.line(fmt.Sprint("acquired ", leased, " as me, fencing token ", before+1))
		if got := query(t, c, leased); !got.Held {
			t.Fatalf("%+v", got)
		}
		f.signal(syscall.SIGINT)
		f.expectExit(0)
		if got := query(t, c, leased); got.Held {
			t.Fatalf("%+v", got)
		}
	})
}

func TestHoldLost(t *testing.T) {
	b := startBroker(t)
	p := startProxy(t, b.Addresses()["tcp"])
	f := runFitz(t, "", "lease", "acquire", leased, "--url", p.url(), "--ttl", "1h")
	f.line("acquired")
	p.cut()
	f.expectExit(exitLost)
}

func TestAcquireJSON(t *testing.T) {
	url := tcpURL(startBroker(t))
	owner := "line\u2028<b>"
	f := runFitz(t, "", "--json", "lease", "acquire", leased, "--url", url, "--ttl", "30s", "--owner", owner)
	for _, want := range []string{"acquired", "released"} {
		var got event
		if err := json.Unmarshal([]byte(f.line("{")), &got); err != nil || got.Event != want || got.OwnerID != owner || got.Route != leased {
			t.Fatalf("%+v, %v", got, err)
		}
		if want == "acquired" {
			f.signal(syscall.SIGINT)
		}
	}
	f.expectExit(0)
}

func TestNobodyListens(t *testing.T) {
	p := startProxy(t, "127.0.0.1:1")
	_ = p.listener.Close()
	runFitz(t, "exit:0", command(p.url(), "--ttl", "30s")...).expectExit(exitUnavailable)
}

// L-102 and everything else that is wrong is found before a connection is opened.
func TestUsageIsCheckedFirst(t *testing.T) {
	p := startProxy(t, "127.0.0.1:1")
	for _, args := range [][]string{
		{"lease", "acquire"},
		{"lease", "acquire", leased, "--ttl", "1500ms"},
		{"lease", "acquire", leased, "--ttl", "0s"},
		{"lease", "acquire", leased, "--ttl", "9000h"},
		{"lease", "acquire", leased, "--ttl", "30s", "--wait", "100ms"},
		{"lease", "acquire", leased, "--ttl", "30s", "--wait", "-1s"},
		{"lease", "acquire", leased, "--ttl", "1s", "--kill-after", "2s"},
		{"lease", "acquire", leased, "--ttl", "30s", "--owner", strings.Repeat("x", 513)},
		{"lease", "acquire", "lease://r/a/*", "--ttl", "30s"},
		{"lease", "query", "lease://r/a"},
		{"lease", "ls", "lease://r//x"},
		{"lease", "watch", "queue://r/a/k"},
		{"lease", "ls", "lease://**", "--url", "http://localhost"},
		{"lease", "watch", "lease://**", "--url", "fitz://localhost:0"},
		{"decode", "zz"}, {"decode", "abc"}, {"decode"}, {"nonsense"}, {"lease", "watch"}, {},
	} {
		if !slices.Contains(args, "--url") && len(args) > 0 && args[0] == "lease" {
			args = append(args, "--url", p.url())
		}
		f := runFitz(t, "exit:0", args...)
		f.expectExit(exitUsage)
		if got := f.errors(); strings.Count(got, "\n") != 1 {
			t.Errorf("%v: stderr %q", args, got)
		}
	}
	f := runFitz(t, "exit:0", "lease", "ls", "lease://r/a/x*", "--url", p.url())
	f.expectExit(exitUsage)
	if got := f.errors(); !strings.HasPrefix(got, "fitz: selector: partial_wildcard: ") {
		t.Errorf("stderr %q", got)
	}
	if n := p.connections(); n != 0 {
		t.Errorf("%d connections", n)
	}
}
