package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

type jobRecord struct {
	State, Group, Unique, Result, Progress string
	Priority                               int
	SentAt                                 time.Time `json:"sent_at"`
	ReadyAt                                time.Time `json:"ready_at"`
	ExpiresAt                              time.Time `json:"expires_at"`
}

// record runs get or wait on queue://r/a/k, and expects an exit code and a state.
func (s *site) record(command, args string, code int, state string) (r jobRecord) {
	s.t.Helper()
	got, out, errs := s.run("queue "+command+" queue://r/a/k --json "+args, "")
	if err := json.Unmarshal([]byte(out), &r); err != nil || got != code || r.State != state || (code == exitOK) != (errs == "") {
		s.t.Errorf("%s %s: exit code %d, %.200s%s; want %d and %s", command, args, got, out, errs, code, state)
	}
	return r
}

// hold reserves the next job of queue://r/a/k.
func (s *site) hold() *fitz.QueueMessage {
	s.t.Helper()
	client, err := fitz.Connect(s.t.Context(), s.proxy.url())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = client.Close() })
	messages, err := client.Queue().Receive(s.t.Context(), "queue://r/a/k", &fitz.ReceiveOptions{Reservation: time.Hour})
	if err != nil || len(messages) != 1 {
		s.t.Fatal(messages, err)
	}
	return messages[0]
}

func TestBadOptionsNameTheirRangeAndChangeNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const send, configure = "queue send queue://r/a/k x ", "queue configure queue://r/a/k --paused "
	const create = "schedule create schedule://r/a/k/o @daily "
	for line, message := range map[string]string{
		send + "--priority=-101":                        "--priority must be from -100 to 100",
		send + "--group=":                               "--group must have 1 to 4096 bytes",
		send + "--group \xff":                           "--group is not UTF-8",
		send + "--unique " + strings.Repeat("k", 129):   "--unique must have 1 to 128 bytes",
		send + "--replace":                              "--replace needs --unique",
		send + "--keep-finished 366d":                   "--keep-finished must be 0s to 365d",
		send + "--delay=-1s":                            "--delay must be 0s to 365d",
		send + "--at tomorrow":                          "--at must be a time in RFC 3339",
		send + "--at 9999-01-01T00:00:00Z":              "at most 365d ahead",
		send + "--at 2020-01-01T00:00:00Z --delay 1s":   "--at and --delay",
		send + "--expires 1m --at " + inAnHour():        "--expires must end after --at",
		configure + "--concurrency=-1":                  "--concurrency must be from 0 to 4294967295",
		configure + "--burst 1000001":                   "--burst must be from 0 to 1000000",
		configure + "--rate 5/2d":                       "DURATION from 1ms to 1d",
		configure + "--rate 5/1us":                      "DURATION from 1ms",
		configure + "--rate 5/0s":                       "--rate must be",
		configure + "--rate fast":                       "N from 0 to 1000000",
		configure + "--keep-dead 2y":                    "--keep-dead",
		"queue configure queue://r/a/k":                 "at least one setting",
		create + "--unique k":                           "require --queue",
		create + "--queue queue://r/a/k --priority 101": "--priority must be from -100 to 100",
	} {
		s.steps(step{line: line, code: exitUsage, message: message})
	}
	s.steps(
		step{line: configure + "--burst 5", code: exitFailure, message: "need a rate"},
		step{line: "queue ls @ --json"},
		step{line: "schedule ls --json"},
	)
}

func inAnHour() string {
	return time.Now().Add(time.Hour).In(time.FixedZone("", 2*60*60)).Format("2006-01-02T15:04:05.000Z07:00")
}

func TestEverySettingIsSetAndReset(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const configure, empty = "queue configure queue://r/a/k ",
		"ready     0\ndelayed   0\nblocked   0\nrunning   0\ndead      0\nfinished  0\ngroups    0\n"
	const all = "--paused --concurrency=1 --rate=2/3m --burst=4 --group-concurrency=5 --max-attempts=6 --first-backoff=7ms " +
		"--longest-backoff=8s --keep-finished=9h --keep-dead=10d"
	policy := func(flags string) {
		t.Helper()
		if out := s.ok("queue info queue://r/a/k", ""); !strings.HasSuffix(out, "\npolicy    "+flags+"\n") {
			t.Errorf("%s\nwant %s", out, flags)
		}
	}
	s.steps(
		step{line: configure + all},
		step{line: "queue info queue://r/a/k", out: empty + "gate      paused\npolicy    " + all + "\n"},
		step{line: "queue info queue://r/a/k --json", out: `{"blocked":0,"dead":0,"delayed":0,"finished":0,"gate":"paused","groups":0,"policy":{"paused":true,` +
			`"concurrency":1,"rate":2,"rate_period_ms":180000,"burst":4,"group_concurrency":5,"max_attempts":6,"first_backoff_ms":7,` +
			`"longest_backoff_ms":8000,"keep_finished_ms":32400000,"keep_dead_ms":864000000},"ready":0,"route":"queue://r/a/k","running":0}` + "\n"},
		step{line: configure + "--rate 50"},
	)
	policy(strings.Replace(all, "2/3m", "50/1s", 1))
	s.ok(configure+"--paused=false --concurrency 0 --rate 9/min --burst 0 --group-concurrency 0 --max-attempts 0 --first-backoff 0 "+
		"--longest-backoff 0 --keep-finished 0 --keep-dead 0", "")
	policy("--rate=9/1m")
	s.steps(step{line: configure + "--rate 0"}, step{line: "queue info queue://r/a/k", out: empty + "gate      open\n"})
}

func TestPausedQueueAndBlockedJobsAreShown(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: "queue pause queue://r/a/k"},
		step{line: "queue send queue://r/a/k --lines --group g", input: "a\nb\n"},
		step{line: "queue send queue://r/a/k later --delay 1h"},
		step{line: "queue send queue://r/a/k urgent --priority 1"},
		step{line: "queue receive queue://r/a/k", code: exitFailure, message: "no message"},
		step{line: "queue peek queue://r/a/k", out: "1 ready a\n2 blocked b\n3 delayed later\n4 ready urgent\n", message: `job 1: group "g"`},
		step{line: "queue peek queue://r/a/k --state blocked", out: "2 blocked b\n", message: `job 2: group "g"`},
		step{line: "queue peek queue://r/a/k --state delayed --count 1", out: "3 delayed later\n"},
		step{line: "queue purge queue://r/a/k @", out: "would remove 4 messages of queue://r/a/k in tenant 1; add --yes to confirm\n"},
	)
	for line, part := range map[string]string{
		"queue ls @":               "OLDEST  HELD\n",
		"queue ls @ --rates 1ms":   "  paused, 1 blocked\n",
		"queue info queue://r/a/k": "held group  g\nheld by     1\n",
		"status @":                 "1 blocked messages, 1 paused queues",
	} {
		if out := s.ok(line, ""); !strings.Contains(out, part) {
			t.Errorf("%s: %s\nwant %q", line, out, part)
		}
	}
	s.steps(step{line: "queue resume queue://r/a/k"}, step{line: "queue receive queue://r/a/k --count 0", out: "urgent\na\nb\n"})
}

func TestUniqueJobsAndTheirDuplicates(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const send, taken = "queue send queue://r/a/k --unique u ", `duplicate: job 1 has the unique key "u"`
	const first, again = `{"id":"1","route":"queue://r/a/k"}` + "\n", `{"duplicate":true,"id":"1","route":"queue://r/a/k"}` + "\n"
	s.steps(
		step{line: send + "--lines --json", input: "a\nb\n", out: first + again, message: taken},
		step{line: send + "c --json", out: again, message: taken},
		step{line: send + "d --json --key k", out: again, message: taken},
		step{line: send + "e --replace"},
		step{line: "queue receive queue://r/a/k --count 0", out: "e\n"},
		step{line: "queue send queue://r/a/k f --key once --attach -"},
		step{line: "queue send queue://r/a/k f --key once --attach -", message: `duplicate: the key "once"`},
	)
}

func TestRetrySkipsADeadLetterWhoseKeyIsTaken(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("queue send queue://r/a/k a --unique u", "")
	if err := s.hold().Reject(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	s.steps(
		step{line: "queue send queue://r/a/k b --unique u"},
		step{line: "queue dead retry queue://r/a/k @ --json", out: `{"count":0,"skipped":1}` + "\n"},
		step{
			line: "queue dead retry queue://r/a/k @ 1", code: exitFailure, message: "skipped 1 of",
			out: "returned 0 dead letters to queue://r/a/k, and skipped 1 whose unique key another job has\n",
		},
	)
}

func TestRetryNamesTheWayOutOfAHoldWhoseKeyIsTaken(t *testing.T) {
	t.Parallel()
	newSite(t).steps(
		step{line: "queue configure queue://r/a/k --hold-on-dead"},
		step{line: "queue send queue://r/a/k pay --group g --unique u"},
		step{line: "queue send queue://r/a/k ship --group g"},
		step{line: "queue dead-letter queue://r/a/k 1"},
		step{line: "queue send queue://r/a/k again --group g --unique u"},
		step{
			line: "queue dead retry queue://r/a/k @", message: "fitz queue cancel --unique",
			out: "returned 0 dead letters to queue://r/a/k, and skipped 1 whose unique key another job has\n",
		},
		step{line: "queue cancel queue://r/a/k --unique u", message: "cancelled 1 job"},
		step{line: "queue dead retry queue://r/a/k @", out: "returned 1 dead letter to queue://r/a/k\n"},
		step{line: "queue receive queue://r/a/k --count 0", out: "pay\nship\n"},
	)
}

func TestGetAndWaitFollowAJob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const send = "queue send queue://r/a/k x "
	at := inAnHour()
	s.steps(
		step{line: "queue configure queue://r/a/k --keep-finished 1h"},
		step{line: send + "--priority=-5 --group g --unique u --at " + at},
		step{line: send + "--delay 3600500ms --expires 7200.0001s"},
		step{line: send + "--keep-finished 0 --at 1960-01-01T00:00:00Z"},
	)
	want, _ := time.Parse(time.RFC3339, at)
	if r := s.record("get", "1", exitOK, "delayed"); r.Priority != -5 || r.Group != "g" || r.Unique != "u" || !r.ReadyAt.Equal(want) {
		t.Errorf("%+v, want it ready at %v", r, want)
	}
	if r := s.record("wait", "2 --timeout 1ms", exitTimedOut, "delayed"); r.ReadyAt.Sub(r.SentAt) != 3600500*time.Millisecond ||
		r.ExpiresAt.Sub(r.SentAt) != 7200001*time.Millisecond {
		t.Errorf("%+v", r)
	}
	s.ok("queue receive queue://r/a/k", "")
	s.record("get", "3", exitOK, "completed")
	s.record("get", "99", exitFailure, "unknown")
	s.record("wait", "3", exitOK, "completed")
	s.record("wait", "99", exitFailure, "unknown")

	s.ok("queue send queue://r/a/k --lines", "a\nb\n")
	if err := s.hold().Progress(t.Context(), "half\x1b"); err != nil {
		t.Fatal(err)
	}
	if out := s.ok("queue get queue://r/a/k 4", ""); !strings.Contains(out, "state     running\n") || !strings.HasSuffix(out, `progress  half\u001b`+"\n") {
		t.Error(out)
	}
	s.steps(
		step{line: "queue cancel queue://r/a/k 4", code: exitFailure, message: "queue.message_not_waiting"},
		step{line: "queue cancel queue://r/a/k 4 --force", message: "in tenant 1"},
	)
	s.record("wait", "4", exitCancelled, "cancelled")
	if err := s.hold().Reject(t.Context(), "no"); err != nil {
		t.Fatal(err)
	}
	s.record("wait", "5", exitDead, "dead")
}

func TestHeldSlotsAreShownAndFreed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("queue send queue://r/a/k --lines --group g", "a\nb\n")
	s.hold()
	s.ok("queue cancel queue://r/a/k 1 --force", "")
	for line, want := range map[string]string{"queue info queue://r/a/k": "job 1, cancelled for ", "queue ls @": "1 held slot"} {
		if out := s.ok(line, ""); !strings.Contains(out, want) {
			t.Errorf("%s: %s", line, out)
		}
	}
	s.ok("queue cancel queue://r/a/k 1 --free-slot", "")
	s.hold()
	s.ok("queue purge @ queue://r/a/k --yes", "")
	s.steps(step{line: "queue purge @ queue://r/a/k --free-slots --finished", code: exitUsage, message: "cannot be combined"})
	s.ok("queue purge @ queue://r/a/k --free-slots --yes", "")
	s.ok("queue send queue://r/a/k c --group g", "")
	s.hold()
}

func TestWorkStoresItsWholeOutput(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	fits, long := strings.Repeat("x", bounds.QueueResultBytesMax), strings.Repeat("€", bounds.QueueResultBytesMax)
	s.ok("queue configure queue://r/a/k --keep-finished 1h --max-attempts 3", "")
	worker := s.start(`queue work queue://r/a/k --result -- sh -c cat;test~$FITZ_MAX_ATTEMPTS~=~3`)
	for i, body := range []string{"short", fits, long} {
		s.ok("queue send queue://r/a/k -", body)
		worker.next(body)
		result := s.ok(fmt.Sprint("queue wait queue://r/a/k --raw ", i+1), "")
		if result != body {
			t.Errorf("a body of %d bytes has the result %.20q of %d bytes", len(body), result, len(result))
		}
	}
	if r := s.record("wait", "1", exitOK, "completed"); r.Result != "short" {
		t.Errorf("%+v", r)
	}
	worker.signal(os.Interrupt)
	worker.end(exitOK)
}

func TestScheduleKeepsTheOptionsOfItsJobs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const options = `--priority=-1 --group="g" --unique="u" --replace --max-attempts=2 --expires=1.5s --keep-finished=0s`
	s.ok("schedule create schedule://r/a/k/o @daily x --queue queue://r/a/k "+strings.ReplaceAll(options, `"`, ""), "")
	if out := s.ok("schedule ls", ""); !strings.Contains(out, "PAYLOAD  OPTIONS\n") || !strings.HasSuffix(out, options+"\n") {
		t.Error(out)
	}
	var got map[string]any
	s.object("schedule ls", &got)
	if got["unique"] != "u" || got["expires_after_ms"] != 1500.0 || got["keep_finished_ms"] != 0.0 {
		t.Error(got)
	}
}

func TestPurgeOfFinishedJobsKeepsTheOthers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("queue send queue://r/a/k a --keep-finished 1h", "")
	s.ok("queue send queue://r/a/k b", "")
	s.steps(
		step{line: "queue receive queue://r/a/k", out: "a\n"},
		step{line: "queue purge queue://r/a/k --finished --family 2 --yes", code: exitUsage, message: "is in tenant 1"},
		step{line: "queue purge queue://r/a/k @", out: "would remove 1 message of queue://r/a/k in tenant 1; add --yes to confirm\n", message: "records and histories"},
		step{line: "queue purge queue://r/a/k --finished", out: "would remove 1 record of queue://r/a/k in tenant 1; add --yes to confirm\n"},
		step{line: "queue purge queue://r/a/k --finished --yes", out: "removed 1 record of queue://r/a/k in tenant 1\n"},
		step{line: "queue purge queue://r/a/k --finished --yes", out: "removed 0 records of queue://r/a/k in tenant 1\n"},
		step{line: "queue peek queue://r/a/k", out: "2 ready b\n"},
	)
}
