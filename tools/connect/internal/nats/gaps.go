package nats

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

// droppingLimits returns the limits at which a stream deletes messages, whether or not they were read.
func droppingLimits(c jetstream.StreamConfig) (limits []string) {
	if c.MaxMsgs > 0 && c.Discard == jetstream.DiscardOld {
		limits = append(limits, fmt.Sprintf("max_msgs %d", c.MaxMsgs))
	}
	if c.MaxBytes > 0 && c.Discard == jetstream.DiscardOld {
		limits = append(limits, fmt.Sprintf("max_bytes %d", c.MaxBytes))
	}
	if c.MaxMsgsPerSubject > 0 && !c.DiscardNewPerSubject {
		limits = append(limits, fmt.Sprintf("max_msgs_per_subject %d", c.MaxMsgsPerSubject))
	}
	if c.MaxAge > 0 {
		limits = append(limits, fmt.Sprintf("max_age %v", c.MaxAge))
	}
	return limits
}

// assumeKept returns what a connection to a stream assumes, or "" if the stream drops nothing.
func assumeKept(c jetstream.StreamConfig) string {
	limits := droppingLimits(c)
	if len(limits) == 0 {
		return ""
	}
	return fmt.Sprintf("messages are read before the stream %s drops them at %s", c.Name, strings.Join(limits, " or "))
}

// span is the sequence numbers from from to just before to. The zero value is empty.
type span struct {
	from, to uint64
	// matching is how many of them at least matched the filter of a filtered consumer.
	matching uint64
	// evicted means that the stream's limit for each subject may have removed them, wherever they were in the stream.
	evicted bool
}

// gaps finds the messages that a stream has dropped before the consumer read them: from its start, or at a limit for
// each subject. Other holes are no gap, as in a compacted Kafka topic: an operator has deleted those messages, or the
// stream keeps only the latest value of each subject.
//
// The server does not tell the subjects of deleted messages. A filtered consumer therefore has a gap only where its
// count of waiting messages fell by more than it delivered, which it can see only while connected.
type gaps struct {
	stream   jetstream.Stream
	name     string
	created  time.Time // of the consumer
	filtered bool
	consumed bool // the stream deletes acknowledged messages
	drops    bool // it has limits that delete others
	evicts   bool // it keeps several messages of each subject, and deletes the oldest beyond those

	// As of the last delivery.
	next     uint64 // the first sequence number that was neither delivered nor reported
	delivery uint64
	waiting  uint64
}

// newGaps also returns the report of a gap that opened while no source was connected. The consumer keeps its position
// until the next delivery, so the gap of an empty stream is reported then, and not by every connection.
func newGaps(stream jetstream.Stream, consumer *jetstream.ConsumerInfo) (*gaps, []kind.Message) {
	info := stream.CachedInfo()
	g := &gaps{
		stream: stream, name: info.Config.Name, created: consumer.Created,
		filtered: !coversStream(filtersOf(consumer.Config), info.Config),
		consumed: info.Config.Retention != jetstream.LimitsPolicy, drops: len(droppingLimits(info.Config)) > 0,
		evicts: info.Config.MaxMsgsPerSubject > 1 && !info.Config.DiscardNewPerSubject,
		next:   consumer.Delivered.Stream + 1, delivery: consumer.Delivered.Consumer, waiting: consumer.NumPending,
	}
	missed := span{from: g.next, to: info.State.FirstSeq}
	if consumer.NumAckPending > 0 && consumer.AckFloor.Stream > 0 {
		missed.from = consumer.AckFloor.Stream + 1
	}
	if g.filtered || info.State.Msgs == 0 || !g.countsBefore(info.State.FirstTime) {
		return g, nil
	}
	g.next = max(g.next, missed.to)
	return g, g.report(missed, missed.to)
}

// coversStream reports whether filters match every subject that a stream can hold.
func coversStream(filters []string, c jetstream.StreamConfig) bool {
	if len(filters) == 0 || slices.Contains(filters, ">") {
		return true
	}
	if c.Mirror != nil || len(c.Sources) > 0 || c.SubjectTransform != nil {
		return false
	}
	return !slices.ContainsFunc(c.Subjects, func(subject string) bool {
		return !slices.ContainsFunc(filters, func(filter string) bool {
			// matches takes a subject's wildcard for one word.
			return matches(filter, subject) && (!strings.HasSuffix(subject, ">") || strings.HasSuffix(filter, ">"))
		})
	})
}

// countsBefore reports whether missing messages before one that was stored at this time can be a gap. A stream that
// deletes acknowledged messages has holes from earlier consumers.
func (g *gaps) countsBefore(stored time.Time) bool {
	return !g.consumed || g.drops && stored.After(g.created)
}

// skippedBefore returns what the consumer has skipped before a delivery. It must see every delivery, in order.
func (g *gaps) skippedBefore(meta *jetstream.MsgMetadata) (skipped span) {
	sequence := meta.Sequence.Stream
	consecutive := meta.Sequence.Consumer == g.delivery+1 // otherwise an earlier runner took the messages between
	if consecutive && meta.NumDelivered == 1 && sequence > g.next && g.countsBefore(meta.Timestamp) {
		if !g.filtered {
			// Holes between older messages may be older than the consumer.
			skipped = span{from: g.next, to: sequence, evicted: g.evicts && meta.Timestamp.After(g.created)}
		} else if g.waiting > meta.NumPending+1 {
			skipped = span{from: g.next, to: sequence, matching: g.waiting - meta.NumPending - 1}
		}
	}
	if consecutive || meta.NumDelivered == 1 { // after a break, only a first delivery shows the position
		g.delivery = meta.Sequence.Consumer
	}
	if meta.NumDelivered == 1 {
		g.next, g.waiting = max(g.next, sequence+1), meta.NumPending
	}
	return skipped
}

func (g *gaps) firstSequence(ctx context.Context) (uint64, error) {
	info, err := g.stream.Info(ctx)
	if err != nil {
		return 0, err
	}
	return info.State.FirstSeq, nil
}

// report returns a dead letter if skipped messages are before the stream's first one.
func (g *gaps) report(skipped span, first uint64) []kind.Message {
	from, to := skipped.from, min(skipped.to, first)
	if from >= to {
		return nil
	}
	problem := fmt.Errorf("the messages %d to %d were deleted from the stream %s before they were read", from, to-1, g.name)
	if g.filtered {
		problem = fmt.Errorf("%w, and at least %d of them matched the filter", problem, min(skipped.matching, to-from))
	}
	return g.deadLetter(from, to, problem)
}

// reportEvicted returns one dead letter for all that a limit for each subject has removed between some arrivals, if
// anything. Such holes can be as many as the messages. Those before the stream's first message are left to report.
func (g *gaps) reportEvicted(arrivals []arrival, first uint64) []kind.Message {
	var from, to, count uint64
	for _, a := range arrivals {
		if start := max(a.skipped.from, first); a.skipped.evicted && start < a.skipped.to {
			from, to, count = cmp.Or(from, start), a.skipped.to, count+a.skipped.to-start
		}
	}
	if count == 0 {
		return nil
	}
	return g.deadLetter(from, to, fmt.Errorf(
		"%d of the messages %d to %d were deleted from the stream %s before they were read: see its max_msgs_per_subject",
		count, from, to-1, g.name))
}

func (g *gaps) deadLetter(from, to uint64, problem error) []kind.Message {
	id := fmt.Sprintf("%s/gap/%d/%d/%d", g.name, from, to, g.created.UnixNano())
	return []kind.Message{{Topic: g.name, ID: id, Problem: problem}}
}
