package nats

import (
	"cmp"
	"context"
	"net"
	"strings"
	"sync/atomic"

	"github.com/nats-io/nats.go"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

// messagesPerRead is more than the number of messages in one read of the socket, which is 32 KiB at most.
const messagesPerRead = 8192

// coreSpec is a source or sink on core NATS.
type coreSpec struct {
	kind.Options
	subject, group string
}

func (coreSpec) Claim() kind.Proof {
	const why = "core NATS has no acknowledgements (JetStream has)"
	return kind.Proof{
		Delivery: kind.AtMostOnce, Level: kind.Unacknowledged, Duplicates: kind.Possible,
		WhyDelivery: why, WhyLevel: why, WhyDuplicates: "core NATS has no lasting message id",
	}
}

func (s coreSpec) Proof() kind.Proof { return s.Claim() }

type coreSourceSpec struct{ coreSpec }

func readCoreSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	s := coreSpec{Options: o, subject: readSubject(f, true, checkFilter), group: f.String("group", "")}
	if len(s.group) > subjectBytesMax || strings.ContainsFunc(s.group, blank) {
		f.Fail("group", "expected a name without spaces, of at most %d bytes", subjectBytesMax)
	}
	return coreSourceSpec{s}
}

// coreSource throttles its socket, because the library reads without pause and drops what the inbox has no room for.
type coreSource struct {
	coreSpec
	*connection
	subscription *nats.Subscription
	inbox        chan *nats.Msg
	wake         chan struct{}
	budget       *remote.Budget // of the messages that have left the inbox
	unread       atomic.Int64   // about the bytes in the inbox, without its first message
	opened       atomic.Bool    // until then the socket is read freely, for the answer to the subscription
}

func (spec coreSourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	s := &coreSource{
		coreSpec: spec.coreSpec, budget: remote.NewBudget(spec.Options),
		inbox: make(chan *nats.Msg, spec.InFlight+messagesPerRead), wake: make(chan struct{}, 1),
	}
	defer s.opened.Store(true)
	var err error
	s.connection, err = connect(ctx, e, spec.Name, hooks{wrap: func(socket net.Conn) net.Conn {
		return remote.Throttle(countedConn{socket, &s.unread}, s.full, s.wake)
	}})
	if err != nil {
		return nil, err
	}
	err = s.call(ctx, func(ctx context.Context) error {
		var err error
		if s.subscription, err = s.ChanQueueSubscribe(spec.subject, spec.group, s.inbox); err != nil {
			return err
		}
		if err := s.FlushWithContext(ctx); err != nil {
			return err
		}
		return s.LastError() // a missing permission
	})
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// full is called before each read of the socket.
func (s *coreSource) full() bool {
	if len(s.inbox) == 0 {
		s.unread.Store(0)
		return false
	}
	return s.opened.Load() && (len(s.inbox) >= s.InFlight || s.unread.Load() >= s.budget.Left())
}

// countedConn counts the bytes that are read from a socket.
type countedConn struct {
	net.Conn
	count *atomic.Int64
}

func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.count.Add(int64(n))
	return n, err
}

func (s *coreSource) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	if err := s.budget.Wait(ctx); err != nil { // also after the connection's end, for the rest of the inbox
		return nil, err
	}
	taken, err := remote.Take(ctx, s.life, s.inbox, limit)
	batch := make([]kind.Message, len(taken))
	for i, m := range taken {
		batch[i] = incoming(m.Subject, m.Header, m.Data)
		if m.Reply != "" {
			batch[i].Headers[replyHeader] = m.Reply
		}
		s.budget.Hold(batch[i])
		s.unread.Add(-min(s.unread.Load(), int64(batch[i].Size())))
	}
	remote.Signal(s.wake)
	return batch, err
}

func (s *coreSource) Ack(_ context.Context, batch []kind.Message) error {
	s.budget.Release(batch)
	remote.Signal(s.wake)
	return nil
}

func (*coreSource) Lag(context.Context) (int64, error) { return kind.UnknownLag, nil }

// Finish unsubscribes. The server answers the ping that follows after the last message.
func (s *coreSource) Finish() {
	go func() { s.fail(cmp.Or(s.subscription.Drain(), s.FlushTimeout(answerTimeout), kind.ErrClosed)) }()
}

// Exclusive is true for a queue group.
func (s *coreSource) Exclusive() bool { return s.group != "" }
