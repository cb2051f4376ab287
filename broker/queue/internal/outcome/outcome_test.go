package outcome

import (
	"cmp"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
)

func TestEveryEndOfAnAttempt(t *testing.T) {
	type d = rows.Details
	const s, settles, suspect = time.Second, EndsWithSettle, bounds.QueueSuspectLosses
	options := Options{MaxAttempts: 6, FirstBackoff: s, LongestBackoff: 5 * s, UndecodableFor: time.Hour}
	backoff := func(delay time.Duration) Outcome { return Outcome{Requeue: true, Delay: delay, Jitter: true} }
	dead := func(of string) Outcome { return Outcome{DeadOf: of} }
	lost, lostLast := Outcome{Lost: true}, Outcome{Lost: true, DeadOf: DeadOfAttempts}
	ended := func(attempts uint32, losses uint8) d {
		return d{Attempts: attempts, Losses: losses, Cause: rows.SessionEnded}
	}
	at := func(secs int64) Event { return Event{Kind: Undecodable, At: time.Unix(secs, 0)} }
	since := func(secs, attempts uint32) d {
		x := d{Attempts: attempts}
		x.SetExtras(rows.Extras{Undecodable: secs})
		return x
	}
	cases := []struct {
		name      string
		before    d
		job       Job
		lenient   bool
		unlimited bool
		event     Event
		want      Outcome
		after     d
	}{
		{name: "a release changes nothing", before: d{Attempts: 5}, after: d{Attempts: 5}},
		{
			name: "an operator's dead letter keeps its error", before: d{Attempts: 1, ReasonBytes: 9}, event: Event{Kind: Buried},
			want: dead(DeadOfOperator), after: d{Attempts: 1, ReasonBytes: 9},
		},
		{
			name: "an operator's reason in full storage", event: Event{Kind: Buried, Reason: "why", NoRoom: true},
			want: dead(DeadOfOperator), after: d{Cause: rows.ReasonDropped},
		},
		{name: "a release with a successor", job: Job{HasSuccessor: true}, want: Outcome{Cancel: true}},
		{name: "a release after the lifetime", job: Job{Overdue: true}, want: dead(DeadOfExpiry), after: d{Cause: rows.LifetimeEnded}},
		{
			name: "a retry backs off", event: Event{Kind: Retried, Reason: "why"},
			want: Outcome{Requeue: true, Delay: s, Jitter: true, Reason: "why"}, after: d{Attempts: 1, ReasonBytes: 3},
		},
		{name: "the backoff doubles", before: d{Attempts: 2}, event: Event{Kind: Retried}, want: backoff(4 * s), after: d{Attempts: 3}},
		{name: "the backoff has a limit", before: d{Attempts: 4}, event: Event{Kind: Retried}, want: backoff(5 * s), after: d{Attempts: 5}},
		{name: "a retry's own delay", event: Event{Kind: Retried, HasDelay: true}, want: Outcome{Requeue: true}, after: d{Attempts: 1}},
		{name: "the last retry", before: d{Attempts: 5}, event: Event{Kind: Retried}, want: dead(DeadOfAttempts), after: d{Attempts: 6}},
		{
			name: "a retry in full storage", event: Event{Kind: Retried, Reason: "why", NoRoom: true},
			want: backoff(s), after: d{Attempts: 1, Cause: rows.ReasonDropped},
		},
		{
			name: "a retry after the lifetime", job: Job{Overdue: true}, event: Event{Kind: Retried},
			want: dead(DeadOfExpiry), after: d{Attempts: 1, Cause: rows.LifetimeEnded},
		},
		{name: "a retry with a successor", job: Job{HasSuccessor: true}, event: Event{Kind: Retried}, want: Outcome{Cancel: true}},
		{name: "a snooze with a successor", job: Job{HasSuccessor: true}, event: Event{Kind: Snoozed}, want: Outcome{Cancel: true}},
		{name: "a reject with a successor", job: Job{HasSuccessor: true}, event: Event{Kind: Rejected}, want: Outcome{Cancel: true}},
		{
			name: "a last loss with a successor", before: d{Attempts: 5}, job: Job{HasSuccessor: true},
			event: Event{Kind: SessionEnded}, want: Outcome{Cancel: true, Lost: true},
		},
		{
			name: "corruption with a successor", job: Job{HasSuccessor: true}, event: Event{Kind: Corrupt},
			want: dead(DeadOfCorruption), after: d{Cause: rows.Unreadable},
		},
		{name: "an undecodable job backs off", event: at(100), want: backoff(s), after: since(100, 1)},
		{name: "within its hour", before: since(100, 1), unlimited: true, event: at(3699), want: backoff(2 * s), after: since(100, 2)},
		{name: "after its hour", before: since(100, 1), unlimited: true, event: at(3700), want: dead(DeadOfUndecodable), after: since(100, 2)},
		{name: "a limit replaces the hour", before: since(100, 1), event: at(3700), want: backoff(2 * s), after: since(100, 2)},
		{name: "the clock steps back", before: since(100, 1), unlimited: true, event: at(50), want: backoff(2 * s), after: since(50, 2)},
		{name: "it has decoded", before: since(100, 1), event: Event{Kind: Retried}, want: backoff(2 * s), after: d{Attempts: 2}},
		{name: "a snooze uses no attempt", event: Event{Kind: Snoozed, Delay: s}, want: Outcome{Requeue: true, Delay: s}},
		{
			name: "a reject is final", job: Job{Overdue: true}, event: Event{Kind: Rejected},
			want: dead(DeadOfRejection), after: d{Attempts: 1},
		},
		{
			name: "an expiry of RESERVE is no loss", event: Event{Kind: ReservationExpired},
			after: d{Attempts: 1, Cause: rows.ReservationExpired},
		},
		{name: "a lost session of RESERVE", event: Event{Kind: SessionEnded}, want: lost, after: ended(1, 1)},
		{name: "a shared loss", job: Job{Terms: settles}, event: Event{Kind: SessionEnded}, want: lost, after: ended(0, 1)},
		{name: "a loss alone", job: Job{Terms: settles}, event: Event{Kind: SessionEnded, Alone: true}, want: lost, after: ended(1, 1)},
		{
			name: "a shared loss keeps the reason", before: d{ReasonBytes: 3}, job: Job{Terms: settles},
			event: Event{Kind: ReservationExpired}, want: lost, after: d{ReasonBytes: 3, Losses: 1},
		},
		{
			name: "a new suspect backs off", before: d{Losses: suspect - 1}, job: Job{Terms: settles}, event: Event{Kind: SessionEnded},
			want: Outcome{Lost: true, Requeue: true, Delay: s, Jitter: true}, after: ended(0, suspect),
		},
		{
			name: "a suspect's loss uses an attempt", before: d{Losses: suspect}, job: Job{Terms: settles}, event: Event{Kind: SessionEnded},
			want: Outcome{Lost: true, Requeue: true, Delay: s, Jitter: true}, after: ended(1, suspect),
		},
		{
			name: "a last attempt that never started", before: d{Attempts: 5}, job: Job{Terms: settles | KeepsLast},
			event: Event{Kind: SessionEnded, Alone: true}, want: lost, after: ended(5, 1),
		},
		{
			name: "a last attempt that was kept", before: d{Attempts: 5}, job: Job{Terms: settles | KeepsLast, Kept: true},
			event: Event{Kind: SessionEnded}, want: lostLast, after: ended(6, 1),
		},
		{
			name: "the same with lenient losses", before: d{Attempts: 5}, job: Job{Terms: settles | KeepsLast, Kept: true},
			lenient: true, event: Event{Kind: SessionEnded}, want: lost, after: ended(5, 1),
		},
		{
			name: "0.3.0 risks a job's own last attempt", before: d{Attempts: 5, MaxAttempts: 6}, job: Job{Terms: settles | RisksOwnLast},
			event: Event{Kind: SessionEnded}, want: lostLast, after: d{Attempts: 6, MaxAttempts: 6, Losses: 1, Cause: rows.SessionEnded},
		},
		{
			name: "0.3.0 spares a policy's last attempt", before: d{Attempts: 5}, job: Job{Terms: settles | RisksOwnLast},
			event: Event{Kind: SessionEnded}, want: lost, after: ended(5, 1),
		},
		{
			name: "the lifetime ends", before: d{ReasonBytes: 3}, event: Event{Kind: LifetimeEnded},
			want: dead(DeadOfExpiry), after: d{Cause: rows.LifetimeEnded},
		},
		{name: "corruption uses no attempt", event: Event{Kind: Corrupt}, want: dead(DeadOfCorruption), after: d{Cause: rows.Unreadable}},
		{
			name: "a stale unconfirmed retry", job: Job{Unconfirmed: true, Overdue: true}, event: Event{Kind: Unconfirmed, Reason: "why"},
			want: Outcome{DeadOf: DeadOfUnconfirmed, Reason: "why"}, after: d{ReasonBytes: 3},
		},
		{
			name: "no release after too many of them", job: Job{Unconfirmed: true},
			want: dead(DeadOfUnconfirmed), after: d{Cause: rows.NotCompleted},
		},
		{name: "a second suspect waits", event: Event{Kind: SecondSuspect}, want: backoff(bounds.QueueSuspectDelayMs * time.Millisecond)},
	}
	covered := map[Kind]bool{}
	for _, c := range cases {
		covered[c.event.Kind] = true
		before := c.before
		options := options
		if c.unlimited {
			options.MaxAttempts = 0
		}
		c.job.Details, options.LenientLosses = &before, c.lenient
		got := Decide(c.job, options, c.event)
		after := *cmp.Or(got.Details, &d{})
		got.Details = nil
		if *after.Extras() == *c.after.Extras() { // they are compared by address
			after.SetExtras(rows.Extras{})
			c.after.SetExtras(rows.Extras{})
		}
		if got != c.want || after != c.after {
			t.Errorf("%s:\n got %+v with %+v\nwant %+v with %+v", c.name, got, after, c.want, c.after)
		}
		if before != c.before {
			t.Errorf("%s: the job's details have changed", c.name)
		}
	}
	if len(covered) != int(Buried)+1 {
		t.Errorf("the table has only these kinds: %v", covered)
	}
}

func TestJobPrecedesPolicyPrecedesBroker(t *testing.T) {
	limits := &bounds.Limits{QueueAttemptsMax: 9, QueueBackoffFirstMs: 1000, QueueBackoffMaxMs: 2000}
	policy := &rows.Policy{PolicySettings: fieldset.PolicySettings{MaxAttempts: 4, FirstBackoff: 3000}}
	for want, got := range map[Options]Options{
		{9, time.Second, 2 * time.Second, false, 0}:     Effective(&rows.Details{}, &rows.Policy{}, limits),
		{4, 3 * time.Second, 3 * time.Second, false, 0}: Effective(&rows.Details{}, policy, limits),
		{2, 3 * time.Second, 3 * time.Second, false, 0}: Effective(&rows.Details{MaxAttempts: 2}, policy, limits),
	} {
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
