package e2e_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// adminGet returns a successful answer of a broker from startMarked.
func adminGet[T any](t *testing.T, b *broker.Broker, path string) (answer T) {
	t.Helper()
	status, body := askAdmin(t, b, path)
	if err := json.Unmarshal([]byte(body), &answer); err != nil || status != http.StatusOK {
		t.Fatalf("%s: %d %.200s, %v", path, status, body, err)
	}
	return answer
}

// allPages follows a listing in pages of two, and returns one member of each item.
func allPages(t *testing.T, b *broker.Broker, path, key, cursor, member string) (values []string) {
	t.Helper()
	for from := ""; ; {
		page := adminGet[map[string]any](t, b, path+"&limit=2"+from)
		items := page[key].([]any)
		for _, item := range items {
			values = append(values, fmt.Sprint(item.(map[string]any)[member]))
		}
		next, more := page["next"].(string)
		if len(items) > 2 || more != page["truncated"] || len(values) > 100 {
			t.Fatalf("%s: %v", path, page)
		}
		if !more {
			return values
		}
		from = "&" + cursor + "=" + url.QueryEscape(next)
	}
}

func requestOnce(c *rawclient.Client, typ wire.MessageType, request wire.Value) {
	c.Request(0, typ, request)
	c.Expect(0, typ)
}

func expectTexts(t *testing.T, what string, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func TestPagesHaveEveryItemOnce(t *testing.T) {
	b, _ := startMarked(t)
	c := connectTCP(t, b)
	const keyspace, stream = "kv://r/a/k", "stream://r/a/s"
	requestOnce(c, wire.TypeKVBegin, &wire.KVBeginRequest{Route: keyspace, Mode: wire.KVTxModeReadWrite})
	requestOnce(c, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: stream})
	keys := []string{"", "a", "a\x00", "a\xff", "b"}
	var routes, patterns, encoded []string
	for i, name := range []string{"a-b/c", "a/b", "a/b-c", "a/c", "b/a"} { // by bytes, which is not the order of segments
		routes, patterns = append(routes, "queue://r/"+name), append(patterns, "rpc://r/"+name)
		encoded = append(encoded, base64.StdEncoding.EncodeToString([]byte(keys[i])))
		enqueueCopies(t, c, 5, wire.QueueEnqueueRequest{Route: routes[i]})
		serveCalls(c, patterns[i], 1)
		requestOnce(c, wire.TypeKVPut, &wire.KVPutRequest{Tx: 1, Route: keyspace, Key: []byte(keys[i]), Value: []byte("value")})
		requestOnce(c, wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: 1, ExpectedOffset: uint64(i)})
		connectTCP(t, b)
	}
	requestOnce(c, wire.TypeKVCommit, &wire.KVCommitRequest{Tx: 1, Route: keyspace})
	requestOnce(c, wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: 1, Sync: true})

	keysPath := settings.AdminPathKVKeys + "?family=1&route=" + keyspace
	expectTexts(t, "queues", allPages(t, b, settings.AdminPathQueues+"?family=1&selector=queue://**", "queues", "after", "route"), routes...)
	expectTexts(t, "patterns", allPages(t, b, settings.AdminPathRPCRoutes+"?family=1&pattern=rpc://**", "routes", "after", "pattern"), patterns...)
	expectTexts(t, "messages", allPages(t, b, settings.AdminPathQueueMessages+"?family=1&route="+routes[1], "messages", "after", "id"), "6", "7", "8", "9", "10")
	expectTexts(t, "records", allPages(t, b, settings.AdminPathStreamRecords+"?family=1&route="+stream, "records", "before", "offset"), "4", "3", "2", "1", "0")
	expectTexts(t, "keys", allPages(t, b, keysPath, "keys", "after", "key"), encoded...)
	expectTexts(t, "prefix", allPages(t, b, keysPath+"&prefix=a", "keys", "after", "key"), encoded[1:4]...)
	expectTexts(t, "cut values", allPages(t, b, keysPath+"&prefix=b&max_bytes=3", "keys", "after", "value"), "dmFs")
	expectTexts(t, "another family", allPages(t, b, strings.Replace(keysPath, "family=1", "family=2", 1), "keys", "after", "key"))
	ids := allPages(t, b, settings.AdminPathSessions+"?family=1", "sessions", "after", "id")
	if len(ids) != 6 || !slices.IsSorted(ids) || len(slices.Compact(ids)) != 6 {
		t.Errorf("sessions: %q", ids)
	}
	expectTexts(t, "sessions of another family", allPages(t, b, settings.AdminPathSessions+"?family=2", "sessions", "after", "id"))
}

func TestPageNeverExceedsItsLimit(t *testing.T) {
	b, _ := startMarked(t)
	enqueueCopies(t, connectTCP(t, b), bounds.AdminPageItemsMax+1, wire.QueueEnqueueRequest{Route: jobQueue})
	for _, limit := range []string{"", "&limit=4000000000"} {
		page := adminGet[adminapi.QueueMessages](t, b, settings.AdminPathQueueMessages+"?family=1&route="+jobQueue+limit)
		if len(page.Messages) != bounds.AdminPageItemsMax || page.Next != fmt.Sprint(bounds.AdminPageItemsMax) {
			t.Errorf("%q: %d messages, next %q", limit, len(page.Messages), page.Next)
		}
	}
}

func TestSessionShowsWhoItIsAndWhatItHolds(t *testing.T) {
	b, _ := startMarked(t, "--auth", "token")
	c := rawclient.Dial(t, rawclient.TCP, address(b, rawclient.TCP))
	c.Send(rawclient.Record(wire.TypeConnect, mintWith(t, markSecret, "ops", "lease://**", "queue://**", "kv://**", "stream://**", "rpc://**", "notice://**")))
	c.Expect(0, wire.TypeServerHello)
	c.Send(rawclient.Encode(t, wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle, SDKName: "sdk", SDKVersion: "1.2"}))
	c.Send(rawclient.Encode(t, wire.TypeSessionMetadata, &wire.SessionMetadata{ServiceName: " mailer "}))
	requestOnce(c, wire.TypeKVBegin, &wire.KVBeginRequest{Route: "kv://r/a/k", Mode: wire.KVTxModeReadWrite})
	requestOnce(c, wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: "stream://r/a/s"})
	requestOnce(c, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: "lease://r/a/l", OwnerID: "ada", TTL: 3600})
	serveCalls(c, "rpc://r/*", 1)
	subscribeToNotices(c, "notice://r/**")
	enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: jobQueue})
	requestOnce(c, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))

	s := adminGet[adminapi.SessionList](t, b, settings.AdminPathSessions).Sessions[0]
	want := adminapi.Session{
		ID:     adminGet[adminapi.Leases](t, b, settings.AdminPathLeases+"?family=2&selector=lease://**").Leases[0].HolderIncarnation,
		Family: 2, State: "connected", Listener: "tcp", Transport: "tcp", Address: c.Conn.LocalAddr().String(),
		SDK: "sdk", SDKVersion: "1.2", Service: "mailer", Identity: "someone", AgeSeconds: s.AgeSeconds, Owners: []string{"ada"},
		Holds: adminapi.Holds{Leases: 1, Messages: 1, Transactions: 1, AppendSessions: 1, Workers: 1, Subscriptions: 1},
	}
	if !reflect.DeepEqual(s, want) {
		t.Errorf("%+v\nwant %+v", s, want)
	}
	var held []string
	for _, h := range adminGet[adminapi.SessionHoldings](t, b, settings.AdminPathSessionHoldings+"?id="+s.ID).Holdings {
		held = append(held, strings.TrimSpace(h.Kind+" "+h.Route+" "+h.Detail))
	}
	expectTexts(t, "holdings", held, "transaction kv://r/a/k read-write", "append_session stream://r/a/s", "worker rpc://r/*",
		"message "+jobQueue+" 1", "lease lease://r/a/l ada", "subscription notice://r/**")
	expectTexts(t, "the job's session", allPages(t, b, settings.AdminPathQueueMessages+"?family=2&state=reserved&route="+jobQueue, "messages", "after", "session"), s.ID)
}

func TestCancelRemovesOnlyWaitingJobs(t *testing.T) {
	b, log := startMarked(t, "--limit", "queue_attempts_max=1")
	c, failing := connectTCP(t, b), connectTCP(t, b)
	enqueueCopies(t, c, 4, wire.QueueEnqueueRequest{Route: jobQueue})
	enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: jobQueue, Delay: 3600, HasDelay: true})
	requestOnce(failing, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
	requestOnce(c, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
	_ = failing.Conn.Close()
	eventually(t, "a dead letter", func() bool { return b.Status().Queue.Dead == 1 })
	states := func(filter string) []string {
		return allPages(t, b, settings.AdminPathQueueMessages+"?family=1&route="+jobQueue+filter, "messages", "after", "state")
	}
	expectTexts(t, "before", states(""), "dead", "reserved", "ready", "ready", "delayed")
	expectTexts(t, "ready", states("&state=ready"), "ready", "ready")

	request, _ := http.NewRequest(http.MethodPost, "http://"+adminAddress(b)+settings.AdminPathQueueCancel+"?family=1&ids=1,2,3,5&route="+jobQueue, nil)
	request.Header.Set("Authorization", "Bearer "+markAdmin)
	response, err := http.DefaultClient.Do(request)
	if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusOK {
		t.Fatal(response, err)
	}
	expectTexts(t, "after", states(""), "dead", "reserved", "ready")
	q := adminGet[adminapi.Queues](t, b, settings.AdminPathQueues+"?family=1&selector=queue://**").Queues[0]
	if q.Sent != 5 || q.Removed != 2 || q.Reserved != 1 || !strings.Contains(log.String(), `"path":"/v1/queues/cancel"`) {
		t.Errorf("%+v\n%s", q, log)
	}
}

func TestConsumersAreSessionsThatWaitOrWork(t *testing.T) {
	b, _ := startMarked(t)
	both, waiting, elsewhere := connectTCP(t, b), connectTCP(t, b), connectTCP(t, b)
	enqueueCopies(t, both, 2, wire.QueueEnqueueRequest{Route: jobQueue})
	requestOnce(both, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
	requestOnce(connectTCP(t, b), wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
	both.Request(0, wire.TypeQueueReserve, reserveFrom(jobQueue, 3600))
	waiting.Request(0, wire.TypeQueueReserve, reserveFrom("queue://r/*/*", 3600))
	elsewhere.Request(0, wire.TypeQueueReserve, reserveFrom("queue://other/*/*", 3600))
	eventually(t, "parked requests", func() bool { return b.Status().Queue.Parked == 3 })
	expectTexts(t, "consumers", allPages(t, b, settings.AdminPathQueues+"?family=1&selector=queue://**", "queues", "after", "consumers"), "3")
}

func TestRPCRoutesCountWorkersAndWaitingCalls(t *testing.T) {
	b, _ := startMarked(t, "--limit", "rpc_timeout_ms=600000")
	caller := connectTCP(t, b)
	serveCalls(connectTCP(t, b), "rpc://r/*", 1)
	serveCalls(connectTCP(t, b), "rpc://r/*", 2)
	serveCalls(caller, "rpc://idle", 4)
	for i := range 5 {
		caller.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{CallID: [16]byte{byte(i)}, Route: fmt.Sprint("rpc://r/", i%2)})
	}
	eventually(t, "waiting calls", func() bool { return b.Status().RPC.Waiting == 2 })
	got := adminGet[adminapi.RPCRoutes](t, b, settings.AdminPathRPCRoutes+"?family=1&pattern=rpc://**").Routes
	want := []adminapi.RPCRoute{
		{Pattern: "rpc://idle", Workers: 1, Credit: 4},
		{Pattern: "rpc://r/*", Workers: 2, Credit: 3, Running: 3, Waiting: 2, OldestSeconds: got[len(got)-1].OldestSeconds},
	}
	if !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestOverviewNamesTheFullestLimits(t *testing.T) {
	b, _ := startMarked(t, "--limit", "queues_per_family_max=5")
	c := connectTCP(t, b)
	for i, want := range []string{"ok", "ok", "ok", "warning tenant 1 uses 80% of queues_per_family_max", "critical tenant 1 has reached queues_per_family_max"} {
		enqueueCopies(t, c, 1, wire.QueueEnqueueRequest{Route: fmt.Sprint("queue://r/a/", i)})
		o := adminGet[adminapi.Overview](t, b, settings.AdminPathOverview)
		got := o.Health
		for _, f := range o.Findings {
			got += " " + f.Message
		}
		first := o.Limits[slices.IndexFunc(o.Limits, func(l adminapi.LimitUse) bool { return l.Family == 1 })]
		if got != want || first != (adminapi.LimitUse{Family: 1, Name: "queues_per_family_max", Used: uint64(i + 1), Limit: 5}) {
			t.Errorf("%d queues: %q, %+v", i+1, got, first)
		}
	}
}

func TestQueueMetricsStayWithinTheirLimit(t *testing.T) {
	b, _ := startMarked(t, "--queue-metrics", "queue://r/a/*,queue://r/*/1", "--limit", "queue_metrics_series_max=23")
	c := connectTCP(t, b)
	for _, route := range []string{"queue://other/a/0", "queue://r/a/0", "queue://r/a/1", "queue://r/a/2", "queue://r/b/1"} {
		enqueueCopies(t, c, 3, wire.QueueEnqueueRequest{Route: route})
	}
	askAdmin(t, b, settings.AdminPathMetrics) // a second scrape must not add to the counters
	_, text := askAdmin(t, b, settings.AdminPathMetrics)
	for _, want := range []string{
		`fitz_queue_route_messages{family="1",route="queue://r/a/0",state="ready"} 3`,
		`fitz_queue_route_sent_total{family="1",route="queue://r/a/1"} 3`,
		`fitz_queue_routes_omitted 2`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("no %s", want)
		}
	}
	if series := strings.Count(text, `route="`); series != 16 {
		t.Errorf("%d series, want those of two queues", series)
	}
}
