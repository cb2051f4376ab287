package consumer

import (
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/stream"
)

// A consumer that is behind surveys its streams in the turns of rounds. The consumers of a family
// share surveyBudget in each round, and a complete survey is followed by a pause.
const (
	surveyBudget      = 2048
	surveyBudgetLeast = 16
	surveyPause       = 5 * time.Second
)

// nearness is how near retention is to the records that a consumer has not read.
type nearness struct {
	survey   stream.Survey // that is unfinished
	last     float64       // the result of the last complete one
	surveyAt clock.Instant
}

// used returns the largest part of a stream's retention that unread records take, from 0 to 1.
func (n nearness) used() float64 { return max(n.last, n.survey.Used) }

// surveyShare returns the budget of one consumer's survey in a round.
func (f *family) surveyShare() int { return max(surveyBudget/f.consumers.Len(), surveyBudgetLeast) }

// survey updates the nearness of a turn whose page is read. It runs without the lock.
func (f *family) survey(t *turn) {
	n, now := &t.nearness, f.Clock.Now()
	switch {
	case !t.more && len(t.offers) == 0 && len(t.passed) == 0:
		*n = nearness{}
	case t.inRound && n.surveyAt <= now && t.feed.Survey(&n.survey, t.from, t.passedFrom, t.surveyBudget):
		*n = nearness{last: n.survey.Used, surveyAt: now.Add(surveyPause)}
	}
}

// passedFrom returns the offset at which a passed stream continues, or math.MaxUint64 for another.
func (t *turn) passedFrom(path string) uint64 {
	if p := t.passed[path]; p != nil {
		return p.next
	}
	return math.MaxUint64
}
