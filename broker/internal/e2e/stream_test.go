package e2e_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const streamRoute = "stream://r/a/k"

// slowEngine keeps its data in memory. A test holds up its writes, or the scans of one text, by a lock.
type slowEngine struct {
	store.Engine
	writes, scans sync.RWMutex
	scanning      chan struct{} // gets a value for each scan of a key with "slow"
}

func (e *slowEngine) Apply(batches []store.Batch, flush bool) error {
	e.writes.RLock()
	defer e.writes.RUnlock()
	return e.Engine.Apply(batches, flush)
}

func (e *slowEngine) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	if strings.Contains(string(low), "slow") {
		e.scanning <- struct{}{}
		e.scans.RLock()
		defer e.scans.RUnlock()
	}
	return e.Engine.Scan(low, high, reverse, yield)
}

// holdUp takes a lock until the result is called, at the latest before the broker closes.
func holdUp(t *testing.T, lock *sync.RWMutex) (release func()) {
	lock.Lock()
	release = sync.OnceFunc(lock.Unlock)
	t.Cleanup(release)
	return release
}

// slowBroker is a broker in virtual time on a slowEngine.
type slowBroker struct {
	*broker.Broker
	*slowEngine
	clock *clock.Manual
}

func startSlow(t *testing.T, args ...string) slowBroker {
	engine, now := &slowEngine{Engine: store.Memory(1 << 30), scanning: make(chan struct{}, 9)}, clock.NewManual(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	c := load(t, append([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0"}, args...)...)
	b, err := broker.Start(context.Background(), c, broker.WithClock(now), broker.WithDisk(func() (store.Engine, error) { return engine, nil }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return slowBroker{b, engine, now}
}

func (b slowBroker) negotiated(t *testing.T) *rawclient.Client {
	c := rawclient.Dial(t, rawclient.TCP, address(b.Broker, rawclient.TCP))
	c.Connect()
	c.Negotiate()
	return c
}

func expectReply(t *testing.T, c *rawclient.Client, label uint64, typ wire.MessageType, reply interface{ DecodeValue([]byte) error }) {
	t.Helper()
	value := c.Expect(label, typ)
	if err := reply.DecodeValue(value); err != nil {
		t.Fatalf("%v: %.100q: %v", typ, value, err)
	}
}

// sendCommit appends records in a negotiated session, and does not wait for the reply of COMMIT.
func sendCommit(t *testing.T, c *rawclient.Client, route string, sync bool, bodies ...string) {
	t.Helper()
	var begun wire.StreamBeginReply
	c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route})
	expectReply(t, c, 0, wire.TypeStreamBegin, &begun)
	for i, body := range bodies {
		next := binary.BigEndian.Uint64(begun.Data) + uint64(i)
		c.Request(0, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: next, Body: []byte(body)})
		expectReply(t, c, 0, wire.TypeStreamAppend, &wire.StreamAppendReply{})
	}
	c.Request(0, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: sync})
}

func commitRecords(t *testing.T, c *rawclient.Client, route string, sync bool, bodies ...string) {
	t.Helper()
	sendCommit(t, c, route, sync, bodies...)
	expectReply(t, c, 0, wire.TypeStreamCommit, &wire.StreamCommitReply{})
}

func readOf(selector string) *wire.StreamReadRequest {
	return &wire.StreamReadRequest{Selector: selector, Limit: bounds.StreamReadItemsMax}
}

func expectItems(t *testing.T, c *rawclient.Client, label uint64, items int) {
	t.Helper()
	var reply wire.StreamReadReply
	if expectReply(t, c, label, wire.TypeStreamRead, &reply); len(reply.Page.Items) != items {
		t.Fatalf("%d items, want %d", len(reply.Page.Items), items)
	}
}

// S-19, S-53, C-30: a session that is not negotiated gets no data from BEGIN. COMMIT is answered before its NOTIFY, which is the first.
func TestStreamOfAnExistingClient(t *testing.T) {
	each(t, func(t *testing.T, _ *broker.Broker, dial func() *rawclient.Client) {
		writer, c := dial(), dial()
		writer.Connect()
		writer.Negotiate()
		commitRecords(t, writer, streamRoute, true, "not replayed")
		writer.Request(0, wire.TypeStreamRead, readOf(streamRoute)) // which follows the hints of that commit
		expectItems(t, writer, 0, 1)
		c.Connect()
		c.Request(0, wire.TypeStreamSubscribe, &wire.StreamSubscribeRequest{Selector: "stream://**"})
		c.Expect(0, wire.TypeStreamSubscribe)
		for i, sync := range []bool{true, false} {
			var begun wire.StreamBeginReply
			c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: fmt.Sprint(streamRoute, i)})
			if expectReply(t, c, 0, wire.TypeStreamBegin, &begun); len(begun.Data) != 0 {
				t.Errorf("data %x", begun.Data)
			}
			c.Send(rawclient.Encode(t, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession}),
				rawclient.Encode(t, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: sync}))
			expectReply(t, c, 0, wire.TypeStreamAppend, &wire.StreamAppendReply{})
			expectReply(t, c, 0, wire.TypeStreamCommit, &wire.StreamCommitReply{})
			var push wire.StreamNotify
			if expectReply(t, c, 0, wire.TypeStreamNotify, &push); push.ConcreteRoute != fmt.Sprint(streamRoute, i) {
				t.Errorf("%+v", push)
			}
		}
	})
}

// S-02, S-41: an alias is its expanded form for permissions, and a wildcard in LAST needs the permission for all that it names.
func TestStreamPermissions(t *testing.T) {
	b := startGuarded(t, "dev=1")
	for _, c := range []struct {
		permission, selector string
		allowed              bool
	}{
		{"stream://r/*/*#read", "stream://r/**", true},
		{"stream://r/**#read", "stream://r/*/*", true},
		{"stream://r/a/k#read", "stream://r/a/*", false},
		{"stream://r/**#write", "stream://r/a/k", false},
	} {
		client := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
		enter(t, client, "dev", c.permission)
		for _, typ := range []wire.MessageType{wire.TypeStreamRead, wire.TypeStreamLast, wire.TypeStreamGetMetadata, wire.TypeStreamSubscribe} {
			var request rawclient.Encoder = &wire.StreamLastRequest{Route: c.selector}
			if typ == wire.TypeStreamRead {
				request = readOf(c.selector)
			}
			client.Request(0, typ, request)
			if refusal, refused := wire.DecodeRefusal(client.Expect(0, typ)); refused == c.allowed || refused && refusal.Code != wire.CodeStreamUnauthorized {
				t.Errorf("%v, %+v: %+v", typ, c, refusal)
			}
		}
	}
}

// S-19, S-33, W-40, W-41, W-47: requests behind a BEGIN and a READ that wait are executed, and those of the same types are answered in order.
func TestRequestsBehindAWaitingOne(t *testing.T) {
	b := startSlow(t)
	c := b.negotiated(t)
	c.Request(0, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route + "0", TTL: 60}) // only the first lease waits for the disk
	expectGrant(t, c, 0, wire.LeaseGrantKindAcquired)
	release := holdUp(t, &b.writes)
	sendCommit(t, c, streamRoute, true, "a", "b")
	c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute})
	c.Request(0, wire.TypeStreamRead, readOf(streamRoute))
	c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://r/a/other"})
	c.Request(0, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute})
	c.Request(0, wire.TypeStreamRead, readOf("stream://r/a/other"))
	c.Request(7, wire.TypeStreamRead, readOf("stream://r/a/other"))
	expectItems(t, c, 7, 0)
	c.Request(0, wire.TypeLeaseAcquire, acquire("w", 0))
	expectGrant(t, c, 0, wire.LeaseGrantKindAcquired)

	release()
	expectReply(t, c, 0, wire.TypeStreamCommit, &wire.StreamCommitReply{})
	for _, next := range []uint64{2, 0} {
		var begun wire.StreamBeginReply
		if expectReply(t, c, 0, wire.TypeStreamBegin, &begun); binary.BigEndian.Uint64(begun.Data) != next {
			t.Errorf("data %x, want offset %d", begun.Data, next)
		}
	}
	c.ExpectRefusal(0, wire.TypeStreamBegin, wire.CodeStreamSessionAlreadyActive)
	expectItems(t, c, 0, 2)
	expectItems(t, c, 0, 0)
}

// S-33, W-84: a read that has waited for a flush and now waits for the disk holds up neither the store nor the read of another session.
func TestSlowReadHoldsUpNobody(t *testing.T) {
	b := startSlow(t)
	slow, other := b.negotiated(t), b.negotiated(t)
	release := holdUp(t, &b.scans)
	commitRecords(t, slow, "stream://r/a/slow", false, "a", "b")
	slow.Request(1, wire.TypeStreamRead, readOf("stream://r/a/slow"))
	<-b.scanning
	slow.Sync(1)
	commitRecords(t, other, streamRoute, false, "a")
	other.Request(1, wire.TypeStreamRead, readOf(streamRoute))
	expectItems(t, other, 1, 1)
	release()
	expectItems(t, slow, 1, 2)
}

// W-81: reads and listings that have waited for one flush, and parked requests that end together, do not cut a client that reads.
func TestWaitingRequestsDoNotCutTheirClient(t *testing.T) {
	const requests = 60
	b := startSlow(t, "--limit", "session_read_pause_frames=4,session_answer_frames_max=8,session_read_pause_bytes=70000,session_answer_bytes_max=200000",
		"--limit", "command_deadline_control_ms=4000")
	c, large := b.negotiated(t), strings.Repeat("b", 60_000)
	release := holdUp(t, &b.writes)
	sendCommit(t, c, streamRoute, true, large)
	c.Request(0, wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: "schedule://r/a/k/o", Cron: "0 0 1 6 *", Payload: []byte(large)})
	for i := range uint64(requests) {
		c.Request(i%2*(100+i), wire.TypeStreamRead, readOf(streamRoute))
		c.Request(i%2*(200+i), wire.TypeScheduleList, &wire.ScheduleListRequest{})
		c.Request(300+i, wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: "queue://r/a/k", Reservation: 1, Wait: 1, HasWait: true})
	}
	c.Sync(1)
	b.clock.Advance(2 * time.Second)
	release()
	counts := map[wire.MessageType]int{}
	for range 3*requests + 2 {
		got := c.Receive()
		if _, refused := wire.DecodeRefusal(got.Value); refused {
			t.Fatalf("%v: %q", got.Type, got.Value)
		}
		counts[got.Type] += len(got.Value) / len(large)
	}
	if c.Sync(2); counts[wire.TypeStreamRead] != requests || counts[wire.TypeScheduleList] != requests {
		t.Errorf("large replies: %v", counts)
	}
}

// S-34: rules from a file act and are shown; an operator lists streams and drops records.
func TestOperatingStreams(t *testing.T) {
	const token = "a-token-of-the-admin-interface-for-a-test"
	dir := t.TempDir()
	for name, text := range map[string]string{"token": token, "fitzd.yaml": "stream_retention:\n  stream://r/a/*: age=1h\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b := startSlow(t, "--config", filepath.Join(dir, "fitzd.yaml"), "--admin-token-file", filepath.Join(dir, "token"))
	ask := func(method, path string) string {
		t.Helper()
		request, err := http.NewRequest(method, "http://"+b.Addresses()[settings.ListenerAdmin.Name]+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer "+token)
		request.Close = true
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(body)
	}
	expect := func(method, path, want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(ask(method, path)), ""); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	c := b.negotiated(t)
	commitRecords(t, c, streamRoute, true, "a", "bb", "ccc")
	commitRecords(t, c, "stream://r/b/k", true, "dddd")
	b.clock.Advance(time.Second)
	c.Request(0, wire.TypeStreamRead, readOf(streamRoute))
	expectItems(t, c, 0, 3)

	var status adminapi.Status
	err := json.Unmarshal([]byte(ask(http.MethodGet, settings.AdminPathStatus)), &status)
	if s := status.Stream; err != nil || fmt.Sprint(s.Resources, s.Retention) != "2 [stream://r/a/*=age=1h0m0s]" {
		t.Errorf("%+v, %v", s, err)
	}
	list, drop := settings.AdminPathStreams+"?family=1&selector=", settings.AdminPathStreamDrop+"?family=1&selector=stream://r/a/*"
	expect(http.MethodGet, list+"stream://**&limit=1", `[{"route":"stream://r/a/k","first":0,"next":3,"bytes":6,"oldest_seconds":1,"max_age_seconds":3600}],"truncated":true`)
	expect(http.MethodGet, list+"stream://*/b/*", `[{"route":"stream://r/b/k","first":0,"next":1,"bytes":4,"oldest_seconds":1}],"truncated":false`)
	expect(http.MethodGet, list+"stream://r/a/**", "selector.invalid")
	expect(http.MethodGet, drop+"&before=9", "method.invalid")
	for query, want := range map[string]string{
		"":                                     "before.invalid",
		"&before=-1":                           "before.invalid",
		"&before=18446744073709551616":         "before.invalid",
		"&before=9&dry_run=":                   "dry_run.invalid",
		"&before=9&dry_run=false&dry_run=true": "query.invalid",
		"&before=9&dry-run=true":               "query.invalid",
		"&before=9&dry_run=true;":              "query.invalid",
		"&before=9&dry_run=true":               `{"count":3,"bytes":6}`,
		"&before=2030-01-01T00:00:00Z":         `{"count":0,"bytes":0}`,
	} {
		expect(http.MethodPost, drop+query, want)
	}
	expect(http.MethodPost, drop+"&before=2", `{"count":2,"bytes":3}`)
	expect(http.MethodGet, list+streamRoute, `"first":2,"next":3,"bytes":3`)
	for _, series := range []string{"records_in_total4", "bytes_out_total6", "examined_total3", "removed_total2", "waiting_readers0", "retention_backlog0"} {
		expect(http.MethodGet, settings.AdminPathMetrics, "fitz_stream_"+series)
	}

	b.clock.SetWall(b.clock.Wall().Add(time.Hour))
	c.Request(0, wire.TypeStreamRead, readOf("stream://r/**"))
	expectItems(t, c, 0, 1)
}
