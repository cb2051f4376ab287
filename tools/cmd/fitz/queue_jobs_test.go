package main

import (
	"encoding/json"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

type peeked struct {
	ID, State, Body string
	Attempts        int
	Headers         map[string]string
	LastError       string `json:"last_error"`
}

func (s *site) peek(flags string) (messages []peeked) {
	s.t.Helper()
	for line := range strings.Lines(s.ok(strings.TrimSpace("queue peek queue://r/a/k --json "+flags), "")) {
		var m peeked
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			s.t.Fatal(err)
		}
		messages = append(messages, m)
	}
	return messages
}

// deadLetters waits until the queue has so many dead letters.
func (s *site) deadLetters(count int) (messages []peeked) {
	s.t.Helper()
	poll(s.t, "dead letters", func() bool {
		messages = s.peek("--state dead")
		return len(messages) == count
	})
	return messages
}

func TestSendKeepsKeysApartThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	const send = "queue send queue://r/a/k x --json --key "
	newSite(t).steps(
		step{line: send + "caf\xe9", out: `{"id":"1","route":"queue://r/a/k"}` + "\n"},
		step{line: send + "caf\xe8", out: `{"id":"2","route":"queue://r/a/k"}` + "\n"},
		step{line: send + "caf\xe9", out: `{"duplicate":true,"id":"1","route":"queue://r/a/k"}` + "\n", message: "already used"},
	)
}

func TestOptionsOfSend(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const send = "queue send queue://r/a/k "
	first := s.ok(send+"a --json --key k --header trace=1,2=3 --header empty=", "")
	s.steps(
		step{line: send + "again --json --key k", out: `{"duplicate":true,` + first[1:], message: `duplicate: the key "k" was already used`},
		step{line: send + "--lines --key k", input: "b\nc\n"},
		step{line: send + "--lines --key k", input: "b\nc\nd\n", message: `duplicate: the key "k/2"`},
		step{line: send + "x --key=", code: exitUsage, message: "--key must not be empty"},
		step{line: send + "x --key " + strings.Repeat("k", bounds.QueueKeyBytesMax+1), code: exitUsage, message: "queue_key_bytes_max"},
		step{line: send + "x --header trace", code: exitUsage, message: "NAME=VALUE"},
		step{line: send + "x --header a=1 --header a=2", code: exitUsage, message: "twice"},
		step{line: send + "x --header a=\xff", code: exitUsage, message: "UTF-8"},
		step{line: send + "x --expires 1m --delay 1m", code: exitUsage, message: "longer than --delay"},
	)
	if got := s.peek("--count 1"); len(got) != 1 || !maps.Equal(got[0].Headers, map[string]string{"trace": "1,2=3", "empty": ""}) {
		t.Errorf("%+v", got)
	}
	s.steps(step{line: "queue receive queue://r/a/k --count 0", out: "a\nb\nc\nd\n"}, step{line: send + "late --expires 1s"})
	if got := s.deadLetters(1)[0]; got.Body != "late" || got.LastError != "expired" {
		t.Errorf("%+v", got)
	}
}

func TestKeyLifetimeOfSend(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "queue_long_keys_max=1")
	const send = "queue send queue://r/a/k x "
	s.steps(
		step{line: send + "--key-lifetime 3d", code: exitUsage, message: "--key-lifetime needs --key"},
		step{line: send + "--key a --key-lifetime 31d", code: exitUsage, message: "--key-lifetime"},
		step{line: send + "--key a --key-lifetime 3d"},
		step{line: send + "--key b --key-lifetime 3d", code: exitUnavailable, message: "queue_long_keys_max"},
		step{line: send + "--key b --key-lifetime 3d --attach -", input: "y", code: exitUnavailable, message: "queue_long_keys_max"},
		step{line: send + "--key b"},
	)
}

func TestBatchWithALostReplyIsStoredOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.proxy.set(trap{typ: wire.TypeQueueEnqueueBatch, delivered: true})
	lines := numbers(1, 3000)
	code, _, messages := s.run("queue send queue://r/a/k --lines --header a="+strings.Repeat("h", 100), lines)
	if code != exitOK || !s.proxy.sprung() {
		t.Fatalf("exit code %d: %s", code, messages)
	}
	s.steps(step{line: "queue peek queue://r/a/k --raw", out: strings.ReplaceAll(lines, "\n", "")})
}

// The stored batch fills the storage, so its resend is rejected before the broker looks at its key. The route, which
// the error contains, resembles the name of a limit.
func TestBatchInDoubtKeepsItsKeyInFullStorage(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "storage_memory_bytes_max=4000")
	s.proxy.set(trap{typ: wire.TypeQueueEnqueueBatch, delivered: true})
	sender := s.start("queue send queue://r/a/queue_k --lines")
	sender.write(numbers(1, 100))
	sender.messages.line("fitz: line 1: trying again")
	s.steps(step{line: "queue receive queue://r/a/queue_k --count 100", out: numbers(1, 100)})
	sender.end(exitOK)
	s.steps(step{line: "queue peek queue://r/a/queue_k"})
}

func TestPeekAndCancel(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	largest := strings.Repeat("x", bounds.QueueBodyMax-len("queue://r/a/k"))
	s.steps(
		step{line: "queue peek queue://r/a/k"},
		step{line: "queue send queue://r/a/k now"},
		step{line: "queue send queue://r/a/k --lines --delay 1h", input: largest + "\n"},
	)
	m := s.peek("")
	s.steps(
		step{line: "queue peek queue://r/a/k", out: m[0].ID + " ready now\n" + m[1].ID + " delayed " + largest + "\n"},
		step{line: "queue peek queue://r/a/k --state running", code: exitUsage, message: "--state"},
		step{line: "queue cancel queue://r/a/k " + m[1].ID, message: "in tenant 1"},
		step{line: "queue cancel queue://r/a/k " + m[1].ID, code: exitFailure, message: "queue.message_not_found"},
		step{line: "queue peek queue://r/a/k --state delayed"},
		step{line: "queue receive queue://r/a/k --count 0", out: "now\n"},
	)
}

func TestReasonsOfFailedCommands(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: "queue send queue://r/a/k 65"},
		step{line: "queue send queue://r/a/k 3 --max-attempts 1"},
		step{line: "queue work queue://r/a/k --reject-on 0 -- true", code: exitUsage, message: "--reject-on"},
		step{line: "queue work queue://r/a/k --reject-on 3 --undecodable-on 3 -- true", code: exitUsage, message: "--undecodable-on"},
	)
	script := `seq 2000 >&2; echo the end >&2; exit $(cat)`
	worker := s.start("queue work queue://r/a/k --reject-on 64,65 --undecodable-on 3 -- sh -c " + strings.ReplaceAll(script, " ", "~"))
	worker.messages.line("the end")
	worker.messages.line("the end")
	for _, m := range s.deadLetters(2) {
		if !strings.HasPrefix(m.LastError, "exit status "+m.Body+": ") || !strings.HasSuffix(m.LastError, "2000\nthe end") {
			t.Errorf("%+v", m)
		}
	}
	if out := s.ok("queue dead ls queue://r/a/k @", ""); strings.Count(out, `2000\u000athe end`+"\n") != 2 {
		t.Errorf("the reasons are missing or not escaped: %q", out)
	}
	worker.signal(os.Interrupt)
	worker.end(exitOK)

	s.ok("queue send queue://r/a/k slow --max-attempts 1", "")
	worker = s.start("queue work queue://r/a/k --timeout 50ms -- sleep 1000")
	if m := s.deadLetters(3)[2]; m.LastError != "timed out after 50ms" {
		t.Errorf("%+v", m)
	}
	worker.signal(os.Interrupt)
	worker.end(exitOK)
}
