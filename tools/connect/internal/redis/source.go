package redis

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

const (
	// reader is the consumer's name on every runner, so each finds the pending entries of the one before.
	reader = "runner"
	// sweepInterval is the time between two reads of the pending entries. The last read of a runner that has lost
	// its lease can add some at any time.
	sweepInterval = 5 * time.Second
	newEntries    = ">"
)

type sourceSpec struct{ streamSpec }

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec { return sourceSpec{readStream(f, o)} }

func (sourceSpec) Claim() kind.Proof {
	return kind.Proof{Delivery: kind.AtLeastOnce, Duplicates: kind.Suppressed}
}

type source struct {
	sourceSpec
	reads, acks, lags *connection // one for each goroutine, because a read blocks its connection
	group             string
	held              remote.Held

	cursor    string // newEntries, or the id after which a sweep continues
	nextSweep time.Time
}

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (_ kind.Source, err error) {
	s := &source{sourceSpec: spec, cursor: "0"}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	for _, c := range []**connection{&s.reads, &s.acks, &s.lags} {
		if *c, err = connect(ctx, e); err != nil {
			return nil, err
		}
	}
	if err := s.join(ctx); err != nil {
		return nil, fmt.Errorf("stream %q: %w", s.stream, err)
	}
	return s, nil
}

// join finds the connector's group, or creates it and the stream. A recreated stream can repeat entry ids, and has no
// identity of its own. The group is deleted with its stream, so the random part of its name serves as one.
func (s *source) join(ctx context.Context) error {
	groups, err := s.groups(ctx)
	if err != nil && !redis.HasErrorPrefix(err, "no such key") {
		return err
	}
	prefix := "fitz-" + s.Name + ":"
	for _, group := range groups {
		if name, _ := group["name"].(string); strings.HasPrefix(name, prefix) {
			s.group = name
			return nil
		}
	}
	s.group = prefix + rand.Text()
	return s.reads.run(ctx, func(p redis.Pipeliner) { p.XGroupCreateMkStream(ctx, s.stream, s.group, "0") })
}

// groups returns the reply to XINFO GROUPS. The library's typed reply would report a lag of 0 where Redis has none.
func (s *source) groups(ctx context.Context) (groups []map[string]any, err error) {
	var info *redis.Cmd
	err = s.lags.run(ctx, func(p redis.Pipeliner) { info = p.Do(ctx, "xinfo", "groups", s.stream) })
	list, _ := info.Slice()
	for _, item := range list {
		pairs, _ := item.([]any)
		group := map[string]any{}
		for i := 1; i < len(pairs); i += 2 {
			group[fmt.Sprint(pairs[i-1])] = pairs[i]
		}
		groups = append(groups, group)
	}
	return groups, err
}

func (s *source) Proof() kind.Proof { return s.Claim() }

func (s *source) Receive(ctx context.Context, limit int) (batch []kind.Message, err error) {
	for len(batch) == 0 {
		if s.cursor == newEntries && time.Now().After(s.nextSweep) {
			s.cursor = "0"
		}
		sweeping := s.cursor != newEntries
		var held map[string]bool
		if sweeping {
			held = s.held.Snapshot() // before the read, which can return an entry that is acknowledged meanwhile
		}
		entries, err := s.read(ctx, limit)
		if err != nil {
			return nil, err
		}
		for _, entry := range entries {
			if sweeping {
				s.cursor = entry.ID
			}
			if !held[entry.ID] {
				s.held.Add(entry.ID)
				batch = append(batch, s.convert(entry))
			}
		}
		if sweeping && len(entries) < limit {
			s.cursor, s.nextSweep = newEntries, time.Now().Add(sweepInterval)
		}
	}
	return batch, nil
}

// read returns the entries at the cursor.
func (s *source) read(ctx context.Context, limit int) ([]redis.XMessage, error) {
	var read *redis.XStreamSliceCmd
	err := s.reads.run(ctx, func(p redis.Pipeliner) {
		read = p.XReadGroup(ctx, &redis.XReadGroupArgs{
			Group: s.group, Consumer: reader, Streams: []string{s.stream, s.cursor},
			Count: int64(limit), Block: sweepInterval,
		})
	})
	if errors.Is(err, redis.Nil) { // no entry arrived in time
		return nil, nil
	}
	if err != nil || len(read.Val()) == 0 {
		return nil, err
	}
	return read.Val()[0].Messages, nil
}

func (s *source) convert(entry redis.XMessage) kind.Message {
	m := kind.Message{Topic: s.stream, ID: s.group + "/" + entry.ID, Token: entry.ID}
	body, found := entry.Values[s.field].(string)
	switch {
	case entry.Values == nil:
		m.Problem = fmt.Errorf("the entry %s was deleted from the stream before it was stored in the queue", entry.ID)
		return m
	case !found && !s.Envelope:
		m.Problem = fmt.Errorf("the entry %s has no field %q", entry.ID, s.field)
		m.Body, _ = json.Marshal(entry.Values) // strings always encode
		return m
	}
	m.Body = []byte(body)
	delete(entry.Values, s.field)
	if len(entry.Values) > 0 {
		m.Headers = make(map[string]string, len(entry.Values))
		for name, value := range entry.Values {
			m.Headers[name], _ = value.(string)
		}
	}
	return m
}

func (s *source) Ack(ctx context.Context, batch []kind.Message) error {
	ids := make([]string, len(batch))
	for i, m := range batch {
		ids[i] = m.Token.(string)
	}
	err := s.acks.run(ctx, func(p redis.Pipeliner) { p.XAck(ctx, s.stream, s.group, ids...) })
	for _, id := range ids {
		s.held.Remove(id)
	}
	return err
}

func (s *source) Lag(ctx context.Context) (int64, error) {
	groups, err := s.groups(ctx)
	for _, group := range groups {
		pending, _ := group["pending"].(int64)
		if lag, known := group["lag"].(int64); known && group["name"] == s.group {
			return lag + pending, nil
		}
	}
	return kind.UnknownLag, err
}

func (s *source) Close() error {
	for _, c := range []*connection{s.reads, s.acks, s.lags} {
		if c != nil {
			c.close()
		}
	}
	return nil
}
