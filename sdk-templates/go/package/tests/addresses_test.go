package tests

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// nodes are peers at fitz://0, fitz://1 and so on. They record which of them is dialled when.
type nodes struct {
	peers []*fitztest.Peer
	began time.Time

	mu    sync.Mutex
	dials []string
}

func newNodes(t *testing.T, scripts ...fitztest.Script) *nodes {
	n := &nodes{began: time.Now()}
	for _, script := range scripts {
		n.peers = append(n.peers, fitztest.NewPeer(t, script))
	}
	return n
}

func (n *nodes) URL() string {
	var urls []string
	for i := range n.peers {
		urls = append(urls, fmt.Sprint("fitz://", i))
	}
	return strings.Join(urls, ",")
}

func (n *nodes) Options() []fitz.Option {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		var i int
		_, _ = fmt.Sscanf(address, "%d", &i)
		n.mu.Lock()
		n.dials = append(n.dials, fmt.Sprint(i, "@", time.Since(n.began)))
		n.mu.Unlock()
		return n.peers[i].Dial(ctx, network, address)
	}
	return []fitz.Option{fitz.WithDialer(dial), fitz.WithClock(n.peers[0].Clock())}
}

func (n *nodes) wantDials(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.dials, want) {
		t.Errorf("dials %v, want %v", n.dials, want)
	}
	n.dials, n.began = nil, time.Now()
}

// frozen is a node that accepts connections and never answers. It counts those that the client has closed.
func frozen(closed *atomic.Int32) fitztest.Script {
	return fitztest.Script{
		Hello: func(*fitztest.Session) *wire.ServerHello { return nil },
		Ended: func(*fitztest.Session) { closed.Add(1) },
	}
}

func TestFrozenNodeCostsHalfASecondAndTheNextAttemptMovesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Int32
		n := newNodes(t, frozen(&closed), fitztest.Script{}, fitztest.Script{}, fitztest.Script{})
		n.peers[1].Close()
		c := connect(t, n)
		n.wantDials(t, "0@0s", "1@500ms", "2@500ms")
		if closed.Load() != 1 {
			t.Error("the connection to the frozen node is open")
		}
		n.peers[2].Network().Cut()
		time.Sleep(time.Second)
		n.wantDials(t, "3@187.5ms")
		if status := c.Status(); status.Sessions != 2 {
			t.Errorf("%+v", status)
		}
	})
}

func TestLateHelloOfAnEarlierNodeWins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		electing := fitztest.Script{Hello: func(*fitztest.Session) *wire.ServerHello {
			time.Sleep(2 * time.Second)
			return fitztest.Greeting()
		}}
		n := newNodes(t, electing, frozen(new(atomic.Int32)))
		connect(t, n)
		n.wantDials(t, "0@0s", "1@500ms")
	})
}

func TestRejectedTokenEndsTheAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodes(t, fitztest.Script{Refuse: func(*fitztest.Session) bool { return true }}, fitztest.Script{})
		_, err := fitz.Connect(t.Context(), n.URL(), n.Options()...)
		wantCode(t, err, fitz.ErrAuthRejected)
		n.wantDials(t, "0@0s")
	})
}

func TestAtMostSixteenNodesAreTriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var closed atomic.Int32
		n := newNodes(t, slices.Repeat([]fitztest.Script{frozen(&closed)}, 18)...)
		time.AfterFunc(8250*time.Millisecond, func() {
			if closed.Load() != 1 {
				t.Errorf("%d of the first 17 connections are closed", closed.Load())
			}
		})
		limits := fitz.WithLimits(fitz.Limits{ConnectTimeout: 10 * time.Second})
		_, err := fitz.Connect(t.Context(), n.URL(), append(n.Options(), limits)...)
		wantCode(t, err, fitz.ErrConnRefused)
		if text := err.Error(); !strings.Contains(text, "connect timeout: 0:4191: ") || !strings.Contains(text, "; 16:4191: ") {
			t.Error(err)
		}
	})
}

func TestBackoffStartsOverAfterAFailoverButNotInACrashLoop(t *testing.T) {
	for _, test := range []struct {
		lifetimes bool
		lasts     time.Duration
		want      []string
	}{
		{true, time.Second, []string{"0@187.5ms", "0@187.5ms", "0@187.5ms"}},
		{true, 999 * time.Millisecond, []string{"0@187.5ms", "0@375ms", "0@750ms"}},
		{false, time.Second, []string{"0@187.5ms", "0@375ms", "0@750ms"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			greeted := make(chan struct{}, 1)
			n := newNodes(t, fitztest.Script{Hello: func(s *fitztest.Session) *wire.ServerHello {
				hello := fitztest.Greeting()
				if test.lifetimes {
					hello.Lifecycle.BrokerLifetimeID[1] = byte(s.Number)
				}
				greeted <- struct{}{}
				return hello
			}})
			connect(t, n)
			<-greeted
			for _, want := range test.want {
				time.Sleep(test.lasts)
				n.dials, n.began = nil, time.Now()
				n.peers[0].Network().Cut()
				<-greeted
				n.wantDials(t, want)
			}
		})
	}
}

// keyOf returns the hash of the broker's public key.
func keyOf(t *testing.T, b *fitztest.Broker) string {
	conn, err := b.Dial(t.Context(), "tcp", "")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	secured := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	if err := secured.Handshake(); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(secured.ConnectionState().PeerCertificates[0].RawSubjectPublicKeyInfo))
}

func TestPinnedKeyReplacesTheCA(t *testing.T) {
	for _, options := range [][]fitztest.Option{{fitztest.WithTLS()}, {fitztest.WithTLS(), fitztest.WithWebSocket()}} {
		synctest.Test(t, func(t *testing.T) {
			b := fitztest.Start(t, options...)
			key, other := keyOf(t, b), "sha256:"+strings.Repeat("0", 64)
			resuming := fitz.WithTLSConfig(&tls.Config{ClientSessionCache: tls.NewLRUClientSessionCache(1)})
			try := func(pin string, more ...fitz.Option) error {
				url := strings.Replace(b.URL(), "://", "://"+pin+"@", 1)
				c, err := fitz.Connect(t.Context(), url, append(more, fitz.WithDialer(b.Dial), fitz.WithClock(b.Clock()))...)
				if err != nil {
					return err
				}
				return c.Close()
			}
			if err := try(strings.ToUpper(key), resuming, fitz.WithServerName("any.test")); err != nil {
				t.Fatal(err)
			}
			for _, more := range [][]fitz.Option{{resuming, fitz.WithServerName("any.test")}, {fitz.WithCAFile(b.CAFile())}} {
				err := try(other, more...)
				wantCode(t, err, fitz.ErrConnRefused)
				if !strings.HasSuffix(err.Error(), "the broker's key is "+key+", but the address pins "+other) {
					t.Error(err)
				}
			}
		})
	}
}
