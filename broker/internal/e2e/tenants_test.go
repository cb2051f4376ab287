package e2e_test

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The two families of a tenancy.
const (
	greedy = "greedy" // family 1
	modest = "modest" // family 2
)

// tenancy is a broker with two families. Its clock stands still, so that nothing times out.
type tenancy struct {
	*broker.Broker
	t      *testing.T
	clock  *clock.Manual
	engine *slowEngine
	pipes  *pipeListener
}

// sizedDisk is a file system of a given size on which every written byte stays.
type sizedDisk struct {
	store.Engine
	size    uint64
	written atomic.Uint64
}

func (d *sizedDisk) Apply(batches []store.Batch, flush bool) error {
	for _, batch := range batches {
		for _, op := range batch {
			d.written.Add(uint64(len(op.Key) + len(op.Value)))
		}
	}
	return d.Engine.Apply(batches, flush)
}

func (d *sizedDisk) Space() (free, total uint64) {
	return d.size - min(d.size, d.written.Load()), d.size
}

// startTenancy stores in memory if dir is empty, and otherwise on a file system of diskBytes.
func startTenancy(t *testing.T, dir string, diskBytes uint64, args ...string) *tenancy {
	t.Helper()
	args = append([]string{"--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--auth", "token",
		"--admin-open-reads", "--families", "2", "--family", greedy + "=1," + modest + "=2"}, args...)
	c, _, err := config.Load(args, func(name string) string { return map[string]string{"FITZ_JWT_HMAC_SECRET": tokenSecret}[name] }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	w := &tenancy{
		t: t, clock: clock.NewManual(time.Now()), pipes: &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})},
		engine: &slowEngine{Engine: store.Memory(uint64(c.Limits.StorageMemoryBytesMax))},
	}
	if dir != "" {
		engine, err := disk.Open(disk.Options{Dir: dir, Limits: &c.Limits, Fail: func(err error) { panic(err) }})
		if err != nil {
			t.Fatal(err)
		}
		w.engine.Engine = &sizedDisk{Engine: engine, size: diskBytes}
	}
	w.Broker, err = broker.Start(t.Context(), c, broker.WithClock(w.clock),
		broker.WithDisk(func() (store.Engine, error) { return w.engine, nil }),
		broker.WithListener(config.Listener{Name: "pipes", Transport: config.TransportTCP, Auth: config.AuthToken}, w.pipes))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Close)
	return w
}

// pipeListener accepts connections without buffers: what a client does not read stays in the broker.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// tenant is a negotiated session with all permissions in its family.
type tenant struct {
	*rawclient.Client
	t *testing.T
}

func (w *tenancy) enter(c *rawclient.Client, family string) tenant {
	w.t.Helper()
	enter(w.t, c, family, "lease://**", "notice://**", "rpc://**", "kv://**", "queue://**", "stream://**", "schedule://**")
	c.Sync(1)
	return tenant{c, w.t}
}

func (w *tenancy) dial(transport string) *rawclient.Client {
	return rawclient.Dial(w.t, transport, address(w.Broker, transport))
}

func (w *tenancy) session(family string) tenant { return w.enter(w.dial(rawclient.TCP), family) }

func (w *tenancy) pipe(family string) tenant {
	near, far := net.Pipe()
	w.t.Cleanup(func() { _ = near.Close() })
	w.pipes.conns <- far
	return w.enter(rawclient.New(w.t, near), family)
}

// noise returns bytes that cannot be compressed.
func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // it never fails
	return b
}

// try sends a request and returns the message of its error response, or else decodes its reply unless that is nil.
func (c tenant) try(typ wire.MessageType, request rawclient.Encoder, reply interface{ DecodeValue([]byte) error }) (refusal string) {
	c.t.Helper()
	c.Request(1, typ, request)
	value := c.Expect(1, typ)
	if r, refused := wire.DecodeRefusal(value); refused {
		return r.Message
	}
	if reply != nil {
		if err := reply.DecodeValue(value); err != nil {
			c.t.Fatalf("%v: %v", typ, err)
		}
	}
	return ""
}

func (c tenant) must(typ wire.MessageType, request rawclient.Encoder, reply interface{ DecodeValue([]byte) error }) {
	c.t.Helper()
	if refusal := c.try(typ, request, reply); refusal != "" {
		c.t.Fatalf("%v: %s", typ, refusal)
	}
}

// until repeats a step until it is rejected, which must be for the given reason, and returns how often it succeeded.
func until(t *testing.T, reason string, step func(n int) (refusal string)) int {
	t.Helper()
	for n := range 10_000 {
		if refusal := step(n); strings.Contains(refusal, reason) {
			return n
		} else if refusal != "" {
			t.Fatalf("step %d: %q, want %q", n, refusal, reason)
		}
	}
	t.Fatalf("never rejected with %q", reason)
	return 0
}

const blobs = "kv://r/a/blobs"

func (c tenant) begin(mode wire.KVTxMode) uint64 {
	c.t.Helper()
	var begun wire.KVBeginReply
	c.must(wire.TypeKVBegin, &wire.KVBeginRequest{Route: blobs, Mode: mode}, &begun)
	return begun.Tx
}

// put commits the key n with a value of that size.
func (c tenant) put(n, size int) (refusal string) {
	c.t.Helper()
	tx := c.begin(wire.KVTxModeReadWrite)
	if refusal := c.try(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: blobs, Key: fmt.Append(nil, n), Value: noise(size)}, nil); refusal != "" {
		c.must(wire.TypeKVRollback, &wire.KVRollbackRequest{Tx: tx, Route: blobs}, nil)
		return refusal
	}
	return c.try(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx, Route: blobs}, nil)
}

func (w *tenancy) status(family uint32) adminapi.Tenant { return w.Status().Tenants[family-1] }

// ST-20: a family at its quota adds nothing in any domain, but reads and deletes until it may write again.
func TestFamilyDeletesItsWayOutOfItsQuota(t *testing.T) {
	const quota, size, reason = 2 << 20, 50_000, "storage_quota of 2097152 bytes"
	for name, dir := range map[string]string{"memory": "", "disk": t.TempDir()} {
		t.Run(name, func(t *testing.T) {
			start := func() *tenancy { return startTenancy(t, dir, 1<<40, "--storage-quota", "default=2MiB,2=off") }
			w := start()
			c := w.session(greedy)
			c.must(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("job")}, nil)
			keys := until(t, reason, func(n int) string { return c.put(n, size) })
			if stored := keys * size; stored < quota*9/10 || stored > quota*11/10 {
				t.Errorf("%d bytes were stored under a quota of %d", stored, quota)
			}
			unlimited := w.session(modest)
			for n := range 2 * keys {
				if refusal := unlimited.put(n, size); refusal != "" {
					t.Fatalf("the family without a quota: %s", refusal)
				}
			}
			if dir != "" { // nothing of the usage is stored, and it must still be known
				w.Close()
				w = start()
				c = w.session(greedy)
				keys += until(t, reason, func(n int) string { return c.put(keys+n, size) })
			}
			full, other := w.status(1), w.status(2)
			if full.StorageQuotaBytes != quota || full.StorageBytes < quota || full.StorageBytes > quota*12/10 || !strings.Contains(full.StorageProblem, reason) ||
				other.StorageQuotaBytes != 0 || other.StorageBytes < 3*quota/2 || other.StorageProblem != "" {
				t.Errorf("status %+v and %+v", full, other)
			}
			if n, bytes := sum(t, w.Broker, "fitz_family_storage_full"), sum(t, w.Broker, "fitz_family_storage_bytes"); n != 1 || bytes < 2*quota {
				t.Errorf("metrics: %v families are full, %v bytes", n, bytes)
			}
			c.expectNoWrites(reason)
			c.must(wire.TypeKVWrite, &wire.KVWriteRequest{Route: blobs, Key: []byte("1"), Verb: wire.KVVerbRemove}, nil)

			var got wire.KVGetReply
			tx := c.begin(wire.KVTxModeReadWrite)
			c.must(wire.TypeKVGet, &wire.KVGetRequest{Tx: tx, Route: blobs, Key: []byte("0")}, &got)
			if len(got.Value) != size {
				t.Errorf("read %d bytes", len(got.Value))
			}
			c.Request(1, wire.TypeQueueReserve, reserveFrom(jobQueue, 0))
			job := expectMessage(t, c.Client, 1)
			c.must(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: jobQueue, MessageID: job.MessageID, Token: job.Token}, nil)
			for n := range keys / 2 {
				c.must(wire.TypeKVDelete, &wire.KVDeleteRequest{Tx: tx, Route: blobs, Key: fmt.Append(nil, n)}, nil)
			}
			c.must(wire.TypeKVCommit, &wire.KVCommitRequest{Tx: tx, Route: blobs}, nil)
			eventually(t, "the deleted data still counts", func() bool { return w.status(1).StorageBytes < quota*3/4 })
			if refusal := c.put(0, size); refusal != "" {
				t.Errorf("after deleting: %s", refusal)
			}
		})
	}
}

// expectNoWrites tries every request that adds data.
func (c tenant) expectNoWrites(reason string) {
	c.t.Helper()
	var begun wire.StreamBeginReply
	c.must(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute}, &begun)
	for typ, request := range map[wire.MessageType]rawclient.Encoder{
		wire.TypeQueueEnqueue:      &wire.QueueEnqueueRequest{Route: jobQueue, Body: []byte("job")},
		wire.TypeStreamAppend:      &wire.StreamAppendRequest{AppendSession: begun.AppendSession, Body: []byte("record")},
		wire.TypeStreamAppendBatch: &wire.StreamAppendBatchRequest{Route: "stream://r/a/other", Records: []wire.StreamNewRecord{{Body: []byte("record")}}},
		wire.TypeKVWrite:           &wire.KVWriteRequest{Route: blobs, Key: []byte("key"), Value: []byte("value")},
		wire.TypeCommitApply:       &wire.CommitApplyRequest{Parts: []wire.CommitPart{{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: blobs, Key: []byte("key")}}}},
		wire.TypeKVIncrement:       &wire.KVIncrementRequest{Route: blobs, Key: []byte("count"), Amount: 1},
		wire.TypeKVHold:            &wire.KVHoldRequest{Route: blobs, Key: []byte("leader"), TTL: 1000},
		wire.TypeScheduleCreate:    &wire.ScheduleCreateRequest{Route: "schedule://r/a/k/run", Cron: "0 0 1 1 *"},
	} {
		if refusal := c.try(typ, request, nil); !strings.Contains(refusal, reason) {
			c.t.Errorf("%v: %q, want %q", typ, refusal, reason)
		}
	}
	c.must(wire.TypeStreamRollback, &wire.StreamRollbackRequest{AppendSession: begun.AppendSession}, nil)
}

// ST-20: writes that began to wait below the quota do not all pass it.
func TestParkedWritesObeyTheQuota(t *testing.T) {
	const parked, size, wait = 20, 50_000, 60_000
	for typ, write := range map[wire.MessageType]func(key []byte) rawclient.Encoder{
		wire.TypeStreamAppendBatch: func([]byte) rawclient.Encoder {
			return &wire.StreamAppendBatchRequest{Route: streamRoute, Records: []wire.StreamNewRecord{{Body: noise(size)}}, Sync: true, Wait: wait}
		},
		wire.TypeKVWrite: func(key []byte) rawclient.Encoder {
			return &wire.KVWriteRequest{Route: blobs, Key: key, Value: noise(size), Sync: true, Wait: wait}
		},
		wire.TypeCommitApply: func(key []byte) rawclient.Encoder {
			put := wire.CommitPartPut{Route: blobs, Key: key, Value: noise(size)}
			return &wire.CommitApplyRequest{Parts: []wire.CommitPart{{Kind: wire.CommitPartKindPut, Put: put}}, Wait: wait}
		},
	} {
		t.Run(typ.String(), func(t *testing.T) {
			w := startTenancy(t, "", 0, "--storage-quota", "1=200KB")
			holder, c := w.session(greedy), w.session(greedy)
			holder.begin(wire.KVTxModeReadWrite)
			holder.must(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: streamRoute}, nil)
			for n := range uint64(parked) {
				c.Request(1+n, typ, write(fmt.Append(nil, n)))
			}
			c.Sync(2)
			_ = holder.Conn.Close()
			accepted := 0
			for range parked {
				if r, refused := wire.DecodeRefusal(c.Receive().Value); !refused {
					accepted++
				} else if !strings.Contains(r.Message, "storage_quota") {
					t.Errorf("rejected with %q", r.Message)
				}
			}
			if accepted == 0 || accepted > 5 { // a quota is checked without a lock, so one more may be in flight
				t.Errorf("%d writes of %d bytes were accepted", accepted, size)
			}
		})
	}
}

// ST-20: overwritten data stops counting, however often the quota's worth of bytes is written.
func TestOverwritesDoNotUseUpAQuota(t *testing.T) {
	w := startTenancy(t, t.TempDir(), 1<<40, "--storage-quota", "1=1MiB")
	c := w.session(greedy)
	for range 50 {
		eventually(t, "one key fills the quota", func() bool { return c.put(0, 50_000) == "" })
	}
	if other := w.status(2); other.StorageBytes != 0 {
		t.Errorf("a family without data: %+v", other)
	}
}

// ST-21: the family with the most data is rejected first, also when the other has more than its share.
func TestLargestFamilyIsRejectedFirst(t *testing.T) {
	w := startTenancy(t, "", 0, "--limit", "storage_memory_bytes_max=4MiB")
	large, small := w.session(greedy), w.session(modest)
	for n := range 20 { // a quarter of the store
		if refusal := small.put(n, 50_000); refusal != "" {
			t.Fatal(refusal)
		}
	}
	until(t, reservedForOthers, func(n int) string { return large.put(n, 50_000) })
	large.expectNoWrites(reservedForOthers)
	if n := until(t, "storage_reserve_bytes", func(n int) string { return small.put(20+n, 50_000) }); n < 5 {
		t.Errorf("the smaller family could add only %d values", n)
	}
}

// the limit counts the connections of an address over all listeners.
func TestConnectionsOfOnePeerAreLimited(t *testing.T) {
	w := startTenancy(t, "", 0, "--limit", "connections_per_address_max=2")
	first := w.session(greedy)
	w.enter(w.dial(rawclient.WebSocket), modest)
	for i, transport := range rawclient.Transports {
		if conn, err := net.Dial("tcp", address(w.Broker, transport)); err == nil { // the reset may come before Dial returns
			rawclient.New(t, conn).ExpectReset()
		}
		eventually(t, "the reset is not counted", func() bool { return sum(t, w.Broker, "fitz_address_refusals_total") == float64(i+1) })
	}
	w.pipe(modest) // another address
	_ = first.Conn.Close()
	eventually(t, "the closed connection still counts", func() bool { return sum(t, w.Broker, "fitz_connections") == 2 })
	w.session(greedy)
}
