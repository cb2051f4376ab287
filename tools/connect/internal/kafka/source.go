package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

type sourceSpec struct {
	topicSpec
	owner kind.Owner
}

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	return sourceSpec{readTopic(f, o), kind.ReadOwner(f)}
}

// For implements kind.Positioned.
func (spec sourceSpec) For(identity string) kind.SourceSpec {
	spec.owner.Identity = identity
	return spec
}

func (s sourceSpec) Claim() kind.Proof {
	proof := kind.Proof{Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed}
	if s.Suppress {
		proof.Assumes = "the topic has an id, as it has since Kafka 2.8"
	}
	return proof
}

type source struct {
	sourceSpec
	client  *kgo.Client
	offsets *offsets
	markers markers

	// Only Receive uses the remaining fields.
	next    positions
	handed  positions // after the last message of each partition, which transaction markers may follow
	ready   []kind.Message
	checked time.Time
}

// position is a message's token: what to commit once the message is in the queue.
type position struct {
	partition int32
	next      kgo.EpochOffset
}

// group returns the consumer group under which the connector commits its offsets.
func (spec sourceSpec) group() string { return "fitz-" + spec.Name }

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	options, err := spec.limitFetches()
	if err != nil {
		return nil, err
	}
	client, err := spec.newClient(e, append(options,
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...) // which repeats records rather than skip any
	if err != nil {
		return nil, err
	}
	o := &offsets{client: client, group: spec.group(), topic: spec.topic, owner: spec.owner}
	if o.layout, err = spec.describe(ctx, client); err == nil {
		err = o.load(ctx)
	}
	if err == nil {
		err = o.claim(ctx)
	}
	if err != nil {
		client.Close()
		return nil, err
	}
	s := &source{sourceSpec: spec, client: client, offsets: o, next: o.snapshot()}
	s.markers.partitions = map[int32]*scan{}
	if s.markers.client, err = spec.newClient(e); err != nil { // it connects at its first request
		client.Close()
		return nil, err
	}
	s.checked = time.Now()
	starts := map[int32]kgo.Offset{}
	for partition := range o.partitions {
		starts[partition] = kgo.NewOffset().AtStart()
		if at, ok := s.next[partition]; ok {
			starts[partition] = kgo.NewOffset().At(at.Offset).WithEpoch(at.Epoch)
		}
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{spec.topic: starts})
	return s, nil
}

func (s *source) Proof() kind.Proof {
	proof := s.Claim()
	proof.Assumes = ""
	if s.offsets.id == [16]byte{} {
		proof.Duplicates = kind.Possible
		proof.WhyDuplicates = "the topic has no id, so a recreated one would repeat the keys"
	}
	return proof
}

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	for len(s.ready) == 0 {
		if err := s.check(ctx); err != nil {
			return nil, err
		}
		if err := s.poll(ctx, limit); err != nil {
			return nil, err
		}
	}
	n := min(limit, len(s.ready)) // the report of a gap can exceed the limit
	batch := s.ready[:n:n]
	s.ready = slices.Clone(s.ready[n:])
	return batch, nil
}

func (s *source) check(ctx context.Context) error {
	if time.Since(s.checked) < checkInterval {
		return nil
	}
	current, err := s.describe(ctx, s.client)
	if err != nil {
		return err
	}
	if current != s.offsets.layout {
		return errTopicChanged
	}
	s.checked = time.Now()
	return s.offsets.commit(ctx, s.passedMarkers())
}

// passedMarkers returns the positions after the transaction markers that no unacknowledged message precedes. No Ack
// would commit them.
func (s *source) passedMarkers() positions {
	passed, committed := positions{}, s.offsets.snapshot()
	for partition, next := range s.next {
		last, found := s.handed[partition]
		if next != committed[partition] && (!found || last == committed[partition]) {
			passed[partition] = next
			delete(s.handed, partition)
		}
	}
	return passed
}

func (s *source) poll(ctx context.Context, limit int) error {
	limited, cancel := context.WithTimeout(ctx, checkInterval)
	defer cancel()
	fetches := s.client.PollRecords(limited, limit)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for _, failed := range fetches.Errors() {
		if large, ok := errors.AsType[*kgo.ErrDecompressTooLarge](failed.Err); ok {
			return fmt.Errorf("topic %s, partition %d: the batch at offset %d decompresses to more than %d bytes: "+
				"raise in_flight times message_bytes", s.topic, failed.Partition, large.Offset, s.batchLimit())
		}
		// After a truncated log the library continues where it diverged, so no record that Kafka still has is missed.
		_, truncated := errors.AsType[*kgo.ErrDataLoss](failed.Err)
		if !truncated && !errors.Is(failed.Err, errFetchFull) && !errors.Is(failed.Err, context.DeadlineExceeded) {
			return fmt.Errorf("topic %s, partition %d: %w", s.topic, failed.Partition, failed.Err)
		}
	}
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			if topic.TopicID != [16]byte{} && topic.TopicID != s.offsets.id {
				return errTopicChanged
			}
			for _, partition := range topic.Partitions {
				s.add(partition)
			}
		}
	}
	return nil
}

// add converts fetched records. If retention has deleted records before them that were never read, a dead letter
// reports the gap. A transaction's marker has an offset too, and only moves the position.
func (s *source) add(p kgo.FetchPartition) {
	if len(p.Records) == 0 {
		return
	}
	start := min(p.LogStartOffset, p.Records[0].Offset)
	if at, known := s.next[p.Partition]; known && at.Offset < start {
		s.next[p.Partition] = kgo.EpochOffset{Epoch: -1, Offset: start}
		s.hand(p.Partition, kind.Message{
			ID: fmt.Sprintf("%x/%d/gap/%d", s.offsets.id, p.Partition, at.Offset),
			Problem: fmt.Errorf("the offsets %d to %d of partition %d were deleted from the topic before they were read",
				at.Offset, start-1, p.Partition),
		})
	}
	first := len(s.ready)
	for _, r := range p.Records {
		s.next[p.Partition] = kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
		if r.Attrs.IsTransactional() {
			s.markers.seen.Store(true)
		}
		if !r.Attrs.IsControl() {
			s.hand(p.Partition, kind.Message{
				Headers: headers(r), Body: r.Value, Tombstone: r.Value == nil,
				// A truncated log uses offsets again, in a later leader epoch.
				ID: fmt.Sprintf("%x/%d/%d/%d", s.offsets.id[:], p.Partition, r.LeaderEpoch, r.Offset),
			})
		} else if len(s.ready) > first {
			s.advance(p.Partition)
		}
	}
}

// hand adds a message for Receive.
func (s *source) hand(partition int32, m kind.Message) {
	m.Topic = s.topic
	s.ready = append(s.ready, m)
	s.advance(partition)
}

// advance makes the acknowledgement of the last ready message commit all that has been read of its partition.
func (s *source) advance(partition int32) {
	if s.handed == nil {
		s.handed = positions{}
	}
	s.handed[partition] = s.next[partition]
	s.ready[len(s.ready)-1].Token = position{partition, s.next[partition]}
}

func (s *source) Ack(ctx context.Context, batch []kind.Message) error {
	changed := positions{}
	for _, m := range batch {
		at := m.Token.(position)
		changed[at.partition] = at.next
	}
	return s.offsets.commit(ctx, changed)
}

// Lag counts the offsets after the committed ones, without those that are known to hold no message.
func (s *source) Lag(ctx context.Context) (lag int64, err error) {
	backlog, err := s.offsets.backlog(ctx)
	for _, unread := range backlog {
		lag += unread.to - unread.from
	}
	if err != nil || !s.markers.seen.Load() {
		return lag, err
	}
	empty, err := s.markers.count(ctx, s.offsets, backlog)
	return lag - empty, err
}

func (s *source) Close() error {
	s.client.Close()
	s.markers.client.Close()
	return nil
}
