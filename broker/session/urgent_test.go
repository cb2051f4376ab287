package session_test

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	bulkReply  = 60_000
	bulkPause  = 4 // session_read_pause_frames
	renewLabel = 1 << 40
)

func pauseEarly(l *bounds.Limits) { l.SessionReadPauseFrames = bulkPause }

// backedUp returns a client that has asked for capabilities, sent n queries with large replies, and read none of them.
func backedUp(t *testing.T, w *world, dial func() *rawclient.Client, wanted wire.Capabilities, n uint64) *rawclient.Client {
	w.domain.reply = make([]byte, bulkReply)
	client := dial()
	client.Connect()
	client.Request(0, wire.TypeClientHello, &wire.ClientHello{Capabilities: wire.CapLifecycle | wanted})
	var queries [][]byte
	for label := range n {
		queries = append(queries, rawclient.Labelled(label+1, query(t)))
	}
	client.Send(queries...)
	<-time.After(time.Second) // of the bubble's clock, so that the blocked write counts as stalled
	synctest.Wait()
	return client
}

func renewal(t *testing.T) []byte {
	request := &wire.LeaseRenewRequest{Route: "lease://r/a/k", OwnerID: "o", FencingToken: 1, TTL: 30}
	return rawclient.Labelled(renewLabel, rawclient.Encode(t, wire.TypeLeaseRenew, request))
}

func ping(t *testing.T, nonce uint64) []byte {
	return rawclient.Encode(t, wire.TypePing, &wire.Ping{Nonce: nonce})
}

func (d *domain) executed() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.calls
}

// W-85, W-86: only the write in progress precedes urgent replies, and everything else keeps its order.
func TestRenewalsAndHeartbeatsOvertakeBulkReplies(t *testing.T) {
	const queries = 20
	run(t, pauseEarly, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		client := backedUp(t, w, dial, wire.CapOneRequest, queries)
		client.Send(ping(t, 1), renewal(t), ping(t, 2))
		synctest.Wait()
		if n := w.domain.executed(); n > bulkPause+1 {
			t.Errorf("%d queries were executed during the pause", n)
		}
		client.Expect(1, wire.TypeLeaseQuery)
		client.Expect(2, wire.TypeLeaseQuery) // the largest buffer holds two
		first := client.Expect(0, wire.TypePong)
		client.ExpectRefusal(renewLabel, wire.TypeLeaseRenew, wire.CodeLeaseNotFound)
		if second := client.Expect(0, wire.TypePong); first[7] != 1 || second[7] != 2 {
			t.Errorf("pongs %x and %x", first, second)
		}
		for label := uint64(3); label <= queries; label++ {
			client.Expect(label, wire.TypeLeaseQuery)
		}
		client.Sync(3)
		synctest.Wait()
		if load, _, _ := w.hub.Look(); load.OutboundBytes != 0 {
			t.Errorf("%d bytes are still counted", load.OutboundBytes)
		}
	})
}

// W-85: an older client may use PING as a barrier.
func TestNothingOvertakesWithoutTheCapability(t *testing.T) {
	const queries = bulkPause
	run(t, pauseEarly, func(t *testing.T, w *world, dial func() *rawclient.Client) {
		client := backedUp(t, w, dial, 0, queries)
		client.Send(ping(t, 1))
		synctest.Wait()
		for label := range uint64(queries) {
			client.Expect(label+1, wire.TypeLeaseQuery)
		}
		client.Expect(0, wire.TypePong)
	})
}

// W-85, W-86: a client that never reads can fill neither the postponed records nor the urgent replies without limit.
func TestReadingAheadIsLimited(t *testing.T) {
	large := rawclient.Record(wire.TypeLeaseQuery, make([]byte, bulkReply))
	for name, flood := range map[string]struct {
		record []byte
		most   int
	}{
		"postponed": {large, bounds.SessionPostponedBytesMax/bulkReply + 3},
		"urgent":    {ping(t, 1), bulkPause + 3},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, pauseEarly, func(t *testing.T, w *world, dial func() *rawclient.Client) {
				client := backedUp(t, w, dial, wire.CapOneRequest, 2*bulkPause)
				taken := make(chan struct{}, 2*flood.most)
				go func() {
					for len(taken) < cap(taken) && client.TryRaw(client.Framed(flood.record)) == nil {
						taken <- struct{}{}
					}
				}()
				synctest.Wait()
				if n := len(taken); n < flood.most/2 || n > flood.most {
					t.Errorf("%d records were read, want up to %d", n, flood.most)
				}
				_ = client.Conn.Close()
				synctest.Wait()
				if load, _, _ := w.hub.Look(); load.OutboundBytes != 0 || w.hub.Len() != 0 {
					t.Errorf("%d bytes and %d sessions are left", load.OutboundBytes, w.hub.Len())
				}
			})
		})
	}
}

// W-86: a close that follows postponed requests does not discard them.
func TestPostponedRequestsExecuteBeforeAClose(t *testing.T) {
	const queries = 20
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, pauseEarly)
		defer w.close()
		dial := func() *rawclient.Client { return w.dial(rawclient.WebSocket) }
		client := backedUp(t, w, dial, wire.CapOneRequest, queries)
		client.Raw(rawclient.Frame(rawclient.OpClose, true, []byte{0x03, 0xe8}))
		synctest.Wait()
		_, _ = io.Copy(io.Discard, client.Conn)
		if n := w.domain.executed(); n != queries {
			t.Errorf("%d of %d queries were executed", n, queries)
		}
	})
}
