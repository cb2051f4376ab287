package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestMessages(t *testing.T) {
	t.Parallel()
	largest := strings.Repeat("x", bounds.QueueBodyMax-len("queue://r/a/k"))
	newSite(t).steps(
		step{line: "queue receive queue://r/a/k", code: exitFailure, message: "no message"},
		step{line: "queue send queue://r/a/k --lines", input: "a\r\n\nb\rc\n" + numbers(1, 300) + "last\r"},
		step{line: "queue receive queue://r/a/k", out: "a\n"},
		step{line: "queue receive queue://r/** --count 2", out: "\nb\rc\n"},
		step{line: "queue receive queue://r/a/k --count 0", out: numbers(1, 300) + "last\r\n"},
		step{line: "queue send queue://r/a/k --lines"},
		step{line: "queue send queue://r/a/k -", input: everyByte},
		step{line: "queue receive queue://r/a/k --raw --count 9", out: everyByte},
		step{line: "queue send queue://r/a/k - --lines --hex", input: "0d0a\nxx\n00\n", code: exitUsage, message: "line 2: body: encoding/hex"},
		step{line: "queue send queue://r/a/k --lines", input: largest + "\n" + largest + "x\n" + strings.Repeat("x", bodyMax+1) + "\nnever\n", code: exitUsage, message: "with --attach (2 lines stored)"},
		step{line: "queue receive queue://r/a/k --count 0", out: "\r\n\n" + largest + "\n" + largest + "x\n"},
		step{line: "queue send queue://r/a/k body --lines", code: exitUsage, message: "takes no body"},
		step{line: "queue send queue://r/a/k soon --delay 1s"},
		step{line: "queue receive queue://r/a/k --wait 1h --count 2", out: "soon\n"},
		step{line: "queue work queue://r/a/k -- /none", code: exitNotFound, message: "/none"},
		step{line: "queue work queue://r/a/k --concurrency 0 -- true", code: exitUsage, message: "--concurrency"},
	)
}

// A line whose outcome is unknown is sent again and stored once, and one that does not fit waits for room.
func TestLinesAreSentAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "queue_depth_max=2")
	s.proxy.set(trap{typ: wire.TypeQueueEnqueueBatch, delivered: true})
	sender := s.start("queue send queue://r/a/k --lines --json")
	sender.write("1\n")
	sender.line("{") // its id
	if !s.proxy.sprung() {
		t.Fatal("no reply was lost")
	}
	sender.write(numbers(2, 3))
	sender.messages.line("fitz: line 3: trying again")
	s.steps(step{line: "queue send queue://r/a/k x", code: exitUnavailable, message: "queue.full"}, step{line: "queue receive queue://r/a/k", out: "1\n"})
	sender.write("4\n")
	sender.messages.line("fitz: line 4: trying again")
	sender.signal(os.Interrupt)
	sender.messages.line("fitz: interrupted (3 lines stored")
	sender.end(exitSignal + 2)
	s.steps(step{line: "queue receive queue://r/a/k --count 0", out: "2\n3\n"})
}

// A message that cannot be printed, or whose command has nowhere to print, stays in its queue.
func TestMessageAndClosedPipe(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, line := range []string{"queue receive queue://r/a/k", "queue work queue://r/a/k -- cat"} {
		s.ok("queue send queue://r/a/k kept", "")
		if code := run(t.Context(), cli.Stdio{Args: s.args(line), Stdout: brokenPipe{}, Stderr: t.Output()}); code != exitOK {
			t.Errorf("%s: exit code %d", line, code)
		}
		s.steps(step{line: "queue receive queue://r/a/k --wait 1m", out: "kept\n"})
	}
}

func TestWork(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var sent struct{ ID string }
	if err := json.Unmarshal([]byte(s.ok("queue send queue://r/a/k - --json", everyByte)), &sent); err != nil {
		t.Fatal(err)
	}
	body := filepath.Join(t.TempDir(), "body") // the first attempt makes it, and fails
	script := fmt.Sprintf(`printf "$FITZ_ROUTE $FITZ_MESSAGE_ID $FITZ_ATTEMPT"; [ -e %[1]s ] || { cat > %[1]s; exit 3; }`, body)
	worker := s.start("queue work queue://r/** --json -- sh -c " + strings.ReplaceAll(script, " ", "~"))
	worker.next("queue://r/a/k "+sent.ID+" 1", "queue://r/a/k "+sent.ID+" 2")
	worker.messages.line(`{"attempt":1,"id":"` + sent.ID + `","ok":false,"result":"exit status 3","route":"queue://r/a/k"}`)
	worker.messages.line(`{"attempt":2,"id":"` + sent.ID + `","ok":true`)
	worker.signal(os.Interrupt)
	worker.end(exitOK)
	if got, err := os.ReadFile(body); string(got) != everyByte {
		t.Errorf("the command got %q, %v", got, err)
	}
	s.steps(step{line: "queue purge queue://r/a/k @ --json", out: `{"count":0,"family":1,"removed":false}` + "\n"})
}

// The first interrupt lets commands finish and starts no more; the second kills them, and their messages stay.
func TestInterruptedWork(t *testing.T) {
	needsUnix(t, "sh")
	t.Parallel()
	s, gates := newSite(t), t.TempDir()
	for _, gate := range []string{"1", "2"} {
		if err := mkfifo(filepath.Join(gates, gate)); err != nil {
			t.Fatal(err)
		}
	}
	s.ok("queue send queue://r/a/k --lines", numbers(1, 3))
	worker := s.start("queue work queue://r/a/k --concurrency 2 --json -- sh -c echo~$$;~exec~cat~" + gates + "/$(cat)")
	pids := []string{worker.line(""), worker.line("")}
	worker.signal(os.Interrupt)
	worker.messages.line(`{"finishing"`)
	if err := os.WriteFile(filepath.Join(gates, "1"), []byte("finished"), 0); err != nil {
		t.Fatal(err)
	}
	worker.next("finished")
	poll(t, "the completion", func() bool { return strings.Contains(s.ok("queue purge queue://r/a/k @", ""), " 2 messages") })
	worker.signal(os.Interrupt)
	worker.end(exitSignal + 2)
	for _, text := range pids {
		if pid, err := strconv.Atoi(text); err != nil || kill(pid, 0) == nil {
			t.Errorf("command %s still runs", text)
		}
	}
	rest := s.ok("queue receive queue://r/a/k --wait 1m", "") + s.ok("queue receive queue://r/a/k --wait 1m", "")
	if rest != "2\n3\n" && rest != "3\n2\n" {
		t.Errorf("left %q", rest)
	}
}

func TestWatchOfQueues(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	watch := s.start("queue watch queue://r/** --count 1")
	watch.messages.line("fitz: subscribed")
	s.steps(step{line: "queue send queue://r/a/k x --delay 1h"}, step{line: "queue send queue://r/a/k x --delay 1h"}, step{line: "queue send queue://r/a/k x"})
	watch.next("queue://r/a/k 1 ready, 2 delayed, 0 reserved")
	watch.end(exitOK)
}

// bury makes dead letters of lines, at a broker that allows one attempt, and returns their ids.
func (s *site) bury(route, lines string) (ids []string) {
	s.ok("queue send "+route+" --lines", lines)
	client, err := fitz.Connect(s.t.Context(), s.proxy.url())
	if err != nil {
		s.t.Fatal(err)
	}
	messages, err := client.Queue().Receive(s.t.Context(), route, &fitz.ReceiveOptions{Count: bounds.QueueBatchMax})
	if _ = client.Close(); err != nil {
		s.t.Fatal(err)
	}
	for _, m := range messages {
		ids = append(ids, fmt.Sprint(m.ID))
	}
	poll(s.t, "dead letters", func() bool { return s.ok("queue dead show "+route+" @", "") == lines })
	return ids
}

func TestDeadLetters(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "queue_attempts_max=1")
	id := s.bury("queue://r/a/k", "a\nb\xff\nc\nd\ne\n")
	if rows := strings.Split(s.ok("queue dead ls queue://** @", ""), "\n"); len(rows) != 7 || strings.Join(strings.Fields(rows[2])[:3], " ") != "queue://r/a/k "+id[1]+" 1" {
		t.Errorf("%q", rows)
	}
	s.steps(
		step{line: "queue ls @", out: "ROUTE          READY  DELAYED  RESERVED  DEAD  OLDEST\nqueue://r/a/k  0      0        0         5     0s\n"},
		step{line: "queue ls @ --family 2 --json"},
		step{line: "queue ls @ --family 0", code: exitUsage, message: "family"},
		step{line: "queue dead show queue://r/a/k @ --hex " + id[1] + " " + id[1], out: "62ff\n"},
		step{line: "queue dead show queue://r/a/k @ 0 " + id[0], code: exitFailure, out: "a\n", message: "1 of the 2"},
		step{line: "queue dead retry queue://r/a/k @ " + id[0], out: "returned 1 dead letter to queue://r/a/k\n"},
		step{line: "queue receive queue://r/a/k --count 0", out: "a\n"},
		step{line: "queue dead drop queue://r/a/k @", out: "would remove 4 dead letters of queue://r/a/k in tenant 1; add --yes to confirm\n"},
		step{line: "queue dead drop queue://r/a/k @ " + id[0] + " " + id[1], code: exitFailure, out: "removed 1 dead letter of queue://r/a/k in tenant 1\n", message: "1 of the 2"},
		step{line: "queue send queue://r/a/k x"},
		step{line: "queue send queue://r/a/k y --delay 1h"},
		step{line: "queue purge queue://r/a/k @", out: "would remove 5 messages of queue://r/a/k in tenant 1; add --yes to confirm\n"},
		step{line: "queue dead drop queue://r/a/k @ --yes", out: "removed 3 dead letters of queue://r/a/k in tenant 1\n"},
		step{line: "queue purge queue://r/a/k --yes", code: exitUsage, message: "give --admin"},
		step{line: "queue purge queue://r/a/k @ --yes", out: "removed 2 messages of queue://r/a/k in tenant 1\n"},
	)
	s.bury("queue://r/a/k", "f\ng\n")
	s.steps(step{line: "queue dead retry queue://r/a/k @ --json", out: `{"count":2}` + "\n"}, step{line: "queue receive queue://r/a/k --count 0", out: "f\ng\n"})
}

func TestReceiveIntoAClosedPipeFreesTheGroup(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(step{line: "queue send queue://r/a/k first --group g"}, step{line: "queue send queue://r/a/k second --group g"})
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	_ = r.Close()
	cmd := exec.Command(os.Args[0], "queue", "receive", "queue://r/a/k", "--url", s.proxy.url())
	cmd.Env, cmd.Stdout = fitzEnv(""), w
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	s.steps(step{line: "queue receive queue://r/a/k --count 2 --wait 20s", out: "first\nsecond\n"})
}
