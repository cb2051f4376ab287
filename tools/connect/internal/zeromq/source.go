package zeromq

import (
	"context"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
	"github.com/fitzwire/fitz/tools/zmq/zmtp"
)

type sourceSpec struct{ socketSpec }

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	s := socketSpec{o, zmtp.SocketType(strings.ToUpper(f.Enum("socket", "pull", "pull", "sub"))), f.String("topic", "")}
	if s.socket != zmtp.Sub && s.topic != "" {
		f.Fail("topic", "applies only to socket: sub")
	}
	return sourceSpec{s}
}

type source struct {
	socketSpec
	*connection
	inbox  chan kind.Message
	budget *remote.Budget
}

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	c, err := connect(ctx, e, spec.socket)
	if err != nil {
		return nil, err
	}
	s := &source{spec.socketSpec, c, make(chan kind.Message, spec.InFlight), remote.NewBudget(spec.Options)}
	// Nothing is redelivered, so an oversize message is kept as far as its dead letter can hold it.
	r := reader{limit: spec.MessageBytes, keep: max(spec.MessageBytes, fitz.DefaultBodyMax)}
	go c.listen(r, s.deliver)
	if spec.socket == zmtp.Sub {
		subscription := zmtp.Subscription(spec.topic, true) // as a message, which peers of every version understand
		if err := c.write(func() error { return c.zmtp.WriteMessage(subscription) }); err != nil {
			c.Close()
			return nil, err
		}
	}
	return s, nil
}

// deliver returns when the next message may be read. Until then the peer keeps it.
func (s *source) deliver(m kind.Message) {
	s.budget.Hold(m)
	select {
	case s.inbox <- m:
	case <-s.life.Done():
	}
	_ = s.budget.Wait(s.life) // the reader sees the end itself
}

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	return remote.Take(ctx, s.life, s.inbox, limit)
}

func (s *source) Ack(_ context.Context, batch []kind.Message) error {
	s.budget.Release(batch)
	return nil
}

func (*source) Lag(context.Context) (int64, error) { return kind.UnknownLag, nil }

// Finish half-closes the connection, and the peer then closes its end. If that fails, the reader sees the end too.
func (s *source) Finish() { go s.zmtp.CloseWrite() }

// Exclusive is true for PULL, since a publisher sends each message to every subscriber.
func (s *source) Exclusive() bool { return s.socket == zmtp.Pull }
