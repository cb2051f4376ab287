package fitztest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Beginnings of log records, without their time.
const (
	loggedRejection = `level=ERROR msg="the broker rejected the JWT; retrying" error="auth.rejected: `
	loggedLockout   = `level=ERROR msg="the JWT has expired and cannot be renewed; the client is closed"`
	loggedOutage    = `level=WARN msg="no connection to the broker; retrying" count=`
	loggedRestored  = `level=WARN msg="connected to the broker again"`
	loggedRefresh   = `level=WARN msg="the token was not refreshed`
	loggedNotice    = `level=WARN msg="the broker rejected a notice" route=`
)

// defaultLog has what a client without a logger writes.
type defaultLog struct {
	t     *testing.T
	mu    sync.Mutex
	lines []string
}

func captureDefaultLog(t *testing.T) *defaultLog {
	l, previous := &defaultLog{t: t}, slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(writer(func(line []byte) {
		l.mu.Lock()
		defer l.mu.Unlock()
		_, record, _ := strings.Cut(string(line), " ")
		l.lines = append(l.lines, record)
	}), nil)))
	t.Cleanup(func() { slog.SetDefault(previous) })
	return l
}

// want checks the beginnings of the records since its last call, and returns the records.
func (l *defaultLog) want(beginnings ...string) string {
	l.t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := l.lines
	l.lines = nil
	if !slices.EqualFunc(lines, beginnings, strings.HasPrefix) {
		l.t.Fatalf("the log has %q, want %q", lines, beginnings)
	}
	return strings.Join(lines, "")
}

// wait lets time pass in the bubble, and then everything that was due.
func wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestExpiredFixedTokenEndsEverything(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		log, ctx := captureDefaultLog(t), t.Context()
		token := b.Mint(fitztest.Claims{Expires: time.Minute})
		c := b.ConnectTo(url, fitz.WithToken(token), fitz.WithRandom(func() float64 { return 1 }))
		lease, err := c.Lease().Acquire(ctx, at("a"), time.Hour, nil)
		check(t, err)
		held, err := c.KV().Hold(ctx, "kv://acme/a/b", "k", nil, time.Hour, nil)
		check(t, err)
		consumer, err := c.Queue().Consume(ctx, "queue://acme/a/b", func(context.Context, *fitz.QueueMessage) error { return nil }, nil)
		check(t, err)
		sub, err := c.Notice().Subscribe(ctx, "notice://acme/**", nil)
		check(t, err)
		outbox := c.Queue().Outbox("queue://acme/a/c", nil)
		observer := observing(t, c)
		followed := make(chan error, 1) // by a follower whose poll is in flight when the session ends
		go func() {
			for _, err := range c.Stream().Follow("stream://acme/a/b", nil).All(ctx) {
				followed <- err
			}
		}()

		<-lease.Done()
		_, err = outbox.Put(ctx, []byte("unsent"))
		check(t, err)
		var waiting sync.WaitGroup
		for name, test := range map[string]struct {
			code fitz.Code
			call func() error
		}{
			"consumer":     {fitz.CodeAuthRejected, func() error { return consumer.Wait(ctx) }},
			"observer":     {fitz.CodeAuthRejected, func() error { return observer.Refresh(ctx) }},
			"query":        {fitz.CodeConnClosed, func() error { _, err := c.Lease().Query(ctx, at("a")); return err }},
			"acquire":      {fitz.CodeConnClosed, func() error { _, err := c.Lease().Acquire(ctx, at("b"), time.Hour, nil); return err }},
			"subscription": {fitz.CodeSubLost, func() error { _, err := sub.Next(ctx); return err }},
			"follower":     {fitz.CodeSubLost, func() error { return <-followed }},
			"held key":     {fitz.CodeKVHoldLost, func() error { <-held.Done(); return held.Err() }},
			"watch": {fitz.CodeSubLost, func() (err error) {
				for _, err = range c.KV().WatchPrefix(ctx, "kv://acme/a/b", "") {
				}
				return err
			}},
		} {
			waiting.Go(func() {
				if err := test.call(); fitz.CodeOf(err) != test.code || !errors.Is(err, fitz.ErrAuthRejected) {
					t.Errorf("%s: %v, want %s because of the rejection", name, err, test.code)
				}
			})
		}
		began := time.Now()
		waiting.Wait()
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("they waited for %v", waited)
		}

		wait(time.Hour)
		if s := c.Status(); s.State != fitz.ConnClosed || fitz.CodeOf(s.Reason) != fitz.CodeAuthRejected || connects(b) != 2 {
			t.Errorf("%+v after %d CONNECT", s, connects(b))
		}
		if _, err := outbox.Put(ctx, nil); !errors.Is(err, fitz.ErrConnClosed) || !errors.Is(err, fitz.ErrAuthRejected) {
			t.Errorf("a later put: %v", err)
		}
		if err := c.Close(); !errors.Is(err, fitz.ErrOutboxAbandoned) {
			t.Errorf("close: %v", err)
		}
		said := log.want(loggedRefresh, loggedRefresh, loggedLockout, // the JWT is about to expire, and has expired
			`level=WARN msg="held key was lost"`, `level=ERROR msg="outbox abandoned messages"`)
		if strings.Contains(said, token) {
			t.Errorf("the JWT is shown: %s", said)
		}
	})
}

// Package signal does not work in a bubble, so the test moves the clock itself.
func TestRunUntilSignalFailsWhenAFixedTokenHasExpired(t *testing.T) {
	captureDefaultLog(t)
	b := fitztest.Start(t, fitztest.WithTokens(), fitztest.WithManualClock(time.Now()))
	token := b.Mint(fitztest.Claims{Expires: time.Second})
	c, err := fitz.Connect(t.Context(), b.TokenURL(), fitz.WithDialer(b.Dial), fitz.WithToken(token))
	check(t, err)
	_, err = c.RPC().Serve(t.Context(), "rpc://acme/a/b", func(context.Context, *fitz.RPCRequest) ([]byte, error) { return nil, nil }, nil)
	check(t, err)
	for range 6 { // the JWT's life and its grace
		b.Advance(time.Second)
	}
	if err := c.RunUntilSignal(t.Context()); fitz.CodeOf(err) != fitz.CodeAuthRejected || !errors.Is(err, fitz.ErrTokenExpired) {
		t.Error(err)
	}
}

func TestWaitingForTheBrokerEndsWithAFixedToken(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		log := captureDefaultLog(t)
		options := append(b.Options(), fitz.WithToken(b.Mint(fitztest.Claims{Expires: -time.Second})))
		if _, err := fitz.Connect(t.Context(), url, options...); !errors.Is(err, fitz.ErrTokenExpired) {
			t.Error(err)
		}
		log.want()
		if _, err := fitz.Connect(t.Context(), url, append(options, fitz.WithWaitForBroker())...); !errors.Is(err, fitz.ErrTokenExpired) {
			t.Error(err)
		}
		log.want(loggedLockout)
	})
}

func TestRenewedTokensKeepTheSessionInSilence(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		log, file := captureDefaultLog(t), filepath.Join(t.TempDir(), "token")
		short := func(context.Context) (string, error) { return b.Mint(fitztest.Claims{Expires: 30 * time.Second}), nil }
		rotate := func() {
			check(t, os.WriteFile(file, []byte(b.Mint(fitztest.Claims{Expires: 30 * time.Second})), 0o600))
		}
		rotate()
		var leases []*fitz.Lease
		for name, option := range map[string]fitz.Option{"source": fitz.WithTokenSource(short), "file": fitz.WithTokenFile(file)} {
			lease, err := b.ConnectTo(url, option).Lease().Acquire(t.Context(), at(name), 10*time.Second, nil)
			check(t, err)
			leases = append(leases, lease)
		}
		for range 20 {
			wait(15 * time.Second)
			rotate()
		}
		if err := errors.Join(leases[0].Err(), leases[1].Err()); err != nil || connects(b) != 2 {
			t.Errorf("%v after %d CONNECT", err, connects(b))
		}
		log.want()
	})
}

func TestLongOutageIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, b := captureDefaultLog(t), fitztest.Start(t)
		c := b.Connect(fitz.WithRandom(func() float64 { return 1 }))
		outage := func(d time.Duration) {
			b.Network().Refuse(true)
			b.Network().Cut()
			wait(d)
		}
		restore := func() {
			b.Network().Refuse(false)
			wait(2 * time.Minute) // which also resets the backoff
			if s := c.Status(); s.State != fitz.ConnReady {
				t.Fatalf("%+v", s)
			}
		}
		for range 2 { // the second outage begins with nothing of the first
			outage(9 * time.Second)
			restore()
			log.want()

			outage(15 * time.Second)
			if said := log.want(loggedOutage); !strings.Contains(said, "conn.refused") {
				t.Errorf("the record lacks the error: %s", said)
			}
			wait(50 * time.Second)
			log.want()
			wait(15 * time.Second)
			log.want(loggedOutage)
			restore()
			log.want(loggedRestored)
		}
	})
}

func TestRejectedTokenIsLoggedOnceForEachReason(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		log, source := captureDefaultLog(t), &rotating{token: b.Token()}
		b.ConnectTo(url, fitz.WithTokenSource(source.get), fitz.WithRandom(func() float64 { return 1 }))
		source.set(b.Mint(fitztest.Claims{Expires: -time.Second}))
		b.Network().Cut()
		wait(4 * time.Second)
		log.want(loggedRejection + "token expired")
		source.set("nonsense")
		wait(59 * time.Second)
		log.want(loggedRejection + "token not accepted")
		wait(31 * time.Second)
		log.want(loggedOutage)

		secret := b.Token()
		source.fail(fmt.Errorf("the issuer does not renew %s", secret))
		wait(70 * time.Second)
		if said := log.want(loggedOutage); !strings.Contains(said, "the issuer does not renew") || strings.Contains(said, secret) {
			t.Errorf("a source that fails: %s", said)
		}
		source.set(secret)
		wait(6 * time.Second)
		log.want(loggedRestored)
	})
}

func TestDeniedNoticesAreLoggedBeforeCloseReturns(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		log, c := captureDefaultLog(t), b.ConnectTo(url, fitz.WithToken(b.Token("lease://**#read")))
		for i := range 50 {
			check(t, c.Notice().Publish(t.Context(), fmt.Sprint("notice://acme/", i), nil))
		}
		check(t, c.Close())
		log.want(loggedNotice + `notice://acme/0 error="notice.unauthorized (3009)`)
	})
}

func TestDeniedRoutesAreLimited(t *testing.T) {
	tokenWorld(t, func(t *testing.T, b *fitztest.Broker, url string) {
		captureDefaultLog(t)
		c := b.ConnectTo(url, fitz.WithToken(b.Token("lease://**#read")))
		const routes = bounds.SDKRefusalsMax + 3
		denied := 0
		for range 2 {
			for i := range routes {
				if err := c.Notice().Publish(t.Context(), fmt.Sprint("notice://acme/", i), nil); errors.Is(err, fitz.ErrNoticeUnauthorized) {
					denied++
				}
			}
			synctest.Wait()
		}
		if sent := b.Network().Written(fitztest.ToBroker, wire.TypeNoticePublish); denied != bounds.SDKRefusalsMax || sent != routes+3 {
			t.Errorf("%d publishes failed, and %d were sent", denied, sent)
		}
	})
}
