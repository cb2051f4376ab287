package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// onQueue returns the command line for a queue command and its arguments, on queue://r/a/k.
func onQueue(line string) string {
	command, args, _ := strings.Cut(line, " ")
	return strings.TrimSpace("queue " + command + " queue://r/a/k " + args)
}

// prints runs a command that succeeds, and expects parts of its output.
func (s *site) prints(line string, parts ...string) {
	s.t.Helper()
	out := s.ok(line, "")
	for _, part := range parts {
		if !strings.Contains(out, part) {
			s.t.Errorf("%s: %s\nwant %q", line, out, part)
		}
	}
}

// failNext makes the next job of queue://r/a/k back off for an hour.
func (s *site) failNext(reason string) {
	s.t.Helper()
	if err := s.hold().Retry(s.t.Context(), reason, &fitz.RetryOptions{Delay: time.Hour}); err != nil {
		s.t.Fatal(err)
	}
}

func TestBadControlsNameTheirRangeAndChangeNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send x --group g --unique u"), "")
	for line, message := range map[string]string{
		"get":                                      "one of an ID or --unique",
		"get 1 --unique u":                         "one of an ID or --unique",
		"get --unique=":                            "--unique must have 1 to 128 bytes",
		"cancel":                                   "one of an ID, --unique or --group",
		"cancel 1 --group g":                       "exactly one",
		"cancel --group=":                          "--group must have 1 to 4096 bytes",
		"pause --group=":                           "--group must have",
		"resume --group=":                          "--group must have",
		"peek --group=":                            "--group must have",
		"peek --long --raw":                        "--long prints no bodies",
		"pause --for 0":                            "--for must be 1ms to 365d",
		"pause --for 366d":                         "--for must be 1ms to 365d, not 366d",
		"pause --until 2020-01-01T00:00:00Z":       "--until must be in the future",
		"pause --for 1s --until " + inAnHour():     "--for and --until",
		"run-now":                                  "one of an ID or --all",
		"run-now 1 --all":                          "one of an ID or --all",
		"run-now 1 --group g":                      "--group needs --all",
		"reschedule 1":                             "one of --delay or --at",
		"reschedule 1 --delay 366d":                "--delay must be 0s to 365d",
		"reschedule 1 --at noon":                   "--at must be a time",
		"set-priority 1 --priority 101":            "--priority must be from -100 to 100",
		"dead-letter 1 --reason=":                  "--reason must have 1 to 1024 bytes",
		"configure --paused --group-rate 2/2d":     "--group-rate must be N/DURATION",
		"configure --paused --endings=":            "--endings must be stream://",
		"configure --endings stream://r/a/*":       "--endings must be stream://",
		"work --pause-for 1s -- true":              "--pause-for needs --pause-on",
		"work --pause-on 3 --reject-on 3 -- true":  "--pause-on must be",
		"work --pause-on 3 --pause-for 2d -- true": "--pause-for must be 1ms to 1d",
	} {
		s.steps(step{line: onQueue(line), code: exitUsage, message: message})
	}
	s.prints(onQueue("receive --json"), `"group":"g"`, `"unique":"u"`)
}

func TestJobsAreFoundAndCancelledByName(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send a --unique u"), "")
	s.hold()
	s.ok(onQueue("send --lines --group g"), "b\nc\n")
	s.ok(onQueue("send d --group other"), "")
	s.prints(onQueue("get --unique u --json"), `"id":"1"`, `"state":"running"`)
	s.steps(
		step{line: onQueue("cancel --unique u"), code: exitFailure, message: "needs --force"},
		step{line: onQueue("cancel --unique u --force"), message: `cancelled 1 job with the unique key "u"`},
		step{line: onQueue("peek --group g"), out: "2 ready b\n3 blocked c\n", message: `job 3: group "g"`},
	)
	s.record("get", "--unique u", exitFailure, "unknown")
	s.prints(onQueue("cancel --group g --json"), `"count":2`)
	s.steps(
		step{line: onQueue("cancel --group g"), message: "cancelled 0 jobs"},
		step{line: onQueue("peek --raw"), out: "d"},
	)
}

func TestStuckGroupIsShownAndRunsNow(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send a --group g --unique u --priority 2"), "")
	s.ok(onQueue("send b --group h"), "")
	s.ok(onQueue("send c --delay 1h"), "")
	s.failNext("no\nway")
	s.failNext("429")
	s.prints(onQueue("peek --json"), `"group":"g"`, `"last_error":"429"`, `"priority":2`, `"unique":"u"`)
	s.steps(
		step{line: onQueue("peek --count 1"), out: "1 delayed a\n", message: `job 1: group "g", last error "no\nway"`},
		step{line: onQueue("peek --long --group h"), out: "ID  STATE    ATTEMPTS  PRIORITY  GROUP  UNIQUE  LAST ERROR\n" +
			"2   delayed  1         0         h      -       429\n"},
		step{line: onQueue("run-now --all --group h"), out: "ended the backoff of 1 job in queue://r/a/k\n"},
		step{line: onQueue("run-now --all --json"), out: `{"count":1,"route":"queue://r/a/k"}` + "\n"},
		step{line: onQueue("receive --count 0"), out: "a\nb\n"},
		step{line: onQueue("run-now 3")},
		step{line: onQueue("receive"), out: "c\n"},
		step{line: onQueue("run-now 3"), code: exitFailure, message: "queue.message_not_found"},
	)
}

func TestWaitingJobGetsAnotherTimeAndPriority(t *testing.T) {
	t.Parallel()
	s, at := newSite(t), inAnHour()
	s.steps(
		step{line: onQueue("send --lines"), input: "a\nb\nc\nd\n"},
		step{line: onQueue("reschedule 1 --at " + at)},
		step{line: onQueue("reschedule 2 --delay 1d")},
		step{line: onQueue("set-priority 3 --priority=-1 --json"), out: `{"id":"3","route":"queue://r/a/k"}` + "\n"},
		step{line: onQueue("receive --count 0"), out: "d\nc\n"},
	)
	want, _ := time.Parse(time.RFC3339, at)
	if r := s.record("get", "1", exitOK, "delayed"); r.ReadyAt.Sub(want).Abs() > 10*time.Second {
		t.Errorf("%+v, want it ready at %v", r, want)
	}
}

func TestGroupsAndQueuesPauseForATime(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: onQueue("pause --group g")},
		step{line: onQueue("send a --group g")},
		step{line: onQueue("groups"), out: "GROUP  PAUSED UNTIL  DEAD LETTER\ng      resumed       -\n\nLARGEST GROUP  WAITING\ng              1\n"},
		step{line: onQueue("send b --group h")},
		step{line: onQueue("pause --for 1h")},
		step{line: onQueue("pause --group g --until " + inAnHour())},
	)
	s.prints(onQueue("info --json"), `"gate":"paused"`, `"paused_groups":1`, `"paused_until":"2`)
	s.prints(onQueue("groups --json"), `"paused":true,"paused_until":"2`)
	s.steps(
		step{line: onQueue("resume"), message: "still has 1 paused group"},
		step{line: onQueue("receive --count 0"), out: "b\n"},
		step{line: onQueue("resume --group g")},
		step{line: onQueue("pause --for 1ms")},
		step{line: onQueue("receive --wait 30s"), out: "a\n"},
	)
}

func TestDeadLetterHoldsItsGroupAndIsAnEnding(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const policy = "--group-rate=1/1d --hold-on-dead --endings=stream://r/a/endings"
	s.steps(
		step{line: onQueue("configure " + policy)},
		step{line: onQueue("send --lines --group g"), input: "a\nb\nc\n"},
		step{line: onQueue("dead-letter 1 --reason parked")},
		step{line: onQueue("groups"), out: "GROUP  PAUSED UNTIL  DEAD LETTER\ng      -             1\n\nLARGEST GROUP  WAITING\ng              2\n"},
		step{line: onQueue("run-now 2"), message: "the dead letter that holds its group (job 1)"},
		step{line: onQueue("resume --group g"), message: "still has 1 group behind a dead letter"},
	)
	s.prints(onQueue("info"), policy+"\n", "dead held groups  1\n")
	s.prints(onQueue("info --json"), `"group_rate_period_ms":86400000`, `"hold_on_dead":true`)
	s.prints("queue ls @", "1 group behind a dead letter")
	s.prints("queue dead ls queue://r/a/k @", "REASON  GROUP\n", "parked  g\n")
	s.prints("stream read stream://r/a/endings --follow --limit 1", `"state":"dead"`, `"error":"parked"`)
	s.steps(
		step{line: onQueue("configure --hold-on-dead=false")},
		step{line: onQueue("receive --count 0"), out: "b\n"},
		step{line: onQueue("configure --group-rate 0 --endings 0")},
		step{line: onQueue("receive"), out: "c\n"},
	)
	if out := s.ok(onQueue("info"), ""); strings.Contains(out, "policy") {
		t.Error(out)
	}
}

func TestWorkSeesItsGroupAndPausesIt(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send 75 --group g --unique u --priority 3"), "")
	s.ok(onQueue("send 0 --group \x00"), "")
	worker := s.start(onQueue("work --pause-on 75 --pause-for 1h -- sh -c " +
		"echo~$FITZ_GROUP,$FITZ_UNIQUE,$FITZ_PRIORITY,$FITZ_ATTEMPT;exit~$(cat)"))
	worker.next("g,u,3,1", ",,0,1")
	worker.messages.line("fitz: queue://r/a/k: FITZ_GROUP of message 2 is empty")
	s.prints(onQueue("groups --json"), `"group":"g","paused":true`)
	s.ok(onQueue("resume --group g"), "")
	worker.next("g,u,3,1")
	worker.signal(os.Interrupt)
	worker.end(exitOK)
}

func TestResumeAndRunNowSayWhenJobsStayPaused(t *testing.T) {
	t.Parallel()
	const none = "ended the backoff of 0 jobs in queue://r/a/k\n"
	newSite(t).steps(
		step{line: onQueue("resume"), message: "queue://r/a/k was not paused"},
		step{line: onQueue("send a --group acme")},
		step{line: onQueue("pause --group acme")},
		step{line: onQueue("resume --group acne"), message: `the group "acne" of queue://r/a/k was not paused`},
		step{line: onQueue("run-now 1"), message: "job 1 is still waiting for the end of its group's pause"},
		step{line: onQueue("pause")},
		step{line: onQueue("resume --group acme"), message: "queue://r/a/k is still paused"},
		step{line: onQueue("run-now --all"), out: none, message: "queue://r/a/k is still paused"},
		step{line: onQueue("resume")},
	)
}

func TestCommitReportsATakenUniqueKey(t *testing.T) {
	t.Parallel()
	const send = "queue send queue://r/a/k a --unique "
	newSite(t).steps(
		step{line: "commit", input: send + "u"},
		step{line: "commit", input: "\n" + send + "u", message: `line 2: duplicate: job 1 has the unique key "u"`},
		step{line: "commit", input: send + "u --replace"},
		step{line: "commit", input: send + "v\n" + send + "v", message: "line 2: duplicate"},
	)
}

func TestCommitTakesJobOptions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const send = "queue send queue://r/a/k "
	for options, message := range map[string]string{
		"--priority 101": "--priority must be from -100 to 100", "--replace": "--replace needs --unique",
		"--key k": "unknown flag --key", "--help": "unknown flag --help", "--group": "--group", "y": "queue send takes",
	} {
		s.steps(step{line: "commit", input: send + "x\n" + send + "x " + options, code: exitUsage, message: "line 2: " + message})
	}
	s.ok("commit", send+`a --group "two words" --unique=u --priority=-5 --delay 1d --header k=v`+"\n"+send+"--group\n")
	r := s.record("get", "1", exitOK, "delayed")
	if r.Group != "two words" || r.Unique != "u" || r.Priority != -5 || r.ReadyAt.Sub(r.SentAt) != 24*time.Hour {
		t.Errorf("%+v", r)
	}
	s.prints(onQueue("peek --json"), `"headers":{"k":"v"}`)
	s.steps(
		step{
			line: "commit --json", input: send + "b --unique u", out: `{"count":1,"results":[1]}` + "\n",
			message: "line 1: duplicate",
		},
		step{line: "commit", input: send + "c --unique u --replace"},
		step{line: onQueue("receive --count 0"), out: "--group\nc\n"},
	)
}

func TestScheduleWithAnInterval(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const create = "schedule create schedule://r/a/k/o "
	s.steps(
		step{line: create + "@every~500ms", code: exitUsage, message: "from 1s to 366d"},
		step{line: create + "@every~1d --tz Europe/Berlin", code: exitFailure, message: "schedule.invalid_cron"},
		step{line: create + "@every~1s tick --queue queue://r/a/k"},
		step{line: onQueue("receive --wait 30s"), out: "tick\n"},
	)
	s.prints("schedule next @every~90s", "interval: 1m30s", ":30Z")
}

func TestCreatingAConsumerAgainOnlyAddsTypes(t *testing.T) {
	t.Parallel()
	const create = "stream consumer create queue://r/a/k --from stream://r/a/* --type a"
	newSite(t).steps(step{line: create}, step{line: create + " --type b"}, step{line: create, message: `keeps the types ["b"]`})
}

func TestDeniedEndingsNameTheStreamsPermission(t *testing.T) {
	t.Parallel()
	secret := fileWith(t, strings.Repeat("k", 48))
	s := newSite(t, "--auth", "token", "--hmac-secret-file", secret, "--family", "acme=1")
	s.environ = append(s.environ, "FITZ_JWT_HMAC_SECRET="+strings.Repeat("k", 48))
	_, jwt, _ := s.run("token mint --family acme --permission queue://**#*", "")
	s.environ = []string{"FITZ_TOKEN=" + strings.TrimSpace(jwt)}
	s.steps(
		step{line: "queue configure queue://r/a/k --endings 0"},
		step{
			line: "queue configure queue://r/a/k --endings stream://r/a/e", code: exitFailure,
			message: "--endings needs #* on the queue and #write on stream://r/a/e",
		},
	)
}
