package e2e_test

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/dispatch"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// sink is a connection in memory: its peer sends some bytes and then takes everything. It costs no system call, so that what is measured
// is the broker.
type sink struct {
	net.Conn // an end of a pipe, which ends reads
	send     []byte
	audience *audience
}

func (s *sink) Read(p []byte) (int, error) {
	if len(s.send) == 0 {
		return s.Conn.Read(p)
	}
	n := copy(p, s.send)
	s.send = s.send[n:]
	return n, nil
}

func (s *sink) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; rest = rest[4+binary.BigEndian.Uint32(rest):] {
		if record, _, err := codec.NextRecord(rest[4:]); err == nil && record.Type > uint16(wire.TypeLeaseAcquire) {
			s.audience.take()
		}
	}
	return len(p), nil
}

func (s *sink) SetWriteDeadline(time.Time) error { return nil }

// audience waits until each of its sinks has taken one reply or push of the lease domain.
type audience struct {
	missing atomic.Int64
	all     chan struct{}
}

func (a *audience) take() {
	if a.missing.Add(-1) == 0 {
		a.all <- struct{}{}
	}
}

// wait has a timeout of its own, because that of go test does not apply to benchmarks.
func (a *audience) wait(b *testing.B) {
	b.Helper()
	select {
	case <-a.all:
	case <-time.After(time.Minute):
		b.Fatalf("%d sessions have received nothing for a minute", a.missing.Load())
	}
}

// domains is what a hub needs of a lease domain.
type domains struct {
	*dispatch.Table
	lease *lease.Domain
}

func (d domains) CloseSession(s peer.Session)     { d.lease.CloseSession(s) }
func (d domains) Disconnect(s peer.Session) bool  { return d.lease.Disconnect(s) }
func (d domains) EndRegistrations(s peer.Session) { d.lease.EndRegistrations(s) }

// fanout is a hub with a lease domain.
type fanout struct {
	*testing.B
	hub     *session.Hub
	table   *dispatch.Table
	preauth *transport.Preauth
	inbound *transport.Inbound
	group   sync.WaitGroup
}

func newFanout(b *testing.B, sessions int64) *fanout {
	limits, system := bounds.Default(), clock.System()
	limits.SessionIdleMs = int64(time.Hour / time.Millisecond) // the watchers send no PING
	limits.ConnectionsMax = sessions
	domain := lease.New(lease.Options{Limits: limits, Clock: system})
	f := &fanout{B: b, table: dispatch.New(limits, dispatch.Handlers{Lease: domain})}
	f.hub = session.NewHub(session.Options{Limits: limits, Clock: system, Domains: domains{f.table, domain}, Family: 1})
	f.preauth = transport.NewPreauth(system, 1<<20, 1<<20, nil)
	f.inbound = transport.NewInbound(limits.InboundTotalBytesMax, limits.FrameRecvMax, nil)
	ctx, stop := context.WithCancel(context.Background())
	f.group.Go(func() { domain.Run(ctx) })
	b.Cleanup(func() {
		f.hub.Close()
		stop()
		f.group.Wait()
	})
	return f
}

// open runs a session that sends these records.
func (f *fanout) open(a *audience, records ...[]byte) *session.Session {
	client, server := net.Pipe()
	f.Cleanup(func() { _ = client.Close() })
	framed := rawclient.New(f, client)
	s := &sink{Conn: server, audience: a}
	for _, r := range records {
		s.send = append(s.send, framed.Framed(r)...)
	}
	opened := f.hub.Open(transport.NewTCP(s, bounds.FrameRecvMax, f.inbound), f.preauth.Add(&net.TCPAddr{}, func() {}), session.Door{})
	f.group.Go(opened.Run)
	return opened
}

// BenchmarkFanout is one grant that ten thousand sessions watch, until each of them was sent its push: as NOTIFY, the floor, and as CHANGED
// in turn.
func BenchmarkFanout(b *testing.B) {
	const watchers = 10_000
	f := newFanout(b, 2*watchers+1)
	connect := rawclient.Record(wire.TypeConnect, nil)
	holder := f.open(&audience{all: make(chan struct{}, 1)}, connect)
	kinds := []*struct {
		realm string
		bits  wire.Capabilities
		audience
		spent []time.Duration
	}{{realm: "notify", bits: wire.CapLifecycle}, {realm: "changed", bits: wire.CapLifecycle | wire.CapLiveInventory}}
	for _, k := range kinds {
		k.all = make(chan struct{}, 1)
		k.missing.Store(watchers)
		for range watchers {
			f.open(&k.audience, connect,
				rawclient.Encode(b, wire.TypeClientHello, &wire.ClientHello{Capabilities: k.bits}),
				rawclient.Encode(b, wire.TypeLeaseSubscribe, &wire.LeaseSubscribeRequest{Selector: "lease://" + k.realm + "/**"}))
		}
		k.wait(b)
	}
	do := func(a *audience, typ wire.MessageType, request rawclient.Encoder) time.Duration {
		value, err := request.AppendValue(nil)
		if err != nil {
			b.Fatal(err)
		}
		a.missing.Store(watchers)
		began := time.Now()
		f.table.Dispatch(holder, peer.Call{Type: typ}, value)
		a.wait(b)
		return time.Since(began)
	}
	const owner = "host-17/4711/8f3a"
	token := uint64(0)
	for b.Loop() {
		for _, k := range kinds {
			token++
			route := "lease://" + k.realm + "/renderers/document-123"
			grant := do(&k.audience, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: owner, TTL: 3600})
			k.spent = append(k.spent, grant)
			do(&k.audience, wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: route, OwnerID: owner, FencingToken: token})
		}
	}
	var medians [2]float64
	for i, k := range kinds {
		slices.Sort(k.spent)
		medians[i] = float64(k.spent[len(k.spent)/2])
		b.ReportMetric(medians[i]/watchers, "ns/"+k.realm)
	}
	b.ReportMetric(medians[1]/medians[0], "ratio")
}
