package broker

import (
	"context"
	"net"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/internal/instance"
)

// WithBindErrors makes binding a TCP address fail with what fail returns for it, unless that is 0.
func WithBindErrors(fail func(address string) syscall.Errno) Option {
	return option(func(s *instance.Setup) {
		listen := s.ListenTCP
		s.ListenTCP = func(ctx context.Context, address string) (net.Listener, error) {
			if errno := fail(address); errno != 0 {
				return nil, errno
			}
			return listen(ctx, address)
		}
	})
}

// Registerer takes further metrics.
func (b *Broker) Registerer() prometheus.Registerer { return b.host.Acceptor.Metrics.Registry }
