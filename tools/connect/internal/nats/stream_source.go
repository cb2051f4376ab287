package nats

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

const (
	pullHeartbeat = 10 * time.Second
	pullExpiry    = 30 * time.Second
	// pullBytesMax keeps two pull requests below the 64 MiB at which the library drops a subscription's messages.
	pullBytesMax = 16 << 20
	// deliveryOverhead is more than the subject and the reply subject that count for a pull request's bytes.
	deliveryOverhead = 64 << 10
)

// readStream reads the setting `stream`, which becomes a word of the API's subjects.
func readStream(f *fields.Map) string {
	name := f.Required("stream")
	if len(name) > 255 || strings.ContainsAny(name, `.*>/\`) || strings.ContainsFunc(name, blank) {
		f.Fail("stream", `a stream's name has at most 255 bytes, and no spaces or any of . * > / \`)
	}
	return name
}

func (c *connection) stream(ctx context.Context, name string) (jetstream.Stream, error) {
	js, err := jetstream.New(c.Conn)
	if err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", name, err)
	}
	return stream, nil
}

type streamSourceSpec struct {
	kind.Options
	streamName, filter string
	owner              kind.Owner
}

func readStreamSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	return streamSourceSpec{o, readStream(f), readSubject(f, false, checkFilter), kind.ReadOwner(f)}
}

// For implements kind.Positioned.
func (spec streamSourceSpec) For(identity string) kind.SourceSpec {
	spec.owner.Identity = identity
	return spec
}

func (streamSourceSpec) Claim() kind.Proof {
	return kind.Proof{
		Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed,
		Assumes: "the stream's limits drop no message before it is read",
	}
}

// streamSource reads a durable pull consumer.
type streamSource struct {
	streamSourceSpec
	*connection
	proof    kind.Proof
	consumer jetstream.Consumer
	pulling  jetstream.ConsumeContext
	inbox    chan arrival
	held     remote.Held
	budget   *remote.Budget
	gaps     *gaps
	ready    []kind.Message // precedes the inbox

	pullBytes    int
	delivered    uint64    // as of the last Lag
	stalledSince time.Time // zero while messages flow
}

// arrival is a message, and the sequence numbers that the consumer has skipped before it.
type arrival struct {
	kind.Message
	skipped span
}

func (spec streamSourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	c, err := connect(ctx, e, spec.Name, hooks{})
	if err != nil {
		return nil, err
	}
	// The second half of the window arrives while the first is stored.
	s := &streamSource{
		streamSourceSpec: spec, connection: c,
		inbox: make(chan arrival, 2*spec.InFlight), budget: remote.NewBudget(spec.Options),
	}
	if err = c.call(ctx, s.probe); err == nil {
		err = s.pull()
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return s, nil
}

func (s *streamSource) probe(ctx context.Context) error {
	stream, err := s.stream(ctx, s.streamName)
	if err != nil {
		return err
	}
	if s.consumer, err = s.findConsumer(ctx, stream, cap(s.inbox)); err != nil {
		return fmt.Errorf("consumer %s: %w", s.consumerName(), err)
	}
	// The stream's state is older than the consumer's, so the start of a new consumer is no gap.
	s.gaps, s.ready = newGaps(stream, s.consumer.CachedInfo())
	for _, m := range s.ready {
		s.budget.Hold(m)
	}
	s.proof = s.Claim()
	s.proof.Assumes = assumeKept(stream.CachedInfo().Config)
	if s.proof.Assumes != "" && s.gaps.filtered {
		s.proof.Assumes += "; the consumer's filter hides most such gaps"
	}
	if filters := filtersOf(s.consumer.CachedInfo().Config); s.filter == "" && len(filters) > 0 {
		s.proof.Assumes = strings.TrimPrefix(
			fmt.Sprintf("%s; only the consumer's subjects %q are wanted", s.proof.Assumes, filters), "; ")
	}
	return nil
}

// pull starts the deliveries. The library holds up to two pull requests outside the budget, so each has a limit in
// bytes. The largest message must fit.
func (s *streamSource) pull() (err error) {
	config := s.consumer.CachedInfo().Config
	within := func(wanted, most int) int { return min(wanted, cmp.Or(most, wanted)) }
	largest := max(int(s.MaxPayload()), s.MessageBytes) + deliveryOverhead
	s.pullBytes = within(max(largest, min(int(s.budget.Left()/2), pullBytesMax)), config.MaxRequestMaxBytes)
	expiry := min(pullExpiry, cmp.Or(config.MaxRequestExpires, pullExpiry))
	s.pulling, err = s.consumer.Consume(s.arrive,
		jetstream.PullMaxMessagesWithBytesLimit(within(cap(s.inbox), config.MaxRequestBatch), s.pullBytes),
		jetstream.PullExpiry(expiry), jetstream.PullHeartbeat(min(pullHeartbeat, expiry/2)),
		jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { s.fail(err) }))
	return err
}

func (s *streamSource) arrive(delivery jetstream.Msg) {
	meta, err := delivery.Metadata()
	if err != nil {
		s.fail(err)
		return
	}
	a := arrival{incoming(delivery.Subject(), delivery.Headers(), delivery.Data()), s.gaps.skippedBefore(meta)}
	sequence := strconv.FormatUint(meta.Sequence.Stream, 10)
	// A sequence number is used again in a recreated stream, and after the server has lost unsynced messages. The time
	// at which the server stored the message tells those apart.
	a.ID = meta.Stream + "/" + sequence + "/" + strconv.FormatInt(meta.Timestamp.UnixNano(), 10)
	a.Token = delivery
	a.Headers[sequenceHeader], a.Headers[timestampHeader] = sequence, meta.Timestamp.UTC().Format(time.RFC3339Nano)
	if !s.held.Add(a.ID) || s.budget.Wait(s.life) != nil {
		return
	}
	s.budget.Hold(a.Message)
	select {
	case s.inbox <- a:
	case <-s.life.Done():
	}
}

func (s *streamSource) Proof() kind.Proof { return s.proof }

func (s *streamSource) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	if len(s.ready) == 0 {
		arrivals, err := remote.Take(ctx, s.life, s.inbox, limit)
		if err == nil {
			err = s.prepare(arrivals)
		}
		if err != nil {
			return nil, err
		}
	}
	n := min(limit, len(s.ready)) // the report of a gap can exceed the limit
	batch := s.ready[:n:n]
	s.ready = slices.Clone(s.ready[n:])
	return batch, nil
}

// prepare makes arrivals ready, each after the report of its gap. It ignores the context of Receive, whose end must
// not lose a report or close the connection.
func (s *streamSource) prepare(arrivals []arrival) error {
	var first uint64 // of the stream, which is asked once for a batch
	if slices.ContainsFunc(arrivals, func(a arrival) bool { return a.skipped.from != 0 }) {
		err := s.call(s.life, func(ctx context.Context) (err error) {
			first, err = s.gaps.firstSequence(ctx)
			return err
		})
		if err != nil {
			return err
		}
	}
	s.addReports(s.gaps.reportEvicted(arrivals, first))
	for _, a := range arrivals {
		s.addReports(s.gaps.report(a.skipped, first))
		s.ready = append(s.ready, a.Message)
	}
	return nil
}

func (s *streamSource) addReports(reports []kind.Message) {
	for _, report := range reports {
		s.budget.Hold(report)
		s.ready = append(s.ready, report)
	}
}

// Ack waits for the server's confirmation of the last acknowledgement, which covers those before it.
func (s *streamSource) Ack(ctx context.Context, batch []kind.Message) error {
	err := s.call(ctx, func(ctx context.Context) error {
		var last jetstream.Msg
		for _, m := range batch {
			delivery, ok := m.Token.(jetstream.Msg) // the report of a gap has none
			if !ok {
				continue
			}
			if last != nil {
				if err := last.Ack(); err != nil {
					return err
				}
			}
			last = delivery
		}
		if last == nil {
			return nil
		}
		return last.DoubleAck(ctx)
	})
	for _, m := range batch {
		s.held.Remove(m.ID)
	}
	s.budget.Release(batch)
	return err
}

func (s *streamSource) Lag(ctx context.Context) (int64, error) {
	info, err := s.consumer.Info(ctx)
	if err != nil {
		return 0, err
	}
	s.checkProgress(info, time.Now())
	return int64(info.NumPending) + int64(info.NumAckPending), nil
}

// checkProgress ends the connection if the server has messages and delivers none. That happens at a message that was
// stored under a higher max_payload and fits no pull request, which the library repeats without a report.
func (s *streamSource) checkProgress(info *jetstream.ConsumerInfo, now time.Time) {
	waits := info.NumPending > 0 && info.NumAckPending == 0 && !info.Paused &&
		info.Config.ReplayPolicy == jetstream.ReplayInstantPolicy
	switch {
	case !waits || info.Delivered.Consumer != s.delivered:
		s.delivered, s.stalledSince = info.Delivered.Consumer, time.Time{}
	case s.stalledSince.IsZero():
		s.stalledSince = now
	case now.Sub(s.stalledSince) > answerTimeout:
		s.fail(fmt.Errorf("the consumer %s has delivered nothing for %v: if its next message exceeds %d bytes, "+
			"raise message_bytes", s.consumerName(), answerTimeout, s.pullBytes))
	}
}

func (s *streamSource) Close() error {
	defer s.pulling.Stop()
	return s.connection.Close()
}
