package instance

import (
	"io"
	"reflect"
	"testing"

	"go.uber.org/goleak"

	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/broker/lease"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startInstance runs a single broker with these arguments until the test ends.
func startInstance(t *testing.T, args ...string) *instance {
	t.Helper()
	c, _, err := config.Load(args, func(string) string { return "" }, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	s := NewSetup(c)
	h, err := host.Open(t.Context(), &s.Setup)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(h.Release)
	in, err := Start(t.Context(), h.Acceptor, s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(in.Abort)
	return in.(*instance)
}

// Invariant 12: a thousand calls of a session that negotiated nothing leave the label table, the cancel memory, the queue, the
// snapshots and everything else that belongs to extensions at capacity zero.
func TestNothingNegotiatedNothingKept(t *testing.T) {
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			in := startInstance(t, "--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "off")
			name := settings.ListenerTCP.Name
			if transport == rawclient.WebSocket {
				name = settings.ListenerHTTP.Name
			}
			client := rawclient.Dial(t, transport, in.Addresses[name])
			client.Connect()
			const route = "lease://r/a/k"
			for n := range 250 {
				label := uint64(n % 2 * (n + 1)) // every second one is labelled
				client.Request(label, wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: route, OwnerID: "w1", TTL: 30, Wait: 5})
				var reply wire.LeaseAcquireReply
				if err := reply.DecodeValue(client.Expect(label, wire.TypeLeaseAcquire)); err != nil {
					t.Fatal(err)
				}
				client.Request(label, wire.TypeLeaseQuery, &wire.LeaseQueryRequest{Route: route})
				client.Expect(label, wire.TypeLeaseQuery)
				client.Request(label, wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://r/**"})
				client.Expect(label, wire.TypeLeaseList)
				client.Request(label, wire.TypeLeaseRelease, &wire.LeaseReleaseRequest{Route: route, OwnerID: "w1", FencingToken: reply.FencingToken})
				client.Expect(label, wire.TypeLeaseRelease)
			}
			in.hub.Each(func(s *session.Session) {
				for s.Capacities().QueueBytes != 0 { // the reader frees the buffer just after the write that the client saw
				}
				if got := s.Capacities(); got != (session.Capacities{}) {
					t.Errorf("session: %+v", got)
				}
				if got := in.lease.Capacities(s.Family(), s.Number()); got != (lease.Capacities{}) {
					t.Errorf("lease domain: %+v", got)
				}
			})
			if used := in.inbound.Used(); used != 0 {
				t.Errorf("%d bytes in receive buffers", used)
			}
		})
	}
}

// The hello announces a domain's capability even if nothing serves the domain, and its first request would close the session.
func TestEveryDomainHasAHandler(t *testing.T) {
	in := startInstance(t, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off")
	handlers := reflect.ValueOf(in.handlers)
	for i := range handlers.NumField() {
		if handlers.Field(i).IsNil() {
			t.Errorf("nothing serves the domain %s; name its package under handler in its file", handlers.Type().Field(i).Name)
		}
	}
}
