//go:build unix

package main

import (
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestCheckHandles(t *testing.T) {
	const s = time.Second
	cut := gap{worker: 2, at: 5 * s}
	held := func(worker int, lifetime string, fence uint64, from, until time.Duration) handle {
		return handle{Route: "lease://fleet/0/1", Lifetime: lifetime, Fence: fence, From: from, Until: until, worker: worker}
	}
	for _, test := range []struct {
		name    string
		want    string // part of the error; empty: there is none
		handles []handle
	}{
		{"one after the other", "", []handle{held(3, "a", 2, 3*s, 4*s), held(2, "a", 1, 1*s, 2*s), held(2, "b", 3, 6*s, 7*s)}},
		{"two live handles", "two live handles for 1s", []handle{held(3, "a", 1, 1*s, 3*s), held(4, "a", 2, 2*s, 4*s)}},
		{"one that outlives the next", "two live handles for 1s",
			[]handle{held(3, "a", 1, 1*s, 9*s), held(4, "a", 2, 2*s, 3*s), held(3, "a", 3, 4*s, 5*s)}},
		{"the same fencing token", "fencing token 1 after 1", []handle{held(3, "a", 1, 1*s, 2*s), held(4, "a", 1, 3*s, 4*s)}},
		{"a smaller fencing token", "fencing token 1 after 2",
			[]handle{held(3, "a", 2, 1*s, 2*s), held(4, "b", 1, 3*s, 4*s), held(3, "a", 1, 5*s, 6*s)}},
		{"a restart, and nobody is cut off", "two live handles for 1s", []handle{held(3, "a", 1, 1*s, 7*s), held(4, "b", 1, 6*s, 8*s)}},
		{"a restart, and the holder is cut off", "two live handles for 8s", []handle{held(2, "a", 1, 1*s, 14*s), held(3, "b", 2, 6*s, 15*s)}},
		{"a smaller fencing token after a restart", "fencing token 1 after 2", []handle{held(3, "a", 2, 1*s, 2*s), held(4, "b", 1, 3*s, 4*s)}},
		{"beyond the local deadline", "held 1s beyond the local deadline", []handle{held(2, "a", 1, 1*s, 15*s)}},
		{"cut off, and no restart", "two live handles for 1s", []handle{held(2, "a", 1, 1*s, 14*s), held(3, "a", 2, 13*s, 15*s)}},
		{"a later lease of who was cut off", "two live handles for 1s", []handle{held(2, "a", 1, 6*s, 8*s), held(3, "b", 1, 7*s, 15*s)}},
		{"which has no such deadline", "", []handle{held(2, "a", 1, 6*s, 99*s)}},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := checkHandles(test.handles, cut)
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v, want %q", err, test.want)
			}
		})
	}
}

// Every language has a worker, and rivals are written in different ones.
func TestLanguage(t *testing.T) {
	for n := 1; n <= 5; n++ {
		written := make([]*languages.Language, n)
		for i := range written {
			written[i] = new(languages.Language)
		}
		seen := map[*languages.Language]bool{}
		for number := range workers {
			seen[language(written, number)] = true
			if n > 1 && language(written, number) == language(written, number^1) {
				t.Errorf("%d languages: worker %d and its rival have the same one", n, number)
			}
		}
		if len(seen) != n {
			t.Errorf("%d of %d languages have a worker", len(seen), n)
		}
	}
}

func TestProxy(t *testing.T) {
	broker, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p, err := newProxy(broker.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	end := sync.OnceFunc(p.end)
	defer end()
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", p.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	// connect returns both ends of a connection that has carried a byte.
	connect := func() (client, server net.Conn) {
		client = dial()
		if server, err = broker.Accept(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Close() })
		if _, err := client.Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadFull(server, make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		return client, server
	}
	// ends expects that a connection ends in order, with nothing to read.
	ends := func(what string, client net.Conn) {
		t.Helper()
		if n, err := client.Read(make([]byte, 1)); n != 0 || err != io.EOF {
			t.Errorf("%s: %d bytes, %v", what, n, err)
		}
	}

	lost, lostServer := connect()
	p.blackHole()
	client, server := connect()
	_ = server.Close()
	ends("closed by the broker", client)
	_ = broker.Close()
	ends("no broker", dial())

	// More than all buffers take: it is read although the client does not read.
	if _, err := lostServer.Write(make([]byte, 32<<20)); err != nil {
		t.Error(err)
	}
	end()
	ends("black hole", lost)
}
