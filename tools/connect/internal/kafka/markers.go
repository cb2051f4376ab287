package kafka

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// spansMax limits the spans that a source remembers, to 1 MiB. It looks further ahead once it has
// passed some.
const spansMax = 1 << 16

// The parts of a record batch that markers reads.
const (
	batchPrefixBytes = 12 // the first offset and the length
	magicIndex       = 16
	transactionalBit = 0x10
	controlBit       = 0x20
)

// span is the offsets from from to just before to.
type span struct{ from, to int64 }

// markers finds the offsets in a backlog that hold no message: transaction markers and aborted
// records. Kafka does not count them, so each look at the lag reads the batch headers of one more
// fetch.
type markers struct {
	seen atomic.Bool // the source has read a transaction's record; other topics are not read twice

	// Only Lag uses the remaining fields.
	client     *kgo.Client // of its own, because a fetch would wait behind the source's long poll
	partitions map[int32]*scan
}

// scan is what is known about the backlog of one partition.
type scan struct {
	next  int64  // the first offset that was not examined
	empty []span // ascending
}

// count returns how many offsets of a backlog are known to hold no message.
func (m *markers) count(ctx context.Context, o *offsets, backlog map[int32]span) (count int64, err error) {
	wanted, spans := map[int32][]kmsg.FetchRequestTopicPartition{}, 0 // by broker
	for partition, unread := range backlog {                          // in random order, so that each partition gets its share of a fetch
		s := m.partitions[partition]
		if s == nil || s.next > unread.to { // the log was truncated
			s = &scan{}
			m.partitions[partition] = s
		}
		s.forgetBefore(unread.from)
		spans += len(s.empty)
		leader, _, _ := o.client.PartitionLeader(o.topic, partition) // -1 until the next look, if it has none
		if s.next < unread.to && leader >= 0 {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, s.next, fetchBytesMax
			wanted[leader] = append(wanted[leader], p)
		}
	}
	if spans < spansMax {
		for broker, partitions := range wanted {
			if err := m.fetch(ctx, o, broker, partitions); err != nil {
				return 0, err
			}
		}
	}
	for partition, unread := range backlog {
		for _, empty := range m.partitions[partition].empty {
			count += max(0, min(empty.to, unread.to)-max(empty.from, unread.from))
		}
	}
	return count, nil
}

func (m *markers) fetch(ctx context.Context, o *offsets, broker int32, wanted []kmsg.FetchRequestTopicPartition) error {
	request := kmsg.NewPtrFetchRequest()
	request.MaxBytes, request.IsolationLevel = fetchBytesMax, 1 // read_committed, which lists aborted transactions
	request.Topics = []kmsg.FetchRequestTopic{{Topic: o.topic, TopicID: o.id, Partitions: wanted}}
	response, err := request.RequestWith(ctx, m.client.Broker(int(broker)))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("topic %s: %w", o.topic, err)
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("topic %s, partition %d: %w", o.topic, p.Partition, err)
			}
			if s := m.partitions[p.Partition]; s != nil {
				s.examine(p)
			}
		}
	}
	return nil
}

// forgetBefore drops what the source has passed.
func (s *scan) forgetBefore(offset int64) {
	s.next = max(s.next, offset)
	s.empty = slices.DeleteFunc(s.empty, func(empty span) bool { return empty.to <= offset })
}

// examine reads the headers of fetched batches, without decompressing their records.
func (s *scan) examine(p kmsg.FetchResponseTopicPartition) {
	aborted := map[int64][]int64{} // the first offsets of each producer's aborted transactions, ascending
	for _, t := range p.AbortedTransactions {
		aborted[t.ProducerID] = append(aborted[t.ProducerID], t.FirstOffset)
	}
	for rest := p.RecordBatches; len(rest) > magicIndex; {
		size := batchPrefixBytes + int64(binary.BigEndian.Uint32(rest[batchPrefixBytes-4:]))
		if size > int64(len(rest)) { // a fetch can end within a batch
			return
		}
		var batch kmsg.RecordBatch
		if rest[magicIndex] < 2 || batch.ReadFrom(rest[:size]) != nil { // an older format, which has no transactions
			batch = kmsg.RecordBatch{FirstOffset: int64(binary.BigEndian.Uint64(rest))}
		}
		rest = rest[size:]
		starts := aborted[batch.ProducerID]
		isAborted := batch.Attributes&transactionalBit != 0 && len(starts) > 0 && starts[0] <= batch.FirstOffset
		isMarker := batch.Attributes&controlBit != 0
		if isAborted && isMarker {
			aborted[batch.ProducerID] = starts[1:]
		}
		end := batch.FirstOffset + int64(batch.LastOffsetDelta) + 1
		if (isAborted || isMarker) && end > s.next {
			s.empty = append(s.empty, span{max(batch.FirstOffset, s.next), end})
		}
		s.next = max(s.next, end)
	}
}
