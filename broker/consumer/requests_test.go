package consumer_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const end = wire.StreamConsumerStartEnd

func unixMs(after time.Duration) uint64 { return uint64(storetest.Start.Add(after).UnixMilli()) }

// S-90
func TestCreatingAgainChangesNothing(t *testing.T) {
	w := inMemory(t, nil)
	w.append(area+"x", "a b")
	first := creation{Queue: jobs, Selector: "stream://r/*/*", Types: []string{"a", "b"}, HasTypes: true}
	equal(t, w.create(first), 0)
	for want, changes := range map[wire.Code][]func(*creation){
		0: {
			func(*creation) {},
			func(c *creation) { c.Selector = "stream://r/**" },
			func(c *creation) { c.Types = []string{"b", "a", "b"} },
			func(c *creation) { c.Types = []string{"a"} },
			func(c *creation) { c.Window, c.HasWindow, c.Start, c.HasStart = 1, true, end, true },
		},
		wire.CodeStreamConsumerConflict: {
			func(c *creation) { c.Selector = every },
			func(c *creation) { c.Order, c.HasOrder = wire.StreamConsumerOrderNone, true },
			func(c *creation) { c.Types = []string{"a", "c"} },
			func(c *creation) { c.Types, c.HasTypes = nil, false },
			func(c *creation) { c.ExceptTypes, c.HasExceptTypes = []string{"a"}, true },
			func(c *creation) { c.TypePrefix, c.HasTypePrefix = "a", true },
		},
	} {
		for _, change := range changes {
			again := first
			change(&again)
			equal(t, w.create(again), want)
		}
	}
	w.has("a b")
	equal(t, w.info().Window, 10000)
}

// S-90
func TestInvalidDefinitionsAreRejected(t *testing.T) {
	w := inMemory(t, nil)
	for _, c := range []creation{
		{Queue: "queue://r/a/*"},
		{Queue: area + "x"},
		{Queue: jobs + strings.Repeat("x", bounds.StreamConsumerQueueBytesMax+1-len(jobs))},
		{Queue: jobs, Start: end, HasStart: true, Since: 1, HasSince: true},
		{Queue: jobs, Types: []string{"a"}, HasTypes: true, TypePrefix: "b", HasTypePrefix: true},
	} {
		c.Selector = every
		equal(t, w.create(c), wire.CodeStreamInvalidSetting)
	}
	s := w.session()
	const notFound = wire.CodeStreamConsumerNotFound
	equal(t, s.Call(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: jobs}, nil), notFound)
	equal(t, s.Call(wire.TypeStreamSeekConsumer, &seek{Queue: jobs}, nil), notFound)
	equal(t, s.Call(wire.TypeStreamUpdateConsumer, &update{Queue: jobs, Selector: every}, nil), notFound)
	equal(t, w.delete(jobs), false)
	twice := &seek{Queue: jobs, HasSince: true, HasPosition: true}
	equal(t, s.Call(wire.TypeStreamSeekConsumer, twice, nil), wire.CodeStreamInvalidSetting)
}

// S-90, S-91
func TestStartAndSeek(t *testing.T) {
	w := inMemory(t, nil)
	w.append(area+"x", "a")
	w.Advance(time.Minute)
	w.append(area+"y", "b")
	buffered := appending(area+"x", "c")
	buffered.Sync = false
	w.must(wire.TypeStreamAppendBatch, buffered, nil)
	equal(t, w.create(creation{Queue: jobs, Selector: every, Start: end, HasStart: true}), 0)
	w.append(area+"x", "d")
	w.has("d")
	equal(t, w.seek(seek{Since: unixMs(time.Second), HasSince: true}), 1)
	w.has("d b c d")
	equal(t, w.seek(seek{Position: 99, HasPosition: true}), 4)
	equal(t, w.seek(seek{Position: 3, HasPosition: true}), 3)
	equal(t, w.seek(seek{}), 0)
	w.has("d b c d d a b c d")

	const later = jobs + "2"
	equal(t, w.create(creation{Queue: later, Selector: area + "x", Since: unixMs(time.Second), HasSince: true}), 0)
	equal(t, len(w.peek(later)), 2)
}

// S-90, S-91
func TestStartInTheFutureIsRejected(t *testing.T) {
	w := inMemory(t, nil)
	near, far := unixMs(time.Minute), unixMs(time.Minute+time.Millisecond)
	equal(t, w.create(creation{Queue: jobs, Selector: every, Since: far, HasSince: true}), wire.CodeStreamInvalidSetting)
	equal(t, w.create(creation{Queue: jobs, Selector: every, Since: near, HasSince: true}), 0)
	w.append(area+"x", "a")
	equal(t, w.session().Call(wire.TypeStreamSeekConsumer, &seek{Queue: jobs, Since: far, HasSince: true}, nil), wire.CodeStreamInvalidSetting)
	equal(t, w.seek(seek{Since: near, HasSince: true}), 1)
}

// S-91
func TestUpdateAndDeleteLeaveTheJobs(t *testing.T) {
	w := start(t, storetest.Options{})
	w.feed("stream://r/*/x", 1)
	w.append(area+"x", "a b")
	w.append(area+"y", "c d")
	other := &update{Queue: jobs, Selector: every}
	equal(t, w.session().Call(wire.TypeStreamUpdateConsumer, other, nil), wire.CodeStreamInvalidSetting)
	w.must(wire.TypeStreamUpdateConsumer,
		&update{Queue: jobs, Selector: "stream://r/**", ExceptTypes: []string{"c"}, HasExceptTypes: true}, nil)
	w.has("a b d")
	w.PowerCut(0)
	w.append(area+"z", "c e")
	w.has("a b d e")
	equal(t, w.delete(jobs), true)
	w.append(area+"x", "f")
	w.PowerCut(0)
	w.has("a b d e")
	equal(t, w.delete(jobs), false)
	w.Check()
}

// S-90: a replica must not rely on a consumer that a crash can still take.
func TestRepliesWaitForTheFsync(t *testing.T) {
	w := start(t, storetest.Options{})
	w.Stall()
	s, c := w.session(), &creation{Queue: jobs, Selector: every}
	requests := []*storetest.Request{
		s.Send(wire.TypeStreamCreateConsumer, c), s.Send(wire.TypeStreamCreateConsumer, c),
		s.Send(wire.TypeStreamConsumerInfo, &wire.StreamConsumerInfoRequest{Queue: jobs}),
	}
	w.Settle()
	for _, r := range requests {
		equal(t, r.Answered(), false)
	}
	w.Resume()
	for _, r := range requests {
		equal(t, r.Result(nil), 0)
	}
}

func TestLimitsOfAFamily(t *testing.T) {
	w := start(t, storetest.Options{Memory: true, Families: 2, Limits: func(l *bounds.Limits) {
		l.StreamConsumersPerFamilyMax, l.StreamConsumerFamilyBytesMax = 2, 3000
	}})
	numbered := func(i int) creation { return creation{Queue: fmt.Sprint(jobs, i), Selector: every} }
	equal(t, w.create(numbered(1)), 0)
	large := numbered(2)
	large.Selector = area + strings.Repeat("x", 2000)
	equal(t, w.create(large), wire.CodeStreamInvalidSetting)
	equal(t, w.create(numbered(2)), 0)
	grown := &update{Queue: jobs + "2", Selector: every, Types: strings.Fields("a b c d e f g h"), HasTypes: true}
	equal(t, w.session().Call(wire.TypeStreamUpdateConsumer, grown, nil), wire.CodeStreamInvalidSetting)
	w.Limits.StreamConsumerFamilyBytesMax = 1 << 20
	equal(t, w.create(numbered(3)), wire.CodeStreamInvalidSetting)
	equal(t, w.create(numbered(2)), 0)

	neighbour := w.session()
	neighbour.FamilyNumber = 2
	equal(t, neighbour.Call(wire.TypeStreamCreateConsumer, new(numbered(3)), nil), 0)
	equal(t, neighbour.Call(wire.TypeStreamAppendBatch, appending(area+"x", "a"), nil), 0)
	equal(t, len(w.peek(jobs+"1")), 0)
	equal(t, w.delete(jobs+"1"), true)
	equal(t, w.create(numbered(3)), 0)
}
