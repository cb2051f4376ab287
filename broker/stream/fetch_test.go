package stream_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// fetch is a FETCH.
type fetch struct{ wire.StreamFetchRequest }

func after(selector string, position uint64) fetch {
	return fetch{wire.StreamFetchRequest{Selector: scheme + selector, Position: position, Limit: bounds.StreamReadItemsMax}}
}

func (q fetch) until(offset uint64) fetch {
	q.Until, q.HasUntil = offset, true
	return q
}

func (q fetch) waiting() fetch {
	q.Wait = 10_000
	return q
}

func (q fetch) strict() fetch {
	q.FailOnRemoved = true
	return q
}

func (q fetch) only(discriminator string) fetch {
	q.Filter, q.HasFilter = domain.Encode(&wire.StreamConditions{Clauses: []wire.StreamCondition{same(discriminator)}}), true
	return q
}

type fetched struct{ wire.StreamFetchReply }

// String has the bodies, the next position, the end, and the removed offsets after a minus.
func (p *fetched) String() string {
	var text strings.Builder
	for _, r := range p.Records {
		fmt.Fprintf(&text, "%s ", r.Body)
	}
	fmt.Fprintf(&text, "@%d/%d", p.Next, p.End)
	if p.Removed > 0 {
		fmt.Fprintf(&text, " -%d", p.Removed)
	}
	return text.String()
}

func (c client) sendFetch(q fetch) *storetest.Request {
	return c.Send(wire.TypeStreamFetch, &q.StreamFetchRequest)
}

func (c client) tryFetch(q fetch) wire.Code {
	c.t.Helper()
	return c.Call(wire.TypeStreamFetch, &q.StreamFetchRequest, nil)
}

func (c client) fetch(q fetch) *fetched {
	c.t.Helper()
	var p fetched
	c.must(c.Call(wire.TypeStreamFetch, &q.StreamFetchRequest, &p))
	return &p
}

func (c client) expectFetch(q fetch, want string) {
	c.t.Helper()
	equal(c.t, fmt.Sprint(q.Selector, " from ", q.Position), c.fetch(q).String(), want)
}

func (c client) expectFetched(r *storetest.Request, want string) {
	c.t.Helper()
	var p fetched
	c.must(r.Result(&p))
	equal(c.t, "page", p.String(), want)
}

// locate returns the position of a time since the start of the world, or of the end.
func (c client) locate(selector string, since ...time.Duration) uint64 {
	c.t.Helper()
	request := wire.StreamLocateRequest{Selector: scheme + selector, HasSince: len(since) > 0}
	if request.HasSince {
		request.Since = uint64(storetest.Start.Add(since[0]).UnixMilli())
	}
	var reply wire.StreamLocateReply
	c.must(c.Call(wire.TypeStreamLocate, &request, &reply))
	return reply.Position
}

// S-73
func TestFetchEndsAtItsLimits(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to(log, "a", "d:b", "c"))
	w.put(to("r/a/y", "e", "f").buffered())
	w.expectFetch(after("r/a/*", 1), "b c e f @5/5")
	w.expectFetch(after("**", 1).until(4), "b c e @4/5")
	w.expectFetch(after("*/*/x", 0).until(4), "a b c @4/5")
	w.expectFetch(after(log, 0).until(1), "a @1/3")
	w.expectFetch(after(log, 2).until(1).waiting(), "@2/3")
	w.expectFetch(after(log, 0).only("d"), "b @3/3")
	w.expectFetch(after(log, 9), "@9/3")
	w.expectFetch(after("no/such/stream", 0), "@0/0")
	for selector, want := range map[string]bool{"**": true, "r/**": false} {
		equal(t, "global offset", w.fetch(after(selector, 0)).Records[0].HasGlobalOffset, want)
	}
}

// S-74
func TestFollowerGetsARecordOnceItIsDurable(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to(log, "a"))
	exact, wide, filtered := w.sendFetch(after(log, 1).waiting()), w.sendFetch(after("*/*/x", 1).waiting()), w.sendFetch(after(log, 0).only("d").waiting())
	w.put(to("r/a/y", "other"))
	w.must(w.delete("r/a/y")) // no loss to the follower of */*/x
	w.Stall()
	w.sendBatch(to(log, "d:b"))
	w.Settle()
	during := w.sendFetch(after(log, 1).waiting())
	w.expectFetch(after(log, 0).waiting(), "a @1/1")
	equal(t, "parked", w.Metric("fitz_stream_followers_waiting"), 4)
	w.Resume() // and no time passes
	w.expectFetched(exact, "b @2/2")
	w.expectFetched(wide, "b @3/3")
	w.expectFetched(filtered, "b @2/2")
	w.expectFetched(during, "b @2/2")

	w.put(to(log, "c").buffered())
	w.expectFetch(after(log, 2).waiting(), "c @3/3")
}

// S-74
func TestParkedFetchEnds(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) {
		l.StreamFollowersPerSessionMax, l.StreamFollowersBytesMax = 2, 3*int64(domain.CommandOverhead+len(scheme+log))
	})
	q, leaver := after("*/*/x", 0).waiting(), w.connect()
	cancelled, expiring := w.sendFetch(q), w.sendFetch(q)
	equal(t, "third of a session", w.tryFetch(q), wire.CodeStreamBusy)
	leaver.sendFetch(q)
	equal(t, "fourth of a family", leaver.tryFetch(q), wire.CodeStreamBusy)
	leaver.End()
	equal(t, "CANCEL", cancelled.Cancel(), true)
	equal(t, "cancelled", cancelled.Result(nil), wire.CodeRequestCancelled)
	w.put(to("r/a/y", "other"))
	w.Advance(10*time.Second - time.Millisecond)
	equal(t, "parked", w.Metric("fitz_stream_followers_waiting"), 1)
	w.Advance(domain.WheelTick + time.Millisecond)
	w.expectFetched(expiring, "@1/1")
}

// S-74, W-96
func TestFollowersAreWokenInSlices(t *testing.T) {
	w := newWorld(t, func(l *bounds.Limits) { l.FanoutSliceMax = 2 })
	var requests []*storetest.Request
	for range 7 {
		requests = append(requests, w.sendFetch(after("r/**", 0).waiting()))
	}
	w.put(to(log, "a"))
	for _, r := range requests {
		w.expectFetched(r, "a @1/1")
	}
}

// S-75
func TestFetchReportsRemovedRecords(t *testing.T) {
	w := newWorld(t, nil, "r/a/y=age=1500ms")
	w.put(to(log, "a"))
	w.put(to("r/a/y", "x", "x"))
	w.put(to(log, "b"))
	w.Advance(1500 * time.Millisecond)
	w.expectFetch(after("*/*/x", 0), "a b @4/4") // the others are known not to match while they are stored
	for range 2 {                                // expired, and then removed
		w.expectFetch(after("r/a/y", 1).waiting(), "@2/2 -1")
		w.expectFetch(after("r/a/*", 0), "a b @4/4 -2")
		w.expectFetch(after("r/a/*", 0).strict(), "a @1/4")
		equal(t, "at a removed offset", w.tryFetch(after("r/a/*", 1).strict()), wire.CodeStreamRecordsRemoved)
		w.expectFetch(after("r/a/*", 3).strict(), "b @4/4")
		w.Advance(time.Second)
	}
}

// S-79
func TestFetchRejectsAPositionOfOtherData(t *testing.T) {
	w := newWorld(t, nil)
	w.put(to(log, "a"))
	q := after(log, 1)
	q.DataID, q.HasDataID, q.KnownEnd = w.fetch(q).DataID, true, 1
	w.crash()
	w.expectFetch(q, "@1/1")
	q.KnownEnd++
	equal(t, "gone back", w.tryFetch(q.waiting()), wire.CodeStreamLogReplaced)
	q.KnownEnd, q.DataID = 0, q.DataID+1
	equal(t, "other data", w.tryFetch(q), wire.CodeStreamLogReplaced)
}

// S-78
func TestLocate(t *testing.T) {
	w := newWorld(t, nil)
	equal(t, "unknown", w.locate(log, 0)+w.locate("r/**", 0)+w.locate("**"), 0)
	for range 10 { // at each second, two records of x and one of y
		w.put(to(log, "x", "x"))
		w.put(to("r/a/y", "y").buffered())
		w.Advance(time.Second)
	}
	for second := range uint64(11) {
		for _, since := range []time.Duration{time.Duration(second) * time.Second, time.Duration(second)*time.Second - 999*time.Millisecond} {
			got := fmt.Sprint(w.locate(log, since), w.locate("r/**", since), w.locate("*/*/y", since))
			equal(t, fmt.Sprint("since ", since), got, fmt.Sprint(2*second, 3*second, min(3*second+2, 30)))
		}
	}
	w.drop(log, 5)
	w.must(w.delete("r/a/y"))
	equal(t, "first stored", fmt.Sprint(w.locate(log, 0), w.locate("**", 0), w.locate("r/a/y", 0)), "5 7 10")
	equal(t, "ends", fmt.Sprint(w.locate(log), w.locate("**"), w.locate("r/a/y")), "20 30 10")
}
