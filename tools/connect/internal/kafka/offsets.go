package kafka

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/fitzwire/fitz/tools/connect/internal/kind"
)

const (
	// stampPrefix and the topic's id are the metadata of a committed offset. A commit can arrive after the topic was
	// created again, and must not skip the new topic's records.
	stampPrefix = "fitz-connect "
	// ownerPrefix, the identity of the tenant and a space precede that stamp.
	ownerPrefix = "owner="
	// renewInterval is how often unchanged offsets are committed again. Kafka expires those of a group without members.
	renewInterval = time.Hour
)

// The timestamps with which ListOffsets asks for the two ends of a partition.
const (
	logEnd   = -1
	logStart = -2
)

// positions holds the next offset to read, by partition.
type positions map[int32]kgo.EpochOffset

// offsets are a connector's committed offsets in one topic. The connector commits them without joining the group:
// its lease already excludes a second reader, and a killed member would stall the group for its session timeout.
type offsets struct {
	layout
	client       *kgo.Client
	group, topic string
	owner        kind.Owner
	marks        []string // the owners that load has found, one for each offset that has any

	mu        sync.Mutex // held during a commit, so that commits arrive in order
	committed positions
	renewed   time.Time
}

func (o *offsets) stamp() string { return stampPrefix + hex.EncodeToString(o.id[:]) }

// splitMetadata returns the parts of an offset's metadata. An operator's offset has neither.
func splitMetadata(metadata *string) (owner, stamp string) {
	if metadata == nil {
		return "", ""
	}
	if rest, marked := strings.CutPrefix(*metadata, ownerPrefix); marked {
		owner, stamp, _ = strings.Cut(rest, " ")
		return owner, stamp
	}
	return "", *metadata
}

// claim marks the offsets as the owner's, unless they are another tenant's. A partition without an offset gets -1, which
// means none and still carries the mark.
func (o *offsets) claim(ctx context.Context) error {
	for _, mark := range o.marks {
		if err := o.owner.Check(mark); err != nil {
			return fmt.Errorf("group %s: %w", o.group, err)
		}
	}
	all := positions{}
	for partition := range o.partitions {
		all[partition] = kgo.EpochOffset{Epoch: -1, Offset: -1}
	}
	maps.Copy(all, o.committed)
	return o.store(ctx, all)
}

func (o *offsets) load(ctx context.Context) error {
	topic := kmsg.OffsetFetchRequestTopic{Topic: o.topic}
	for partition := range o.partitions {
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group, request.Topics = o.group, []kmsg.OffsetFetchRequestTopic{topic}
	response, err := request.RequestWith(ctx, o.client)
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("group %s: %w", o.group, err)
	}
	o.committed = positions{}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("group %s: %w", o.group, err)
			}
			owner, stamp := splitMetadata(p.Metadata)
			if strings.HasPrefix(stamp, stampPrefix) && stamp != o.stamp() { // of an earlier topic with this name
				continue
			}
			if owner != "" {
				o.marks = append(o.marks, owner)
			}
			if p.Offset >= 0 {
				o.committed[p.Partition] = kgo.EpochOffset{Epoch: p.LeaderEpoch, Offset: p.Offset}
			}
		}
	}
	return nil
}

// commit stores the changed positions, and all others too if they are due for renewal.
func (o *offsets) commit(ctx context.Context, changed positions) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	maps.Copy(o.committed, changed)
	if time.Since(o.renewed) > renewInterval {
		changed, o.renewed = o.committed, time.Now()
	}
	if len(changed) == 0 {
		return nil
	}
	return o.store(ctx, changed)
}

// store sends positions to the group's coordinator.
func (o *offsets) store(ctx context.Context, changed positions) error {
	metadata := ownerPrefix + o.owner.Identity + " " + o.stamp()
	topic := kmsg.OffsetCommitRequestTopic{Topic: o.topic, TopicID: o.id}
	for partition, at := range changed {
		p := kmsg.NewOffsetCommitRequestTopicPartition()
		p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = partition, at.Offset, at.Epoch, &metadata
		topic.Partitions = append(topic.Partitions, p)
	}
	request := kmsg.NewPtrOffsetCommitRequest()
	request.Group, request.Topics = o.group, []kmsg.OffsetCommitRequestTopic{topic}
	response, err := request.RequestWith(ctx, o.client)
	if err != nil {
		return fmt.Errorf("committing offsets of the group %s: %w", o.group, err)
	}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return fmt.Errorf("committing offsets of the group %s: %w", o.group, err)
			}
		}
	}
	return nil
}

func (o *offsets) snapshot() positions {
	o.mu.Lock()
	defer o.mu.Unlock()
	return maps.Clone(o.committed)
}

// backlog returns the offsets after the committed ones, by partition.
func (o *offsets) backlog(ctx context.Context) (map[int32]span, error) {
	committed := o.snapshot()
	starts, err := o.list(ctx, logStart)
	if err != nil {
		return nil, err
	}
	ends, err := o.list(ctx, logEnd)
	backlog := map[int32]span{}
	for partition, end := range ends {
		backlog[partition] = span{min(end, max(starts[partition], committed[partition].Offset)), end}
	}
	return backlog, err
}

// list returns one end of every partition.
func (o *offsets) list(ctx context.Context, end int64) (map[int32]int64, error) {
	topic := kmsg.ListOffsetsRequestTopic{Topic: o.topic}
	for partition := range o.partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = partition, end
		topic.Partitions = append(topic.Partitions, p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{topic}
	response, err := request.RequestWith(ctx, o.client)
	if err != nil {
		return nil, err
	}
	listed := map[int32]int64{}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("topic %s, partition %d: %w", o.topic, p.Partition, err)
			}
			listed[p.Partition] = p.Offset
		}
	}
	return listed, nil
}
