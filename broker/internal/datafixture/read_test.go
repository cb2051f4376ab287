package main

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The readers list everything that a family holds, through the wire and the admin interface.

func (c *client) readKV(out *facts) {
	for _, keyspace := range list[adminapi.KVRoutes](c, settings.AdminPathKVRoutes, "kv").Routes {
		var begun wire.KVBeginReply
		c.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: keyspace.Route, Mode: wire.KVTxModeReadOnly}, &begun)
		scan := wire.KVScanRequest{Tx: begun.Tx, Route: keyspace.Route}
		for page := (wire.KVScanReply{HasMore: true}); page.HasMore; {
			c.call(wire.TypeKVScan, &scan, &page)
			for _, pair := range page.Pairs {
				out.addPair(keyspace.Route, pair.Key, pair.Value)
				scan.Start, scan.HasStart, scan.StartExclusive = pair.Key, true, true
			}
		}
		c.call(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: begun.Tx, Route: keyspace.Route}, nil)
	}
}

// readSchedules needs a clock that is before the claimed minute.
func (c *client) readSchedules(out *facts) {
	var request wire.ScheduleListV2Request
	for page := (wire.ScheduleListV2Reply{HasMore: true}); page.HasMore; {
		c.call(wire.TypeScheduleListV2, &request, &page)
		for _, entry := range page.Entries {
			out.addSchedule(entry)
		}
		request.Continuation, request.HasContinuation = page.Continuation, true
	}
	var described wire.ScheduleDescribeReply
	for request := (wire.ScheduleDescribeRequest{}); !request.HasAfter || described.HasNext; {
		c.call(wire.TypeScheduleDescribe, &request, &described)
		for _, s := range described.Schedules {
			if s.HasQueue {
				out.addTarget(s)
			}
		}
		request.After, request.HasAfter = described.Next, true
	}
	out.addClaim(must(time.Parse(time.RFC3339, c.everyMinute().NextAt)).Add(-time.Minute))
}

// readStreams also appends a record to each stream, to see where its offsets continue.
func (c *client) readStreams(out *facts) {
	c.readDeletions(out)
	discriminatorAt := map[uint64]string{}
	for _, text := range discriminators {
		filter := wire.StreamConditions{Clauses: []wire.StreamCondition{{Kind: wire.StreamConditionKindSame, Same: wire.StreamConditionSame{Text: text}}}}
		for _, r := range c.readFamily(must(filter.AppendValue(nil))) {
			discriminatorAt[r.offsets[0]] = text
		}
	}
	for _, r := range c.readFamily(nil) {
		r.discriminator = discriminatorAt[r.offsets[0]]
		out.addRecord(r)
	}
	streams, seen := list[adminapi.Streams](c, settings.AdminPathStreams, "stream").Streams, map[string]bool{}
	for _, s := range streams {
		out.addStream(s.Route, s.First, s.Next, s.Bytes)
		for axis, scope := range scopes(s.Route) {
			if !seen[scope] {
				seen[scope] = true
				out.addScope(scope, c.readScope(scope, axis))
			}
		}
	}
	slices.SortFunc(streams, func(a, b adminapi.Stream) int { return strings.Compare(a.Route, b.Route) })
	for _, s := range streams {
		e := c.appendRecords(s.Route, s.Next, record{})
		out.addNextOffsets(s.Route, [3]uint64{e.RealmOffset, e.AreaOffset, e.ResourceOffset})
	}
}

// readDeletions adds nothing for a fixture that was written before streams could be deleted.
func (c *client) readDeletions(out *facts) {
	for _, route := range deletedStreams {
		var ends [3]uint64
		for i, scope := range scopes(route) {
			var located wire.StreamLocateReply
			c.call(wire.TypeStreamLocate, &wire.StreamLocateRequest{Selector: scope}, &located)
			ends[i] = located.Position
		}
		if ends[2] > 0 {
			out.addDeleted(route, ends)
		}
	}
}

func (c *client) readFamily(filter []byte) (records []record) {
	request := wire.StreamReadGlobalRequest{Selector: "stream://**", Limit: 1000, Filter: filter, HasFilter: filter != nil}
	for {
		var reply wire.StreamReadGlobalReply
		c.call(wire.TypeStreamRead, &request, &reply)
		for _, item := range reply.Page.Items {
			if e := item.Content.Stored.Entry; item.Content.Kind == wire.StreamGlobalItemContentKindStored {
				records = append(records, record{
					route: item.ConcreteRoute, body: e.Body, metadata: e.Metadata, createdMs: e.CreatedAt,
					offsets: [4]uint64{e.GlobalOffset, e.RealmOffset, e.AreaOffset, e.ResourceOffset},
				})
			}
		}
		if !reply.Page.HasMore {
			return records
		}
		request.FromOffset = reply.Page.LastGlobal + 1
	}
}

// readScope returns the realm offsets of the records of a realm (axis 0), an area (1) or a stream (2).
func (c *client) readScope(selector string, axis int) (offsets []uint64) {
	request := wire.StreamReadRequest{Selector: selector, Limit: 1000}
	for {
		var reply wire.StreamReadReply
		c.call(wire.TypeStreamRead, &request, &reply)
		page := reply.Page
		for _, item := range page.Items {
			offsets = append(offsets, item.Content.Stored.Entry.RealmOffset)
		}
		if !page.HasMore {
			return offsets
		}
		request.FromOffset = [3]uint64{page.LastRealm, page.LastArea, page.LastResource}[axis] + 1
	}
}

func (c *client) readDeadLetters() (messages []*message) {
	for _, letter := range c.deadLetters() {
		if isJobQueue(letter.Route) {
			continue
		}
		messages = append(messages, &message{
			route: letter.Route, id: must(strconv.ParseUint(letter.ID, 10, 64)), attempts: letter.Attempts,
			body: must(base64.StdEncoding.DecodeString(letter.Body)), deadDue: letter.DueAt,
		})
	}
	return messages
}

// readReadyMessages reserves all ready messages and ends the session. With queue_attempts_max 1 they
// become dead letters, which shows their attempts and keeps them from the next probe.
func (c *client) readReadyMessages(probe time.Duration) (messages []*message) {
	for _, q := range c.queues() {
		if isJobQueue(q.Route) {
			continue
		}
		for batch := c.reserve(q.Route); len(batch) > 0; batch = c.reserve(q.Route) {
			messages = append(messages, &message{route: q.Route, id: batch[0].MessageID, body: batch[0].Body, readyBy: probe})
		}
	}
	c.abandon()
	letters := c.readDeadLetters()
	for _, m := range messages {
		i := slices.IndexFunc(letters, func(letter *message) bool { return letter.id == m.id })
		if i < 0 {
			check(fmt.Errorf("message %d is no dead letter after its attempt", m.id))
		}
		m.attempts = letters[i].attempts - 1
	}
	return messages
}
