package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// sendChild lacks the name of a step of the first job in queue://r/a/k.
const sendChild = "queue send queue://r/a/child --parent queue://r/a/k#1/"

// flowOfNext runs body as the flow of the next job of queue://r/a/k, and returns the flow's error. Without one, the job
// keeps running until the test ends.
func (s *site) flowOfNext(body func(context.Context, *fitz.Flow) error) error {
	s.t.Helper()
	client, err := fitz.Connect(s.t.Context(), s.proxy.url())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = client.Close() })
	result := make(chan error, 1)
	consumer, err := client.Queue().Consume(s.t.Context(), "queue://r/a/k", func(ctx context.Context, m *fitz.QueueMessage) error {
		err := m.Flow(ctx, body)
		result <- err
		if err == nil {
			<-s.t.Context().Done()
		}
		return err
	}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if err = <-result; err != nil {
		_ = consumer.Close()
	}
	return err
}

// suspendNext makes the next job of queue://r/a/k wait for a step.
func (s *site) suspendNext(name string) {
	s.t.Helper()
	err := s.flowOfNext(func(ctx context.Context, flow *fitz.Flow) error {
		_, err := flow.Wait(ctx, name, 0)
		return err
	})
	if !errors.Is(err, fitz.ErrJobSuspended) {
		s.t.Fatal(err)
	}
}

// sleepNext makes the next job of queue://r/a/k sleep.
func (s *site) sleepNext(name string, duration time.Duration) error {
	s.t.Helper()
	return s.flowOfNext(func(ctx context.Context, flow *fitz.Flow) error { return flow.Sleep(ctx, name, duration) })
}

func TestBadFlowInputNamesItsCauseAndStoresNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	const send, form = "queue send queue://r/a/child x ", "--parent must be ROUTE#ID/STEP"
	for line, message := range map[string]string{
		send + "--parent=":                                     form,
		send + "--parent queue://r/a/k#1":                      form,
		send + "--parent queue://r/a/k#one/s":                  form,
		send + "--parent queue://r/a/k#99999999999999999999/s": form,
		send + "--parent queue://r/a/*#1/s":                    "--parent: ",
		send + "--allow-failure":                               "--allow-failure needs --parent",
		sendChild + " x":                                       "name must have 1 to 128 bytes",
		sendChild + "s x --unique u":                           "--parent cannot be used with",
		sendChild + "s x --key k":                              "--parent cannot be used with",
		onQueue("steps 1 --raw"):                               "--raw needs the name",
		onQueue("signal 1 \xff"):                               "not UTF-8",
		onQueue("signal 1 s --key k"):                          "--key needs --next",
		onQueue("signal 1 s --next --replace"):                 "can't be used together",
		onQueue("run-now --all --end-wait"):                    "--end-wait needs an ID",
		onQueue("signal 1  x"):                                 "name must have 1 to 128 bytes",
	} {
		s.steps(step{line: line, code: exitUsage, message: message})
	}
	tooMany, tooLong := strings.Repeat("x\n", bounds.QueueBatchMax+1), strings.Repeat("x", bounds.QueueResultBytesMax+1)
	s.steps(
		step{line: sendChild + "s --lines", input: tooMany, code: exitUsage, message: "at most 1024 lines"},
		step{line: sendChild + "s --lines --hex", input: "00\nzz\n", code: exitUsage, message: "line 2"},
		step{line: onQueue("signal 1 s - --replace @"), input: tooLong, code: exitUsage, message: "at most 16384"},
		step{line: send + "--parent queue://r/a/k#9/s", code: exitFailure, message: "queue.message_not_found"},
		step{line: onQueue("signal 9 s"), code: exitFailure, message: "queue.message_not_found"},
		step{line: onQueue("steps 9"), code: exitFailure, message: "queue.message_not_found"},
		step{line: onQueue("steps 1 s"), code: exitFailure, message: `job 1 has no step "s"`},
		step{line: onQueue("steps 1 --json")},
		step{line: "queue peek queue://r/a/child"},
	)
}

func TestSignalWakesAJobAndKeepsItsFirstValue(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	s.suspendNext("approval")
	s.prints(onQueue("steps 1 --json"), `"name":"approval"`, `"state":"open"`, `"awaited":true`)
	s.prints(onQueue("info --json"), `"suspended":1`)
	s.proxy.set(trap{typ: wire.TypeQueueSetStep, delivered: true})
	s.ok(onQueue("signal 1 approval yes"), "")
	s.steps(
		step{line: onQueue("signal 1 approval yes"), message: "--next sends another"},
		step{line: onQueue("signal 1 approval no"), code: exitFailure, message: `stored first: "yes"`},
		step{line: onQueue("steps 1 approval --raw"), out: "yes"},
		step{line: onQueue("signal 1 empty")},
		step{line: onQueue("steps 1 empty --raw")},
		step{line: onQueue("signal 1 \x1b[2J 1bff --hex")},
	)
	s.prints(onQueue("steps 1 --json"), `"state":"done"`, `"value":"yes"`, `"value":""`, `"value_base64":"G/8="`)
	if out := s.ok(onQueue("steps 1"), "") + s.ok(onQueue("get 1"), ""); strings.Contains(out, "\x1b") {
		t.Errorf("a control character is printed: %q", out)
	}
	err := s.flowOfNext(func(ctx context.Context, flow *fitz.Flow) error {
		_, err := flow.Wait(ctx, "approval", 0)
		return errors.Join(err, flow.Sleep(ctx, "late", 0))
	})
	if err != nil {
		t.Fatal(err)
	}
	s.steps(
		step{line: onQueue("signal 1 late"), code: exitFailure, message: "has timed out"},
		step{line: onQueue("steps 1 late --raw"), code: exitFailure, message: "has no value"},
	)
}

//
func TestSignalGoesToTheNextWaitAndRunNowEndsOne(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	if err := s.sleepNext("paid", time.Hour); !errors.Is(err, fitz.ErrJobSuspended) {
		t.Fatal(err)
	}
	s.steps(
		step{line: onQueue("run-now 1"), code: exitFailure, message: `waits for its step "paid"`},
		step{line: onQueue("run-now 1"), code: exitFailure, message: "--end-wait ends it"},
		step{line: onQueue("run-now 1 --end-wait")},
	)
	if err := s.sleepNext("paid", time.Hour); err != nil {
		t.Fatal(err)
	}
	s.steps(
		step{line: onQueue("signal 1 paid 10 --next --key a"), out: "paid#2\n"},
		step{line: onQueue("signal 1 paid 10 --next"), out: "paid#3\n"},
	)
	s.prints(onQueue("signal 1 paid 10 --next --key a --json"), `"step":"paid#2"`, `"duplicate":true`)
}

//
func TestOperatorCorrectsASignalUnlessItsJobIsRunning(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	s.steps(
		step{line: onQueue("signal 1 approval yse")},
		step{line: onQueue("signal 1 aproval yes --replace @"), code: exitFailure, message: "no value to replace"},
		step{line: onQueue("signal 1 approval yes --replace @")},
	)
	s.hold()
	s.steps(
		step{line: onQueue("signal 1 approval no --replace @"), code: exitFailure, message: "is running"},
		step{line: onQueue("steps 1 approval --raw"), out: "yes"},
	)
}

func TestAllLinesFormOneStep(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	s.steps(
		step{line: sendChild + "a#2/b x --allow-failure"},
		step{line: sendChild + "a#2/b y", code: exitFailure, message: "already has other jobs"},
		step{
			line: sendChild + "a#2/b --lines --json", input: "x\n", message: `already has the step "a#2/b"`,
			out: `{"duplicate":true,"id":"2","route":"queue://r/a/child"}` + "\n",
		},
		step{line: sendChild + "none --lines"},
		step{line: sendChild + "many --lines", input: strings.Repeat(strings.Repeat("x", 200)+"\n", bounds.QueueBatchMax)},
	)
	s.prints(onQueue("get 1"), "a#2/b: open, 0 of 1 job completed, failures allowed", "none: done", "0 of 1024 jobs")
	s.prints("queue get queue://r/a/child 2", "queue://r/a/k#1/a#2/b")
}

func TestBrokenFlowNamesItsCauseAndResumesWithItsRetry(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	s.ok(sendChild+"pack --lines", "a\nb\nc\n")
	s.suspendNext("pack")
	s.ok("queue receive queue://r/a/child", "")
	s.prints(onQueue("get 1"), "pack: open, awaited, 1 of 3 jobs completed", "queue://r/a/child#3, which is ready")
	s.ok("queue dead-letter queue://r/a/child 4 --reason torn", "")
	s.record("wait", "1", exitDead, "dead")
	s.prints(onQueue("get 1 --json"), `"waits_for":{"id":"4","last_error":"torn"`, `"state":"broken"`)
	s.prints(onQueue("steps 1 pack"), "broken", "1 failed", "LAST ERROR", "torn")
	s.prints(onQueue("steps 1 pack --json"), `"results":[{"id":"2","route":"queue://r/a/child","state":"completed"}`)
	s.steps(
		step{
			line: "queue dead retry queue://r/a/k @ 1", code: exitFailure, message: "retry the job that its reason names",
			out: "returned 0 dead letters to queue://r/a/k, and skipped 1 whose step is still broken\n",
		},
		step{line: "queue dead retry queue://r/a/child @", out: "returned 1 dead letter to queue://r/a/child\n"},
		step{line: "queue receive queue://r/a/child --count 0", out: "b\nc\n"},
		step{line: onQueue("receive --wait 30s"), out: "order\n"},
	)
}

func TestCommitSendsAJobAfterOthers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const parts = "# no part\nkv put kv://r/a/k a b\nqueue send queue://r/a/child a\nqueue send queue://r/a/child b\n" +
		"queue send queue://r/a/k last "
	for _, options := range []string{"--after 0", "--after 3", "--after=-1", "--after x", "--after=", "--allow-failure"} {
		if code, _, errs := s.run("commit", parts+options); code == exitOK || !strings.Contains(errs, "line 5: ") {
			t.Errorf("%s: exit code %d: %s", options, code, errs)
		}
	}
	s.steps(
		step{line: "commit", input: parts + "--after 1,2"},
		step{line: "queue receive queue://r/a/child", out: "a\n"},
		step{line: onQueue("receive"), code: exitFailure, message: "is ready"},
		step{line: "queue receive queue://r/a/child --count 0", out: "b\n"},
		step{line: "commit", input: "queue send queue://r/a/child c --parent queue://r/a/k#3/more"},
	)
	s.prints(onQueue("get 3"), "after: done", "more: open")
	s.steps(step{line: onQueue("receive --wait 30s"), out: "last\n"})
}
