package httpapi_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestStreamResumesAfterItsLastEventInEveryScope(t *testing.T) {
	r := start(t)
	c := r.dial()
	add := func(path, body string) {
		c.call("stream.append", fmt.Sprintf(`"route":"stream://%s","records":[{"body":%q}]`, path, body))
	}
	for _, path := range []string{"x/x/x", "a/x/x", "a/b/x"} { // so that the four offsets differ
		add(path, "other")
	}
	add("a/b/c", "first")
	add("a/b/c", "second")
	var resumed []events
	for offset, selector := range []string{"a/b/c", "a/b/*", "a/**", "*/b/c"} {
		path := fmt.Sprintf("stream.follow?selector=stream://%s&from=%d", selector, offset)
		id := strings.Fields(r.follow(path).next("event: record", "first"))[1]
		c.send("GET stream.follow?selector=stream://a/b/x", "", "Last-Event-ID: "+id).expect(400, "same selector")
		mark, _, _ := strings.Cut(id, "-")
		c.send("GET "+path, "", "Last-Event-ID: "+mark+"-7-1").expect(409, "log_replaced")
		resumed = append(resumed, r.follow(path, "Last-Event-ID: "+id))
	}
	add("a/b/c", "third")
	for _, stream := range resumed {
		stream.next("second")
		stream.next("third")
	}
	c.send("GET stream.follow?selector=stream://**", "", "Last-Event-ID: 7").expect(400, "Last-Event-ID")
	c.call("stream.delete", `"route":"stream://a/b/c"`)
	r.follow("stream.follow?selector=stream://a/b/*").next("event: removed", `"count":"3"`)
}

func TestTextCannotForgeAnEvent(t *testing.T) {
	r := start(t)
	stream := r.follow("notice.subscribe?selector=notice://a/**")
	const forged = "x\n\nevent: lost\rdata: {}\r\n\r\n"
	r.dial().call("notice.publish", fmt.Sprintf(`"route":"notice://a/b/c","body":%q`, forged))
	var notice struct{ Body string }
	r.must(json.Unmarshal([]byte(strings.TrimPrefix(stream.next(), "event: notice\ndata: ")), &notice))
	if notice.Body != forged {
		t.Errorf("got %q", notice.Body)
	}
}

func TestSilentStreamGetsComments(t *testing.T) {
	r := start(t, "--limit", "http_event_keepalive_ms=100")
	got, err := r.follow("notice.subscribe?selector=notice://**").lines.Peek(6)
	r.must(err)
	r.contains(string(got), ":\n\n:\n\n")
}

// flood publishes more than a session's queue and the sockets hold.
func (r *rig) flood() (published int) {
	c := rawclient.Dial(r, rawclient.TCP, r.broker.Addresses()["tcp"])
	c.Connect()
	c.Negotiate()
	notice := &wire.NoticePublishRequest{Route: "notice://a/b/c", Body: bytes.Repeat([]byte("x"), 50_000)}
	for ; published < 500; published++ {
		c.Request(0, wire.TypeNoticePublish, notice)
	}
	c.Sync(1)
	r.must(c.Conn.Close())
	return published
}

func TestSlowReaderIsToldOfEveryLostNotice(t *testing.T) {
	// The clock moves with each event that is read, also with buffered ones while the broker's writer waits.
	r := start(t, "--limit", "session_write_timeout_ms=1h")
	stream := r.follow("notice.subscribe?selector=notice://**")
	published, received, lost := r.flood(), 0, 0
	for received+lost < published {
		event := stream.next()
		if count, err := strconv.Atoi(member(event, "count")); err == nil {
			lost += count
		} else {
			received++
		}
		r.clock.Advance(bounds.NoticeLostRetryMs * time.Millisecond)
	}
	if lost == 0 || received+lost != published {
		t.Errorf("%d received and %d lost of %d", received, lost, published)
	}
}

func TestUnreadStreamIsClosed(t *testing.T) {
	r := start(t, "--limit", "session_write_timeout_ms=1s")
	for range 4 {
		r.follow("notice.subscribe?selector=notice://**")
	}
	r.flood()
	r.awaitNoSession()
}

func TestJobIsFollowedToItsEnd(t *testing.T) {
	r := start(t)
	c := r.dial()
	id := member(c.call("queue.send", jobs+`,"body":"x","keep_finished":"1h"`), "id")
	receipt := fmt.Sprintf(`%s,"receipt":%q`, jobs, member(c.call("queue.receive", jobs+`,"reservation":"1h"`), "receipt"))
	stream := r.follow("queue.follow?route=queue://a/b/c&id=" + id)
	stream.next("event: job", "running")
	c.call("queue.progress", receipt+`,"progress":"half"`)
	arrived := make(chan error, 1)
	go func() {
		_, err := stream.lines.Peek(1)
		arrived <- err
	}()
	r.await("the next event", func(broker.Load) bool {
		r.clock.Advance(100 * time.Millisecond)
		return len(arrived) > 0
	})
	r.must(<-arrived)
	stream.next("half")
	c.call("queue.complete", receipt+`,"result":"done"`)
	stream.next("completed", "done")
	stream.next("event: end")
}

//
func TestFollowedJobWhoseResultIsGoneEndsWithAnError(t *testing.T) {
	r := start(t)
	c := r.dial()
	id := member(c.call("queue.send", jobs+`,"body":"x"`), "id")
	receipt := fmt.Sprintf(`%s,"receipt":%q`, jobs, member(c.call("queue.receive", jobs+`,"reservation":"1h"`), "receipt"))
	stream := r.follow("queue.follow?route=queue://a/b/c&id=" + id)
	stream.next("event: job", "running")
	c.call("queue.complete", receipt+`,"result_dropped":true`)
	stream.next("event: error", "410", "queue.result_dropped")
}

func TestLeaseListingHasEveryPage(t *testing.T) {
	r := start(t)
	r.dial().call("lease.list", `"selector":"lease://**"`, `{"leases":[]}`)
	const held = 2*bounds.LeaseListPageDefault + 1
	holder := rawclient.Dial(t, rawclient.TCP, r.broker.Addresses()["tcp"])
	for i := range held {
		holder.Request(0, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: fmt.Sprint("lease://a/b/", i), OwnerID: "o", TTL: 30})
		holder.Expect(0, wire.TypeLeaseAcquire)
	}
	var listing struct{ Leases []struct{ Route string } }
	r.must(json.Unmarshal([]byte(r.dial().call("lease.list", `"selector":"lease://**"`)), &listing))
	if got := len(slices.Compact(listing.Leases)); got != held {
		t.Errorf("%d leases, want %d", got, held)
	}
}

// Waiting at such a position would skip every record up to it.
func TestPositionBeyondTheEndIsRejected(t *testing.T) {
	r := start(t)
	c := r.dial()
	const read = `"selector":"stream://a/b/c","from":`
	c.call("stream.append", `"route":"stream://a/b/c","records":[{"body":"x"}]`)
	c.send("POST stream.read", "{"+read+"2}").expect(409, "log_replaced", `"member":"from"`)
	c.send("GET stream.follow?selector=stream://a/b/c&from=2", "").expect(409, `"member":"from"`)
	c.call("stream.read", read+"1", `"records":[]`)
	c.call("stream.read", read+`2,"known_end":0`, `"records":[]`)
}

func TestReaderGetsEveryRecordAfterItsPositionOrAnError(t *testing.T) {
	r := start(t)
	c := r.dial()
	add := func(name string) {
		c.call("stream.append", fmt.Sprintf(`"route":"stream://a/b/%s","records":[{"body":%[1]q}]`, name))
	}
	const read = `"selector":"stream://a/b/*","page_size":1,`
	for _, name := range []string{"one", "gone", "two"} {
		add(name)
	}
	c.call("stream.delete", `"route":"stream://a/b/gone"`)
	var page struct{ Cursor string }
	r.must(json.Unmarshal([]byte(c.call("stream.read", `"selector":"stream://a/b/*"`, `"one"`, `"two"`)), &page))
	byRecord := r.follow("stream.follow?selector=stream://a/b/*&inline=true") // each record has a page of its own
	byRecord.next(`"one"`)
	byRecord.next("event: removed")
	id := strings.Fields(byRecord.next(`"two"`))[1]
	add("lost")
	add("three")
	c.call("stream.delete", `"route":"stream://a/b/lost"`)
	stored := fmt.Sprintf(`"cursor":%q`, page.Cursor)
	c.send("POST stream.read", "{"+read+stored+"}").expect(410, "records_removed")
	c.send("POST stream.read", "{"+read+`"from":3}`).expect(410, "records_removed")
	c.call("stream.read", read+stored+`,"skip_removed":true`, `"three"`, `"removed":"1"`)
	path := "stream.follow?selector=stream://a/b/*&cursor=" + page.Cursor
	c.send("GET "+path, "").expect(410, "records_removed")
	c.send("GET stream.follow?selector=stream://a/b/*&last_event_id="+id, "").expect(200, "event: error", "records_removed")
	c = r.dial()
	r.follow(path+"&skip_removed=true").next("event: removed", `"count":"1"`)

	c.send("POST stream.read", "{"+read+`"cursor":"7-1@stream://a/b/*"}`).expect(409, "log_replaced")
	c.send("POST stream.read", `{"selector":"stream://a/**",`+stored+"}").expect(400, `"member":"cursor"`)
	c.send("POST stream.read", "{"+read+stored+`,"from":1}`).expect(400, "excludes from")
}

func TestResumedStreamDoesNotRepeatAGap(t *testing.T) {
	r := start(t)
	c := r.dial()
	const path = "stream.follow?selector=stream://a/b/*"
	c.call("stream.append", `"route":"stream://a/b/c","records":[{"body":"x"}]`)
	c.call("stream.delete", `"route":"stream://a/b/c"`)
	id := strings.Fields(r.follow(path).next("id: ", "event: removed"))[1]
	c.call("stream.append", `"route":"stream://a/b/d","records":[{"body":"x"}]`)
	r.follow(path, "Last-Event-ID: "+id).next("event: record")
}
