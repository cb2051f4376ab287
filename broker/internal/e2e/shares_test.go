package e2e_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A filler makes the greedy family take all that it can get of one limit.
type filler struct {
	limits string // that make it small
	disk   uint64 // size of the file system; 0 for storage in memory
	fill   func(*testing.T, *tenancy)
}

var fillers = map[string]filler{
	"connections_max":                {limits: "connections_max=16", fill: fillConnections},
	"inbound_total_bytes_max":        {limits: "inbound_total_bytes_max=4MiB,frame_recv_max=128KiB", fill: fillReceiveBuffers},
	"outbound_total_bytes_max":       {limits: "outbound_total_bytes_max=8MiB", fill: fillOutboundQueues},
	"lease_snapshots_max":            {limits: "lease_snapshots_max=16", fill: fillListings},
	"lease_snapshot_total_bytes_max": {limits: "lease_snapshot_total_bytes_max=32KiB", fill: fillPinnedBytes},
	"rpc_pending_max":                {limits: "rpc_pending_max=16", fill: fillWaitingCalls},
	"rpc_running_max":                {limits: "rpc_running_max=16", fill: fillRunningCalls},
	"kv_tx_total_bytes_max":          {limits: "kv_tx_total_bytes_max=1MiB", fill: fillTransactions},
	"stream_batch_total_bytes_max":   {limits: "stream_batch_total_bytes_max=1MiB", fill: fillAppendSessions},
	"storage_pending_bytes_max":      {limits: "storage_pending_bytes_max=256KiB", fill: fillPendingWrites},
	"storage_memory_bytes_max":       {limits: "storage_memory_bytes_max=4MiB", fill: fillStorage},
	"attachment_pipe_bytes_max":      {limits: fmt.Sprint("attachment_pipe_bytes_max=", 16*bounds.AttachmentWindowMax*bounds.AttachmentBlockBytes), fill: fillPipes},
	"attachment_loan_bytes_max":      {limits: "attachment_loan_bytes_max=1MiB", fill: fillLoans},
	"http_bodies_total_bytes_max":    {limits: "http_bodies_total_bytes_max=2MiB", fill: fillHTTPBodies},
	"queue_index_total_bytes_max":    {limits: "queue_index_total_bytes_max=1MiB", fill: fillQueueIndex},
	"storage_reserve_bytes":          {limits: "storage_memtable_bytes=1MiB", disk: 8 << 20, fill: fillStorage},
}

// ST-21: whichever limit one family fills, the other still works in every domain.
func TestFamilyWorksWhileAnotherFillsALimit(t *testing.T) {
	shared := 0
	for _, b := range bounds.All {
		if !b.Share {
			continue
		}
		shared++
		t.Run(b.Name, func(t *testing.T) {
			f, found := fillers[b.Name]
			if !found {
				t.Fatal("the limit has shares, and nothing in fillers fills it")
			}
			dir := ""
			if f.disk > 0 {
				dir = t.TempDir()
			}
			w := startTenancy(t, dir, f.disk, "--http-api", "--limit", f.limits)
			f.fill(t, w)
			w.session(modest).work()
		})
	}
	if shared < len(fillers) {
		t.Errorf("%d limits have shares, but there are %d fillers", shared, len(fillers))
	}
}

// large is the size of the payloads that fill limits, and of those that must still fit.
const large = 60_000

// work uses a little of every shared limit.
func (c tenant) work() {
	t := c.t
	serveCalls(c.Client, "rpc://work", 1)
	c.call("rpc://work", 1)
	c.Expect(0, wire.TypeRPCInvoke)
	c.call("rpc://work", 2)
	c.Sync(2) // it waits, or its rejection would have come first

	c.holdLeases("work", 2)
	if refusal := c.nextPage(c.firstPage()); refusal != "" {
		t.Errorf("listing: %s", refusal)
	}
	if refusal := c.put(0, large); refusal != "" {
		t.Errorf("KV: %s", refusal)
	}
	commitRecords(t, c.Client, streamRoute, true, string(noise(large)))
	c.must(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue, Body: noise(large)}, nil)
	c.must(wire.TypeAttachmentCreate, newPipe, nil)
	if refusal := c.upload(noise(large / 4)); refusal != "" {
		t.Errorf("upload: %s", refusal)
	}
}

func (c tenant) call(route string, id byte) {
	c.Request(0, wire.TypeRPCCall, &wire.RPCCallRequest{CallID: [16]byte{id}, Route: route})
}

func (c tenant) holdLeases(area string, n int) {
	for i := range n {
		c.must(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: fmt.Sprintf("lease://r/%s/%d", area, i), OwnerID: "o", TTL: 600}, nil)
	}
}

// releaseLeases releases the first n leases of holdLeases, which the family's open listings then pin.
func (c tenant) releaseLeases(area string, n int) {
	for i := range n {
		held := fmt.Sprintf("lease://r/%s/%d", area, i)
		var grant wire.LeaseAcquireReply // repeats the fencing token
		c.must(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: held, OwnerID: "o", TTL: 600}, &grant)
		c.must(wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: held, OwnerID: "o", FencingToken: grant.FencingToken}, nil)
	}
}

var listOne = wire.LeaseListRequest{Selector: "lease://**", Limit: 1}

func (c tenant) firstPage() wire.LeaseCursor {
	c.t.Helper()
	var page wire.LeaseListReply
	c.must(wire.TypeLeaseList, &listOne, &page)
	if !page.HasNext {
		c.t.Fatal("the listing has one page")
	}
	return page.Next
}

func (c tenant) nextPage(cursor wire.LeaseCursor) (refusal string) {
	next := listOne
	next.Cursor, next.HasCursor = cursor, true
	return c.try(wire.TypeLeaseList, &next, nil)
}

// expectUse checks what the greedy family got of a limit of 16, of which the other's share is 2.
func expectUse(t *testing.T, got uint64) {
	t.Helper()
	if got != 14 {
		t.Errorf("one of two families got %d of 16, want 14", got)
	}
}

// fillQueueIndex sends to one queue after another, until not even a new one fits.
func fillQueueIndex(t *testing.T, w *tenancy) {
	c := w.session(greedy)
	for queue, sent := 0, 1; sent > 0; queue++ {
		sent = until(t, "queue_index_total_bytes_max", func(int) string {
			return c.try(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: fmt.Sprint("queue://r/a/", queue)}, nil)
		})
	}
}

func fillConnections(t *testing.T, w *tenancy) {
	first := w.session(greedy)
	for range 13 {
		w.session(greedy)
	}
	for _, transport := range rawclient.Transports {
		c := w.dial(transport)
		c.Send(rawclient.Record(wire.TypeConnect, mint(t, greedy, "lease://**")))
		c.ExpectReset()
	}
	expectUse(t, w.status(1).Connections)
	_ = first.Conn.Close()
	eventually(t, "the closed connection still counts", func() bool { return w.status(1).Connections == 13 })
	w.session(greedy)
}

// fillReceiveBuffers sends incomplete messages, down to the smallest buffers, until the broker stops reading each size.
func fillReceiveBuffers(t *testing.T, w *tenancy) {
	const perSize = 20
	sizes := []int{large, large, 20_000, 5_000, 1_500, 400}
	sessions := make([]tenant, perSize*len(sizes))
	for i := range sessions {
		sessions[i] = w.session(greedy)
	}
	for i, size := range sizes {
		pauses := sum(t, w.Broker, "fitz_read_pauses_total")
		for _, c := range sessions[i*perSize:][:perSize] {
			c.Raw(c.Framed(make([]byte, 128<<10))[:size])
		}
		if i > 0 { // the first batch fits
			eventually(t, "the broker reads every message", func() bool { return sum(t, w.Broker, "fitz_read_pauses_total") > pauses })
		}
	}
}

// fillHTTPBodies has requests wait with their bodies until one is rejected. The other family's body still fits.
func fillHTTPBodies(t *testing.T, w *tenancy) {
	receive := func(family, wait string) <-chan int {
		body := fmt.Sprintf(`{"route": "queue://r/a/empty", "wait": %q}`, wait) + strings.Repeat(" ", large)
		url := "http://" + w.Addresses()["http"] + "/v1/queue.receive"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		request.Close = true
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Authorization", "Bearer "+string(mint(t, family, "queue://**")))
		status := make(chan int, 1)
		go func() {
			defer close(status)
			if response, err := http.DefaultClient.Do(request); err == nil {
				_ = response.Body.Close()
				status <- response.StatusCode
			}
		}()
		return status
	}
	var last <-chan int
	for sent := 1; len(last) == 0; sent++ {
		last = receive(greedy, "20s")
		eventually(t, "the request waits or fails", func() bool { return len(last) > 0 || int(sum(t, w.Broker, "fitz_queue_parked")) == sent })
	}
	if full, other := <-last, <-receive(modest, "0s"); full != http.StatusServiceUnavailable || other != http.StatusOK {
		t.Errorf("the greedy family got %d, and the other one %d", full, other)
	}
}

// fillOutboundQueues has many small backlogs exceed the limit, while the other family has the largest one.
func fillOutboundQueues(t *testing.T, w *tenancy) {
	const topic, backlog = "notice://r/a/k", 6
	subscribe := func(family string) tenant {
		c := w.pipe(family)
		c.must(wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: topic}, nil)
		return c
	}
	publish := func(family string, n int) tenant {
		c := w.session(family)
		for range n {
			c.Request(0, wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: topic, Body: make([]byte, large)})
		}
		return c
	}
	slow := subscribe(modest)
	publish(modest, backlog).Sync(2)
	var deaf []tenant
	for range 100 {
		deaf = append(deaf, subscribe(greedy))
	}
	publish(greedy, 2)
	eventually(t, "no backlog is shed", func() bool { return w.Status().Notices.Subscriptions <= uint64(len(deaf)) })
	for range backlog {
		slow.Expect(0, wire.TypeNoticeNotify)
	}
	slow.Sync(2)
}

// fillListings also waits until idle listings yield, which those within a share must not.
func fillListings(t *testing.T, w *tenancy) {
	patient, c := w.session(modest), w.session(greedy)
	patient.holdLeases("a", 2)
	cursor := patient.firstPage()
	c.holdLeases("a", 2)
	fill := func() uint64 {
		return uint64(until(t, "lease_snapshots_max", func(int) string { return c.try(wire.TypeLeaseList, &listOne, nil) }))
	}
	expectUse(t, fill())
	w.clock.Advance(bounds.LeaseSnapshotYieldMs*time.Millisecond + time.Second)
	expectUse(t, fill())
	if refusal := patient.nextPage(cursor); refusal != "" {
		t.Errorf("the other family's idle listing: %s", refusal)
	}
}

// fillPinnedBytes exceeds the limit while the other family has the oldest listing that pins any bytes.
func fillPinnedBytes(t *testing.T, w *tenancy) {
	patient, c := w.session(modest), w.session(greedy)
	patient.holdLeases("a", 2)
	oldest := patient.firstPage()
	patient.releaseLeases("a", 1)
	c.holdLeases("a", 150)
	cursor := c.firstPage()
	c.releaseLeases("a", 150)
	if refusal := c.nextPage(cursor); !strings.Contains(refusal, wire.LeaseCursorMisuseEvicted.String()) {
		t.Errorf("the listing that pins too much: %q", refusal)
	}
	if refusal := patient.nextPage(oldest); refusal != "" {
		t.Errorf("the other family's listing: %s", refusal)
	}
}

// flood makes 20 calls to a worker with that credit, which never answers.
func flood(w *tenancy, credit uint32) {
	serveCalls(w.session(greedy).Client, "rpc://slow", credit)
	c := w.session(greedy)
	for id := range byte(20) {
		c.call("rpc://slow", id)
	}
	c.Request(0, wire.TypePing, &wire.Ping{})
	for c.Receive().Type != wire.TypePong {
	}
}

func fillWaitingCalls(t *testing.T, w *tenancy) {
	flood(w, 1)
	expectUse(t, w.Status().RPC.Waiting)
}

func fillRunningCalls(t *testing.T, w *tenancy) {
	flood(w, 100)
	expectUse(t, w.Status().RPC.Running)
}

func fillTransactions(t *testing.T, w *tenancy) {
	c := w.session(greedy)
	tx := c.begin(wire.KVTxModeReadWrite)
	until(t, "kv_tx_total_bytes_max", func(n int) string {
		return c.try(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: blobs, Key: fmt.Append(nil, n), Value: make([]byte, large/2)}, nil)
	})
}

func fillAppendSessions(t *testing.T, w *tenancy) {
	c := w.session(greedy)
	var begun wire.StreamBeginReply
	c.must(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute}, &begun)
	until(t, "stream_batch_total_bytes_max", func(n int) string {
		request := &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: uint64(n), Body: make([]byte, large/2)}
		return c.try(wire.TypeStreamAppend, request, nil)
	})
}

// fillPendingWrites stalls the disk. One commit takes the pending bytes far beyond the limit.
func fillPendingWrites(t *testing.T, w *tenancy) {
	c, other := w.session(greedy), w.session(modest)
	release := holdUp(t, &w.engine.writes)
	tx := c.begin(wire.KVTxModeReadWrite)
	for n := range 10 {
		c.must(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: blobs, Key: fmt.Append(nil, n), Value: make([]byte, large)}, nil)
	}
	c.Request(2, wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx, Route: blobs})
	job := &wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("job")}
	if refusal := c.try(wire.TypeQueueEnqueue, job, nil); !strings.Contains(refusal, "storage_pending_bytes_max") {
		t.Errorf("beyond the limit: %q", refusal)
	}
	other.Request(0, wire.TypeQueueEnqueue, job)
	other.Sync(2) // it waits for the disk, or its rejection would have come first
	release()
	expectSuccess(t, other.Client, wire.TypeQueueEnqueue)
	c.Expect(2, wire.TypeKVCommit)
}

const reservedForOthers = "reserved for other tenants"

func fillStorage(t *testing.T, w *tenancy) {
	c := w.session(greedy)
	until(t, reservedForOthers, func(n int) string { return c.put(n, large) })
	s := w.Status()
	if spare := s.Storage.FreeBytes - s.Storage.ReserveBytes; spare > s.Tenants[0].StorageBytes/3 {
		t.Errorf("%d bytes are kept from a family with %d: more than a quarter", spare, s.Tenants[0].StorageBytes)
	}
}

// fillLoans reads a record that fits no reply with its type, and never fetches its body (S-83).
func fillLoans(t *testing.T, w *tenancy) {
	const route = "stream://r/a/typed"
	reader := func(family string) func(int) string {
		c := tenant{w.dial(rawclient.TCP), t}
		c.Send(rawclient.Record(wire.TypeConnect, mint(t, family, "stream://**")))
		c.Expect(0, wire.TypeServerHello)
		c.Send(rawclient.Encode(t, wire.TypeClientHello, &wire.ClientHello{
			Capabilities: wire.CapLifecycle | wire.CapTransfer | wire.CapStreamControl, SDKName: "raw", SDKVersion: "1",
		}))
		var begun wire.StreamBeginReply
		c.must(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: route}, &begun)
		c.must(wire.TypeStreamAppend, &wire.StreamAppendRequest{
			AppendSession: begun.AppendSession, Body: noise(bounds.StreamRecordBytesMax - len(route)),
			Discriminator: strings.Repeat("t", 100), HasDiscriminator: true,
		}, nil)
		c.must(wire.TypeStreamCommit, &wire.StreamCommitRequest{AppendSession: begun.AppendSession, Sync: true}, nil)
		return func(int) string { return c.try(wire.TypeStreamLast, &wire.StreamLastRequest{Route: route}, nil) }
	}
	until(t, "attachment_loan_bytes_max", reader(greedy))
	if refusal := reader(modest)(0); refusal != "" {
		t.Errorf("the other family's record: %s", refusal)
	}
}
