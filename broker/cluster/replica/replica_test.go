package replica

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/metrics"
)

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

type bubbleClock struct {
	clock.Clock
	birth time.Time
}

func (c bubbleClock) Now() clock.Instant { return clock.Instant(time.Since(c.birth)) }

// mirror reports each Load.
type mirror chan struct{}

func (m mirror) Load(from store.Source) {
	_ = from.Close()
	select {
	case m <- struct{}{}:
	default:
	}
}
func (mirror) Apply([]store.Batch) {}
func (mirror) Close()              {}

// group is replicas whose messages pass through their wire format.
type group struct {
	testing.TB
	mu       sync.Mutex
	replicas []*Replica
	cut      *Replica // its messages are lost
	largest  int      // Raft message
}

type endpoint struct {
	*group
	self *Replica
}

func (g *group) open(name string, engine store.Engine, format int) *Replica {
	limits, e := bounds.Default(), &endpoint{group: g}
	r, err := Open(Options{
		Name: name, Names: []string{"a", "b", "c"}, Engine: engine, Format: uint64(format), Limits: &limits, Network: e,
		Mirror: make(mirror, 8), Clock: bubbleClock{clock.System(), time.Now()}, Log: slog.New(slog.DiscardHandler),
		Metrics: metrics.NewCluster(prometheus.NewRegistry()), Fail: func(err error) { panic(err) }, OnLeader: func(_, _ uint64) {},
		Files: func() Files { return Files{} },
	})
	must(g, err)
	e.self = r
	g.mu.Lock()
	defer g.mu.Unlock()
	g.replicas = append(g.replicas, r)
	return r
}

// found returns a founder whose two followers use the given engines.
func found(t *testing.T, founder, b, c store.Engine) (*group, *Term) {
	g := &group{TB: t}
	must(t, Init(founder))
	for i, engine := range []store.Engine{founder, b, c} {
		r := g.open("abc"[i:i+1], engine, 1)
		r.Start()
		t.Cleanup(r.Close)
	}
	return g, g.replicas[0].Lead()
}

func memory() store.Engine { return store.Memory(1 << 40) }

func (e *endpoint) reachable() []*Replica {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(e.replicas), func(r *Replica) bool { return r == e.self || r == e.cut || e.self == e.cut })
}

func (e *endpoint) to(id uint64) *Replica {
	for _, r := range e.reachable() {
		if r.id == id {
			return r
		}
	}
	return nil
}

func (e *endpoint) Peers() (reports []Report) {
	for _, r := range e.reachable() {
		reports = append(reports, r.Report())
	}
	return reports
}

func (e *endpoint) Send(to uint64, m Message) bool {
	target := e.to(to)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.largest = max(e.largest, proto.Size(m.raft))
	if target != nil {
		go e.deliver(target, m)
	}
	return target != nil
}

func (e *endpoint) deliver(target *Replica, m Message) {
	var wire bytes.Buffer
	must(e, e.self.Write(&wire, m, func() {}))
	for wire.Len() > 0 {
		received, err := ReadMessage(&wire)
		must(e, err)
		target.Receive(e.self.id, received)
	}
}

func (e *endpoint) OpenSnapshot(ctx context.Context, to uint64, _ func()) (io.Writer, func(), error) {
	from, into := io.Pipe()
	context.AfterFunc(ctx, func() { _ = from.Close() })
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = from.CloseWithError(errors.Join(e.to(to).ReceiveSnapshot(e.self.id, from), io.EOF))
	}()
	return into, func() { <-done }, nil
}

func row(n int, size int) store.Batch {
	return store.Batch{{Verb: store.Set, Key: store.KVRows.At(1, "a/b/c", uint64(n)), Value: make([]byte, size)}}
}

func rows(count, size int) (batches []store.Batch) {
	for n := range count {
		batches = append(batches, row(n, size))
	}
	return batches
}

func (g *group) expectEqualData() {
	g.Helper()
	<-time.After(time.Second)
	_, want, err := g.replicas[0].Checksum(context.Background())
	must(g, err)
	for _, r := range g.replicas[1:] {
		if _, got, err := r.Checksum(context.Background()); err != nil || !bytes.Equal(got, want) {
			g.Errorf("the data of %s differs: %v", r.Name, err)
		}
	}
}

// Invariant 10: consensus carries control state, never bulk payload.
func TestRaftCarriesOnlyDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, term := found(t, memory(), memory(), memory())
		must(t, term.Apply(rows(100, 60_000), true))
		g.expectEqualData()
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.largest > 1000 {
			t.Errorf("a Raft message had %d bytes", g.largest)
		}
	})
}

// metered notes its largest write.
type metered struct {
	store.Engine
	largest, count int
}

func (m *metered) Apply(batches []store.Batch, sync bool) error {
	size := 0
	for _, b := range batches {
		size += encodedSize(b)
	}
	m.largest, m.count = max(m.largest, size), m.count+1
	return m.Engine.Apply(batches, sync)
}

// transit counts the bytes of snapshots that a sender has read from its engine and no receiver has stored yet.
type transit struct {
	mu                 sync.Mutex
	read, stored, peak int
}

// watched is an engine that reports its snapshots and writes to a transit.
type watched struct {
	store.Engine
	*transit
}

func (m watched) Snapshot() store.Source { return watchedSource{m.Engine.Snapshot(), m.transit} }

func (m watched) Apply(batches []store.Batch, sync bool) error {
	m.mu.Lock()
	for _, b := range batches {
		for _, op := range b {
			if op.Verb == store.Set && bytes.HasPrefix(op.Key, stagedPrefix) {
				m.stored += len(op.Value)
			}
		}
	}
	m.mu.Unlock()
	return m.Engine.Apply(batches, sync)
}

type watchedSource struct {
	store.Source
	*transit
}

func (m watchedSource) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	return m.Source.Scan(low, high, reverse, func(key, value []byte) bool {
		m.mu.Lock()
		m.read += len(value)
		m.peak = max(m.peak, m.read-m.stored)
		m.mu.Unlock()
		return yield(key, value)
	})
}

// Invariant 11: replication of payloads is a stream. The test's network has no buffer, so whatever was read and is not
// stored yet is in the memory of the sender or of a receiver.
func TestSnapshotIsStreamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count, size = 200, 60_000
		founder, joiner, m := memory(), &metered{Engine: memory()}, &transit{}
		must(t, founder.Apply(rows(count, size), true))
		g, _ := found(t, watched{founder, m}, watched{joiner, m}, watched{memory(), m})
		m.mu.Lock()
		if m.read < 2*count*size || m.stored < 2*count*size {
			t.Errorf("two snapshots of %d bytes: %d read, %d stored", count*size, m.read, m.stored)
		}
		if m.peak > 3*bounds.ClusterEntryBytes { // each receiver may hold one write
			t.Errorf("%d bytes were read and not yet stored", m.peak)
		}
		m.mu.Unlock()
		g.expectEqualData()
		g.replicas[1].Close()
		if joiner.largest > 2*bounds.ClusterEntryBytes {
			t.Errorf("12 MB arrived in %d writes, the largest of %d bytes", joiner.count, joiner.largest)
		}
	})
}

// stuck is an engine whose large writes wait.
type stuck struct {
	store.Engine
	freed chan struct{}
}

func (s stuck) Apply(batches []store.Batch, sync bool) error {
	if len(batches[0]) > 10 {
		<-s.freed
	}
	return s.Engine.Apply(batches, sync)
}

func TestStalledSnapshotDoesNotKeepAnotherNodeFromItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, founder, hung := &group{TB: t}, memory(), stuck{memory(), make(chan struct{})}
		must(t, errors.Join(founder.Apply(rows(60, 60_000), true), Init(founder)))
		for i, engine := range []store.Engine{founder, hung, memory()} {
			r := g.open("abc"[i:i+1], engine, 1)
			r.Start()
			defer r.Close()
			<-time.After(time.Second)
		}
		<-time.After(30 * time.Second)
		if g.replicas[2].Report().Applied == 0 {
			t.Error("the third node has no snapshot")
		}
		close(hung.freed)
		g.replicas[0].Lead()
		g.expectEqualData()
	})
}

func TestEndedLifetimeSeesNoLaterWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, old := found(t, memory(), memory(), memory())
		<-time.After(time.Second)
		g.mu.Lock()
		g.cut = g.replicas[0]
		g.mu.Unlock()
		terms := make(chan *Term, 2)
		for _, r := range g.replicas[1:] {
			go func() { terms <- r.Lead() }()
		}
		must(t, (<-terms).Apply(rows(1, 1), true))
		g.mu.Lock()
		g.cut = nil
		g.mu.Unlock()
		<-time.After(time.Second)
		if _, found, _ := old.Get(row(0, 0)[0].Key); found || !errors.Is(old.Apply(rows(1, 1), true), store.ErrEnded) {
			t.Error("the ended lifetime reads its successor's write, or writes itself")
		}
		old.Release("")
		g.expectEqualData()
	})
}

func entryFor(index, term uint64, payload []byte) *pb.Entry {
	d := describe(term, 1, payload)
	return &pb.Entry{Index: &index, Term: &term, Data: d[:]}
}

func TestPayloadIsFoundByDescriptorNotByIndex(t *testing.T) {
	engine := memory()
	stored, _ := encodePayload(rows(1, 1))
	overwritten, _ := encodePayload(rows(1, 2))
	must(t, engine.Apply([]store.Batch{{recordOp(entryFor(5, 3, stored), stored)}}, true))
	if payload, err := readPayload(engine, entryFor(5, 2, overwritten)); payload != nil || err != nil {
		t.Errorf("an earlier leader's entry got the payload %q, %v", payload, err)
	}
	if payload, err := readPayload(engine, entryFor(5, 3, stored)); !bytes.Equal(payload, stored) {
		t.Errorf("the stored entry got the payload %q, %v", payload, err)
	}
}

func TestMemberMigratesAtTheEntryAndNotWhenOpened(t *testing.T) {
	limits, dir, old := bounds.Default(), t.TempDir(), store.Formats().Latest()
	open := func(formats store.History) store.Engine {
		engine, err := disk.Open(disk.Options{Dir: dir, Limits: &limits, Formats: formats, Fail: func(err error) { panic(err) }})
		must(t, err)
		return engine
	}
	engine := open(nil)
	must(t, errors.Join(engine.Apply(rows(1, 1), true), Init(engine)))
	(&group{TB: t}).open("a", engine, old)
	must(t, engine.Close())

	engine = open(append(store.Formats(), store.Format{Steps: []store.Step{{Name: "longer", Table: store.KVRows,
		Convert: func(e *store.Edit, key, value []byte) error {
			e.Set(key, append(slices.Clone(value), 1))
			return nil
		},
	}}}))
	r := (&group{TB: t}).open("a", engine, old+1)
	expect := func(size int) {
		t.Helper()
		if value, _, _ := engine.Get(row(0, 0)[0].Key); len(value) != size {
			t.Errorf("the row has %d bytes, want %d", len(value), size)
		}
	}
	expect(1)
	r.Start()
	<-r.Mirror.(mirror) // at the start
	<-r.Mirror.(mirror) // after the migration
	r.Close()
	expect(2)
	must(t, engine.Close())
	if _, err := disk.Open(disk.Options{Dir: dir, Limits: &limits}); err == nil {
		t.Error("an older program opens the migrated directory")
	}
}

// These bytes are in the directories of released brokers. See docs/development/change-a-layout.md.
func TestLayoutIsPinned(t *testing.T) {
	payload, _ := encodePayload([]store.Batch{{{Verb: store.Delete, Frees: 9, Key: []byte("k")}, {Verb: store.Set, Key: []byte("v"), Value: []byte("x")}}})
	for i, c := range []struct {
		op   store.Op
		want string
	}{
		{state{1, 2, 3, 4, 5, position{6, 7}, position{8, 9}, "a"}.op(), "006e=01020304050607080961"},
		{
			members{Format: 4, Names: map[uint64]string{1: "a"}, Voters: []uint64{1}, Outgoing: []uint64{2}, Learners: []uint64{3}}.op(),
			"0063=" + hex.EncodeToString([]byte(`{"format":4,"names":{"1":"a"},"voters":[1],"outgoing":[2],"learners":[3]}`)),
		},
		{recordOp(entryFor(5, 3, payload), payload), "006c0000000000000005=030018000000000000000300000000000000010000000c4357116202010901006b000001017678"},
		{store.Op{Key: installingKey, Value: stagedPrefix}, "0078=0073"},
	} {
		if got := fmt.Sprintf("%x=%x", c.op.Key, c.op.Value); got != c.want {
			t.Errorf("row %d is %s, want %s", i, got, c.want)
		}
	}
}

func encoded(tb testing.TB, m *pb.Message, payloads ...[]byte) []byte {
	var wire bytes.Buffer
	must(tb, Message{cluster: 1, raft: m, payloads: payloads}.write(&wire))
	return wire.Bytes()
}

func appendOf(tb testing.TB, payload []byte) []byte {
	return encoded(tb, &pb.Message{Type: pb.MsgApp.Enum(), Term: new(uint64(2)), Entries: []*pb.Entry{entryFor(1, 2, payload)}}, payload)
}

func TestMalformedMessagesAreRejected(t *testing.T) {
	valid, _ := encodePayload(rows(1, 5))
	own, _ := encodePayload([]store.Batch{{state{}.op()}})
	flipped := appendOf(t, valid)
	flipped[len(flipped)-1] ^= 1
	for name, data := range map[string][]byte{
		"a flipped bit":       flipped,
		"a missing byte":      flipped[:len(flipped)-1],
		"the node's own key":  appendOf(t, own),
		"a truncated payload": appendOf(t, valid[:len(valid)-1]),
		"a proposal":          encoded(t, &pb.Message{Type: pb.MsgProp.Enum(), Term: new(uint64(2))}),
		"a short round":       encoded(t, &pb.Message{Type: pb.MsgHeartbeatResp.Enum(), Term: new(uint64(2)), Context: []byte{1}}),
		"a huge length":       bytes.Repeat([]byte{0xff}, headerSize),
	} {
		if _, err := ReadMessage(bytes.NewReader(data)); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}

func FuzzMessage(f *testing.F) {
	payload, _ := encodePayload(rows(2, 5))
	f.Add(appendOf(f, payload))
	f.Add(payload)
	f.Fuzz(func(t *testing.T, data []byte) {
		batches, _ := decodePayload(data) // directly too, because a fuzzer rarely finds the checksum
		m, _ := ReadMessage(bytes.NewReader(data))
		for _, payload := range m.payloads {
			more, err := decodePayload(payload)
			must(t, err)
			batches = append(batches, more...)
		}
		for _, op := range slices.Concat(batches...) {
			if op.Key[0] == 0 && (!store.IsIdentityKey(op.Key) || op.Verb == store.DeleteRange) {
				t.Fatalf("another node may change %q", op.Key)
			}
		}
	})
}

func FuzzSnapshot(f *testing.F) {
	const sender, receiver = 1, 3
	data := memory()
	must(f, data.Apply(rows(2, 5), true))
	var valid bytes.Buffer
	must(f, writeSnapshot(&valid, 1, &pb.Message{Type: pb.MsgSnap.Enum(), From: new(uint64(sender)), To: new(uint64(receiver)), Term: new(uint64(2))}, moment{
		data, state{applied: position{9, 2}}, members{Format: 1, Names: map[uint64]string{sender: "a", receiver: "b"}, Voters: []uint64{sender}, Learners: []uint64{receiver}},
	}))
	f.Add(valid.Bytes())
	f.Add(valid.Bytes()[:valid.Len()-10])
	f.Fuzz(func(t *testing.T, stream []byte) {
		engine := memory()
		must(t, engine.Apply([]store.Batch{{state{id: receiver, name: "b"}.op()}}, true))
		r := (&group{TB: t}).open("b", engine, 1)
		r.Start()
		err := r.ReceiveSnapshot(sender, bytes.NewReader(stream))
		r.Close()
		staged, _ := hasKeys(engine, stagedPrefix, prefixEnd(stagedPrefix))
		changed, _ := hasKeys(engine, tablesLow, tablesHigh)
		if staged || err != nil && changed || bytes.Equal(stream, valid.Bytes()) && !changed {
			t.Fatalf("after %v: staged rows %t, data %t", err, staged, changed)
		}
	})
}
