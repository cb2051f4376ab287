package zeromq

import (
	"context"
	"strings"

	"github.com/go-zeromq/zmq4"

	"github.com/fitzwire/fitz/tools/connect/internal/fields"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

type sourceSpec struct{ socketSpec }

func readSource(f *fields.Map, o kind.Options) kind.SourceSpec {
	s := socketSpec{o, zmq4.SocketType(strings.ToUpper(f.Enum("socket", "pull", "pull", "sub"))), f.String("topic", "")}
	if s.socket != zmq4.Sub && s.topic != "" {
		f.Fail("topic", "applies only to socket: sub")
	}
	return sourceSpec{s}
}

type source struct {
	socketSpec
	*connection
	inbox chan kind.Message
}

func (spec sourceSpec) Open(ctx context.Context, e *kind.Endpoint) (kind.Source, error) {
	c, err := connect(ctx, e, spec.socket)
	if err != nil {
		return nil, err
	}
	s := &source{spec.socketSpec, c, make(chan kind.Message, spec.InFlight)}
	go c.listen(spec.MessageBytes, func(m kind.Message) {
		select {
		case s.inbox <- m:
		case <-c.life.Done():
		}
	})
	if spec.socket == zmq4.Sub {
		subscription := zmq4.NewMsgString("\x01" + spec.topic)
		if err := c.write(func(zmtp *zmq4.Conn) error { return zmtp.SendMsg(subscription) }); err != nil {
			c.Close()
			return nil, err
		}
	}
	return s, nil
}

func (s *source) Receive(ctx context.Context, limit int) ([]kind.Message, error) {
	return remote.Take(ctx, s.life, s.inbox, limit)
}

func (*source) Ack(context.Context, []kind.Message) error { return nil }

func (*source) Lag(context.Context) (int64, error) { return kind.UnknownLag, nil }
