package backlog

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/throttle"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file spends the tokens of a queue and its groups. A new broker lifetime must not
// exceed a rate. A bucket that fills quickly therefore starts empty, which costs no write. A slow one
// would waste up to a day, so it is stored before each delivery, and is full if it has no row.

// unstoredPeriodMs is the longest period of a queue's rate before format 12. Such a bucket may have been
// used without leaving a row, so it always starts empty.
const unstoredPeriodMs = uint64(time.Hour / time.Millisecond)

// storesTokens reports whether the buckets of the groups are stored, or else that of the queue.
func (q *Queue) storesTokens(ofGroups bool) bool {
	const slow = bounds.QueueRateUnstoredMs * time.Millisecond
	switch g := q.gate; {
	case g == nil:
		return false
	case ofGroups:
		return g.newGroup.FillTime() > slow
	default:
		return g.FillTime() > slow && g.policy.RatePeriod > unstoredPeriodMs
	}
}

func (l *limiter) storesTokens() bool { return l.queue.storesTokens(l.group != "") }

func groupRate(p *rows.Policy) throttle.Rate {
	return throttle.Rate{Count: p.GroupRate, Burst: p.GroupBurst, PeriodMs: p.GroupRatePeriod}
}

// bucket returns the tokens that the limiter remembers.
func (l *limiter) bucket() *throttle.Bucket {
	if l.group == "" && l.storesTokens() {
		return &l.queue.gate.Bucket
	}
	return &l.tokens
}

// updateRate is the part of update for the bucket, and returns when time alone may change it.
func (l *limiter) updateRate(now clock.Instant) (next clock.Instant) {
	if r := groupRate(l.queue.Policy()); l.group != "" && l.tokens.Rate() != r {
		l.tokens.SetRate(r, now)
		l.saveLater()
	}
	l.rated, l.exhausted = false, false
	tokens := l.bucket()
	if !tokens.HasRate() {
		return clock.Never
	}
	if at := tokens.TokenAt(now); at > now {
		l.rated, l.exhausted = true, true
		return at
	}
	if at := tokens.RestsAt(); at > now {
		l.rated = true
		return at
	}
	return clock.Never
}

// applyRates follows a change of the policy, and is followed by SaveUrgent.
func (q *Queue) applyRates(before *rows.Policy) {
	b, p := q.backlog, q.Policy()
	if t := q.limiters; t != nil && groupRate(p) != groupRate(before) {
		t.outdated = len(t.all)
		b.wheel.Set(t, 0)
	}
	if before.Rate > 0 && !b.Env.Mirror && (q.storesTokens(false) || q.limiter("") != nil) {
		l := q.ownLimiter("")
		l.saveFirst()
		l.update()
	}
}

// EmptyBucket is for the start of a broker lifetime, which cannot know what the one before has just
// delivered. Stored buckets are left to StartLimiters.
func (q *Queue) EmptyBucket() {
	g, now := q.gate, q.backlog.Env.Clock.Now()
	if g == nil {
		return
	}
	g.EmptyBucket(now)
	if q.storesTokens(false) {
		g.Fill(now)
	}
	g.newGroup.EmptyBucket(now)
	if q.storesTokens(true) {
		g.newGroup.Fill(now)
	}
	g.update()
}

// hasGroupRate reports whether a delivery of the job takes a token of its group.
func (j *Job) hasGroupRate() bool { return j.Extras().Group != "" && j.Queue.Policy().GroupRate > 0 }

// checkGroupRate closes the group of a ready job if a start or a changed rate has left it no token.
// Neither can visit all groups at once.
func (j *Job) checkGroupRate() {
	q, now := j.Queue, j.Queue.backlog.Env.Clock.Now()
	l, fresh := q.limiter(j.Extras().Group), &q.gate.newGroup
	if l == nil && fresh.TokenAt(now) > now || l != nil && l.tokens.Rate() != fresh.Rate() {
		q.ownLimiter(j.Extras().Group).update()
	}
}

// spend takes the tokens for a job that has just been reserved.
func (g *gate) spend(j *Job, now clock.Instant) {
	if !g.HasRate() && !j.hasGroupRate() {
		return
	}
	if g.spent == nil {
		g.spent = map[*Job]clock.Instant{}
	}
	g.spent[j] = now
	g.changeTokens(j, func(tokens *throttle.Bucket) { tokens.Spend(now) }, (*limiter).saveFirst)
}

// RefundRate returns the tokens of a reservation that no handler has started, at most once. The
// step ends with announce.
func (j *Job) RefundRate() {
	g := j.Queue.gate
	if g == nil {
		return
	}
	if at, found := g.spent[j]; found {
		delete(g.spent, j)
		now := j.Queue.backlog.Env.Clock.Now()
		g.changeTokens(j, func(tokens *throttle.Bucket) { tokens.Refund(at, now) }, (*limiter).saveLater)
	}
}

// changeTokens changes the buckets of a job's queue and group, and saves those that are stored.
func (g *gate) changeTokens(j *Job, change func(*throttle.Bucket), save func(*limiter)) {
	q := g.queue
	change(&g.Bucket)
	g.update()
	if q.storesTokens(false) {
		l := q.ownLimiter("")
		save(l)
		l.update()
	}
	if j.hasGroupRate() {
		l := q.ownLimiter(j.Extras().Group)
		change(&l.tokens)
		if l.storesTokens() {
			save(l)
		}
		l.update()
	}
}

// OutOfTokens reports whether a group has used up its rate.
func (q *Queue) OutOfTokens(group string) bool {
	l := q.limiter(group)
	return l != nil && l.exhausted
}

// NeedsBucket reports whether a job of a group would add to Totals.RatedGroups when it is delivered. q may
// be nil.
func (q *Queue) NeedsBucket(group string) bool {
	l := q.limiter(group)
	return group != "" && q.Policy().GroupRate > 0 && (l == nil || !l.rated)
}
