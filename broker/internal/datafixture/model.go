package main

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// family sends requests and keeps a model of what they store. From the broker it takes only what the
// broker chooses: message ids and times.
type family struct {
	*client
	inFlight  *client // stays open until the kill
	pairs     map[[2]string][]byte
	messages  []*message
	jobs      []*job
	keyedID   uint64 // of the latest message with jobKey
	highestID uint64
	records   []record
	next      map[string]uint64 // offsets by scope; the empty scope is the family
	first     map[string]uint64 // offsets by stream
	schedules map[string]wire.ScheduleEntry

	fencingToken uint64
}

type workload struct {
	families []*family
	fired    time.Time // the minute of the only occurrence
	files    []string  // the facts of fileFamilies, with those of controlFamily

	endingsWriter *client // holds the stream of endings until the kill
}

func newWorkload() *workload {
	w := &workload{}
	for range familyNumbers {
		w.families = append(w.families, &family{
			pairs: map[[2]string][]byte{}, next: map[string]uint64{}, first: map[string]uint64{}, schedules: map[string]wire.ScheduleEntry{},
		})
	}
	return w
}

// each runs a part of the workload in each family.
func (w *workload) each(s site, part func(*family)) {
	for i, f := range w.families {
		f.client = s.dial(familyNumbers[i])
		part(f)
		f.close()
	}
}

// finish runs the second half of the workload, and leaves work in flight.
func (w *workload) finish(s site) {
	w.files = slices.Concat(w.files, writeFiles(s, fileFamilies[1]), writeControl(s), writeSharing(s), writePassing(s),
		w.writeSteering(s), writeFlows(s), writeScope(s), writeStates(s), writeHistory(s), writeResults(s),
		writeJournals(s), writeLives(s), writeRevocations(s), writeFrozen(s))
	w.each(s, (*family).writeSecond)
	w.awaitOccurrence(s)
	w.each(s, (*family).leaveInFlight)
	w.each(s, (*family).leaveUploadInFlight)
}

// awaitOccurrence waits until all families have claimed the next minute, for a live schedule and for one with a queue.
func (w *workload) awaitOccurrence(s site) {
	const margin = 10 * time.Second // for defining the schedules before that minute
	w.fired = time.Now().UTC().Add(margin).Truncate(time.Minute).Add(time.Minute)
	time.Sleep(time.Until(w.fired.Add(-margin)))
	misses := map[*family]uint64{} // of the live one, which has no subscriber
	w.each(s, func(f *family) {
		f.defineYearly(w.fired)
		misses[f] = f.everyMinute().Misses
	})
	time.Sleep(time.Until(w.fired))
	w.each(s, func(f *family) {
		await("an occurrence", func() bool { return f.everyMinute().Misses > misses[f] })
		f.awaitYearly(w.fired)
	})
}

func (w *workload) checkSameMinute() {
	if time.Since(w.fired) >= time.Minute {
		check(errors.New("a second minute may have been claimed; run this again on a machine that is less busy"))
	}
}

// contents returns the text of contents.txt.
func (w *workload) contents(writer string) string {
	lines := slices.Clone(w.files)
	var highestID uint64
	for _, f := range w.families {
		out := facts{number: f.number}
		for key, value := range f.pairs {
			out.addPair(key[0], []byte(key[1]), value)
		}
		slices.SortStableFunc(f.messages, func(a, b *message) int { return int(a.readyBy.Hours() - b.readyBy.Hours()) })
		out.addMessages(f.messages)
		f.describeJobs(&out)
		f.describeStreams(&out)
		for _, entry := range f.schedules {
			out.addSchedule(entry)
		}
		f.describeYearly(&out, w.fired)
		out.addClaim(w.fired)
		out.addLeases(time.Duration(leaseTTL(f.number))*time.Second, f.fencingToken)
		lines, highestID = append(lines, out.lines...), max(highestID, f.highestID)
	}
	return fmt.Sprintf(header, writer, w.fired.Format(time.RFC3339), highestID) + joinLines(lines)
}

func (f *family) describeStreams(out *facts) {
	reads, bytes := map[string][]uint64{}, map[string]uint64{}
	for _, r := range f.records {
		if r.offsets[3] < f.first[r.route] {
			continue
		}
		out.addRecord(r)
		bytes[r.route] += uint64(len(r.body) + len(r.metadata) + len(r.discriminator))
		for _, scope := range scopes(r.route) {
			reads[scope] = append(reads[scope], r.offsets[1])
		}
	}
	next, first := maps.Clone(f.next), maps.Clone(f.first)
	describeDeletions(out, next, first)
	for scope := range next {
		if scope != "" {
			out.addScope(scope, reads[scope])
		}
	}
	for _, route := range slices.Sorted(maps.Keys(first)) {
		out.addStream(route, f.first[route], next[route], bytes[route])
		out.addNextOffsets(route, takeOffsets(next, route))
	}
}

// takeOffsets returns the next offsets in the realm, area and stream of a route, and advances them.
func takeOffsets(next map[string]uint64, route string) (offsets [3]uint64) {
	for i, scope := range scopes(route) {
		offsets[i] = next[scope]
		next[scope]++
	}
	return offsets
}

func (f *family) transact(route string, typ wire.MessageType, request func(tx uint64) rawclient.Encoder) {
	var begun wire.KVBeginReply
	f.call(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadWrite, Persistence: wire.KVPersistenceSync}, &begun)
	f.call(typ, request(begun.Tx), nil)
	f.call(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: begun.Tx, Route: route}, nil)
}

func (f *family) put(route, key string, value []byte) {
	f.transact(route, wire.TypeKVPut, func(tx uint64) rawclient.Encoder {
		return &wire.KVPutRequest{Tx: tx, Route: route, Key: []byte(key), Value: value}
	})
	f.pairs[[2]string{route, key}] = value
}

// putExpiring stores a key that outlives every probe.
func (f *family) putExpiring(route, key string, value []byte) {
	f.call(wire.TypeKVWrite, &wire.KVWriteRequest{
		Route: route, Key: []byte(key), Value: value, Sync: true, TTL: bounds.KVTTLMsMax, HasTTL: true,
	}, nil)
	f.pairs[[2]string{route, key}] = value
}

func (f *family) delete(route, key string) {
	f.transact(route, wire.TypeKVDelete, func(tx uint64) rawclient.Encoder {
		return &wire.KVDeleteRequest{Tx: tx, Route: route, Key: []byte(key)}
	})
	delete(f.pairs, [2]string{route, key})
}

func (f *family) deleteRange(route, start, end string) {
	f.transact(route, wire.TypeKVDeleteRange, func(tx uint64) rawclient.Encoder {
		return &wire.KVDeleteRangeRequest{Tx: tx, Route: route, Start: []byte(start), End: []byte(end)}
	})
	maps.DeleteFunc(f.pairs, func(k [2]string, _ []byte) bool { return k[0] == route && start <= k[1] && k[1] < end })
}

func (f *family) send(route string, body []byte, delay time.Duration) *message {
	m := &message{route: route, id: f.enqueue(route, body, delay), body: body}
	m.readyBy = probes[slices.IndexFunc(probes, func(probe time.Duration) bool { return probe >= delay })]
	f.messages, f.highestID = append(f.messages, m), m.id
	return m
}

// fail uses up attempts of the only ready message of a queue.
func (f *family) fail(m *message, attempts uint32) {
	for m.attempts < attempts {
		worker := f.site.dial(f.number)
		await("a redelivery", func() bool { return len(worker.reserve(m.route)) > 0 })
		worker.abandon()
		m.attempts++
	}
	for _, letter := range f.deadLetters() {
		if letter.ID == fmt.Sprint(m.id) {
			m.deadDue = letter.DueAt
		}
	}
}

// complete removes the first message of a queue.
func (f *family) complete(route string) {
	reserved := f.reserve(route)[0]
	f.call(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: route, MessageID: reserved.MessageID, Token: reserved.Token}, nil)
	f.messages = slices.DeleteFunc(f.messages, func(m *message) bool { return m.id == reserved.MessageID })
}

func (f *family) commit(route string, records ...record) {
	created := f.appendRecords(route, f.next[route], records...).CreatedAt
	if f.next[route] == 0 {
		f.first[route] = 0
	}
	for _, r := range records {
		at := takeOffsets(f.next, route)
		r.route, r.createdMs, r.offsets = route, created, [4]uint64{f.next[""], at[0], at[1], at[2]}
		f.next[""]++
		f.records = append(f.records, r)
	}
}

// drop removes the records of a stream before an offset.
func (f *family) drop(route string, before uint64) {
	admin[adminapi.Changed](f.client, http.MethodPost, settings.AdminPathStreamDrop, url.Values{"selector": {route}, "before": {fmt.Sprint(before)}})
	f.first[route] = before
}

func (f *family) define(route, cron string, mode wire.ScheduleDeliveryMode, payload []byte) {
	f.call(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: route, Cron: cron, Mode: mode, Payload: payload}, nil)
	f.schedules[route] = wire.ScheduleEntry{Route: route, Cron: cron, Mode: mode, Payload: payload}
}

func (f *family) cancel(route string) {
	f.call(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: route}, nil)
	delete(f.schedules, route)
}
