package e2e_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/devtoken"
)

func (c tenant) ticket() string {
	var reply wire.AttachmentTicketReply
	c.must(wire.TypeAttachmentTicket, &wire.AttachmentTicketRequest{}, &reply)
	return reply.Ticket
}

// T-50, T-51
func TestTicketGivesTheAuthorityOfItsSession(t *testing.T) {
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			w := startTenancy(t, "", 0, "--limit", "heartbeat_ms=0", "--recheck-access=false")
			main := w.session(modest)
			main.Client = w.dial(transport)
			enter(t, main.Client, modest, jobQueue+"#write")
			ticket := main.ticket()
			if again, other := main.ticket(), w.session(modest).ticket(); again != ticket || other == ticket {
				t.Errorf("a session has the tickets %q and %q, and another one %q", ticket, again, other)
			}
			w.clock.Advance(2 * time.Hour) // the JWT expires
			redeem := func() tenant {
				second := main
				second.Client = w.dial(transport)
				second.Send(rawclient.Record(wire.TypeConnect, []byte(ticket)))
				second.Expect(0, wire.TypeServerHello)
				second.Negotiate()
				return second
			}

			second := redeem()
			if refusal := second.upload(noise(large)); refusal != "" {
				t.Errorf("upload: %s", refusal)
			}
			if stored := w.status(2).StorageBytes; stored < large {
				t.Errorf("the main session's family stores %d bytes", stored)
			}
			second.Request(1, wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: "queue://r/a/theirs"})
			second.ExpectRefusal(1, wire.TypeAttachmentCreate, wire.CodeAttachmentUnauthorized)

			for typ, request := range map[wire.MessageType]rawclient.Encoder{
				wire.TypeAttachmentTicket: &wire.AttachmentTicketRequest{},
				wire.TypeQueueEnqueue:     &wire.QueueEnqueueRequest{Route: jobQueue},
			} {
				second := redeem()
				second.Request(1, typ, request)
				second.ExpectClose(wire.CloseUnsupportedMessageType)
			}
			main.Sync(1)
		})
	}
}

// T-50, T-51
func TestTicketOfAPrincipalOutlastsItsJWTAndIsNotLogged(t *testing.T) {
	const issuer, account = "https://issuer.example", "web"
	s, _ := withTable(t, fmt.Sprintf("issuer: %q, subject: %q", issuer, account), "",
		fmt.Sprintf("hmac_secret: %q\nissuers: [%q]", tokenSecret, issuer), "recheck_access: false")
	for _, url := range s.urls() {
		token, err := devtoken.Mint([]byte(tokenSecret), devtoken.Claims{
			Issuer: issuer, Subject: account, Audience: []string{"fitz"}, Expires: s.clock.Wall().Add(2 * time.Second)})
		if err != nil {
			t.Fatal(err)
		}
		options := []fitz.Option{fitz.WithTLSConfig(trusting()), fitz.WithToken(token)}
		c, err := fitz.Connect(t.Context(), url, options...)
		if err != nil {
			t.Fatal(err)
		}
		s.clock.Advance(3 * time.Second)
		expectNoSession(t, url, fitz.CodeAuthRejected, wire.TextTokenExpired, options...)
		if err := c.KV().Put(t.Context(), "kv://acme/a/b", "k", noise(100_000), nil); err != nil {
			t.Errorf("%s: %v", url, err)
		}
		if _, err := c.Upload(t.Context(), "kv://other/a/b", strings.NewReader("x")); fitz.CodeOf(err) != fitz.CodeAttachmentUnauthorized {
			t.Errorf("%s, outside the row's permissions: %v", url, err)
		}
		_ = c.Close()
	}
	s.Close()
	log := s.log.String()
	if n := strings.Count(log, "subject:"+account); n != 2*len(s.urls()) || strings.Contains(log, "fitz-ticket") {
		t.Errorf("%d sessions have the identity, or a ticket is logged:\n%s", n, log)
	}
}

// unnoticed is a connection whose close does not reach the broker.
type unnoticed struct {
	net.Conn
	once   sync.Once
	closed chan struct{}
}

func (c *unnoticed) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.SetDeadline(time.Unix(1, 0))
}

// T-53
func TestSecondSessionEndsWithAMainSessionThatTheBrokerStillHas(t *testing.T) {
	w := startTenancy(t, "", 0)
	dialled := make(chan *unnoticed, 16)
	c, err := fitz.Connect(t.Context(), "fitz://"+address(w.Broker, rawclient.TCP),
		fitz.WithToken(string(mint(t, modest, "queue://**"))),
		fitz.WithDialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			context.AfterFunc(t.Context(), func() { _ = nc.Close() })
			conn := &unnoticed{Conn: nc, closed: make(chan struct{})}
			dialled <- conn
			return conn, nil
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	upload := func() {
		t.Helper()
		if _, err := c.Upload(t.Context(), jobQueue, strings.NewReader("x")); err != nil {
			t.Fatal(err)
		}
	}
	upload()
	main, second := <-dialled, <-dialled
	_ = main.Close()
	select {
	case <-second.closed:
	case <-time.After(20 * time.Second): // less than sdk_transfer_idle_ms
		t.Fatal("the second session stays open")
	}
	upload()
}
