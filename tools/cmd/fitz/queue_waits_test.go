package main

import (
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// withPermission returns a site whose commands have a JWT with one permission, and no admin token.
func withPermission(t *testing.T, permission string) *site {
	t.Helper()
	secret := strings.Repeat("k", 48)
	s := newSite(t, "--auth", "token", "--hmac-secret-file", fileWith(t, secret), "--family", "acme=1")
	s.environ = []string{"FITZ_JWT_HMAC_SECRET=" + secret}
	s.environ = []string{"FITZ_TOKEN=" + strings.TrimSpace(s.ok("token mint --family acme --permission "+permission, ""))}
	return s
}

func TestGetHasALineForEachCause(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send --lines --group g"), "a\nb\n")
	s.failNext("a bug")
	s.ok(onQueue("pause"), "")
	s.prints(onQueue("get 1"), "\nwaiting for  its next attempt after a failure, until 2", "\nwaiting for  the end of its queue's pause\n")
	s.prints(onQueue("get 1 --json"), `"waits":[{"cause":"backoff","not_before":"2`)
	s.prints(onQueue("get 2"), "\nwaiting for  an earlier job of its group (job 1)\n")
	s.prints(onQueue("get 2 --json"), `"waits":[{"cause":"group","held_by":"1"},{"cause":"paused"}]`)
}

func TestRunNowNamesTheRateThatRemains(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("configure --group-rate 10/1d"), "")
	s.ok(onQueue("send a --group g"), "")
	s.failNext("a bug")
	s.steps(
		step{
			line: onQueue("run-now --all"), out: "ended the backoff of 1 job in queue://r/a/k\n",
			message: "waiting for the group rate limit",
		},
		step{line: onQueue("run-now 1"), message: "job 1 is still waiting for its group's rate limit, until 2"},
	)
	s.prints(onQueue("run-now 1 --json"), `"waits":[{"cause":"group_rate","not_before":"2`)
	s.steps(
		step{line: onQueue("configure --group-rate 0 --rate 1/1h")},
		step{
			line: onQueue("run-now --all"), out: "ended the backoff of 0 jobs in queue://r/a/k\n",
			message: "the rate limit of queue://r/a/k still applies to its 1 ready job",
		},
	)
}

func TestRunNowNeedsOnlyWritePermissionToNameCauses(t *testing.T) {
	t.Parallel()
	withPermission(t, "queue://**#write").steps(
		step{line: onQueue("send --lines --group g"), input: "a\nb\n"},
		step{line: onQueue("run-now 2"), message: "job 2 is still waiting for an earlier job of its group (job 1)"},
		step{line: onQueue("run-now --all"), out: "ended the backoff of 0 jobs in queue://r/a/k\n"},
	)
}

func TestSupersededDeadLetterIsMarkedAndRetriedOnlyByID(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const named, retry = "superseded in queue://r/a/k (" + supersededMeans + "): 1\n", "queue dead retry queue://r/a/k @"
	s.steps(
		step{line: onQueue("send old --unique u")},
		step{line: onQueue("dead-letter 1 --reason declined")},
		step{line: onQueue("send new --unique u")},
	)
	table := s.ok("queue dead ls queue://r/a/k @", "")
	s.steps(step{line: onQueue("receive"), out: "new\n"})
	s.prints(onQueue("get 1"), "\nsuperseded   "+supersededMeans)
	for _, line := range []string{onQueue("get 1"), onQueue("peek"), "queue dead ls queue://r/a/k @", "queue dead show queue://r/a/k @"} {
		s.prints(line+" --json", `"superseded":true`)
	}
	s.steps(
		step{line: "queue dead ls queue://r/a/k @", out: table, message: named},
		step{line: onQueue("peek"), out: "1 dead old\n", message: `job 1: last error "declined", superseded (`},
		step{line: onQueue("peek --long"), message: named, out: "ID  STATE  ATTEMPTS  PRIORITY  GROUP  UNIQUE  LAST ERROR\n" +
			"1   dead   0         0         -      u       declined\n"},
		step{line: retry, out: "returned 0 dead letters to queue://r/a/k, and skipped 1 superseded\n", message: "retry it by its ID"},
		step{line: retry + " --json", out: `{"count":0,"skipped":1,"skipped_superseded":1}` + "\n"},
		step{line: retry + " 1", out: "returned 1 dead letter to queue://r/a/k\n"},
		step{line: onQueue("receive"), out: "old\n"},
	)
}

func TestRetryPrintsTheTimeThatWasChosen(t *testing.T) {
	t.Parallel()
	for name, admin := range map[string]string{"admin": " @", "client": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, retry := newSite(t), "queue dead retry queue://r/a/k"+admin
			if admin == "" {
				s.environ = nil
			}
			bury := func() { s.steps(step{line: onQueue("dead-letter 1")}, step{line: onQueue("dead-letter 2")}) }
			s.steps(step{line: onQueue("send a --delay 30d")}, step{line: onQueue("send b --delay 1d")})
			first := s.record("get", "2", exitOK, "delayed").ReadyAt
			bury()
			var changed adminapi.Changed
			s.object(retry+" 1 2", &changed)
			due, err := time.Parse(time.RFC3339, changed.ReadyAt)
			if err != nil || changed.Count != 2 || changed.Delayed != 2 || due.Sub(first).Abs() > time.Second {
				t.Errorf("%+v, want 2 delayed until %v", changed, first)
			}
			bury()
			s.steps(step{line: retry + " 1 2", out: "returned 2 dead letters to queue://r/a/k\n", message: "2 jobs still wait"})
			bury()
			s.steps(
				step{line: retry + " 1", out: "returned 1 dead letter to queue://r/a/k\n", message: `"fitz queue run-now queue://r/a/k 1"`},
				step{line: onQueue("run-now 1")},
				step{line: onQueue("receive"), out: "a\n"},
			)
		})
	}
}

func TestDeadLettersAreChangedByIDWithoutTheAdminToken(t *testing.T) {
	t.Parallel()
	const retry, drop = "queue dead retry queue://r/a/k", "queue dead drop queue://r/a/k"
	withPermission(t, "queue://**#write").steps(
		step{line: onQueue("send a --unique u")},
		step{line: onQueue("send b")},
		step{line: onQueue("dead-letter 1")},
		step{line: onQueue("dead-letter 2")},
		step{line: onQueue("send c --unique u")},
		step{line: retry, code: exitUsage, message: "uses the admin interface"},
		step{line: drop + " --yes", code: exitUsage, message: "uses the admin interface"},
		step{line: drop + " @ 1", code: exitUnavailable, message: "401"},
		step{line: retry + " 1", code: exitFailure, out: "returned 0 dead letters to queue://r/a/k, and skipped 1\n", message: "unique key"},
		step{line: retry + " 2 2 3 9", code: exitFailure, out: "returned 1 dead letter to queue://r/a/k\n", message: "1 of the 3"},
		step{line: drop + " 1", out: "removed 1 dead letter of queue://r/a/k in the tenant of the JWT\n"},
		step{line: drop + " 2", code: exitFailure, out: "removed 0 dead letters of queue://r/a/k in the tenant of the JWT\n", message: "0 of the 1"},
		step{line: onQueue("peek --raw"), out: "bc"},
	)
	withPermission(t, "queue://**#read").steps(
		step{line: retry + " 1", code: exitFailure, message: "queue.unauthorized"},
		step{line: drop + " 1", code: exitFailure, message: "queue.unauthorized"},
	)
}
