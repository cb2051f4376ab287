package broker

import (
	"context"
	"net"
	"syscall"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/config"
)

// WithBindErrors makes binding a listener fail with what fail returns for its name, unless that is 0.
func WithBindErrors(fail func(listener string) syscall.Errno) Option {
	return option(func(s *setup) {
		s.listen = func(ctx context.Context, l config.Listener) ([]net.Listener, error) {
			if errno := fail(l.Name); errno != 0 {
				return nil, bindError(l, errno)
			}
			return listen(ctx, l)
		}
	})
}

// Registerer takes further metrics.
func (b *Broker) Registerer() prometheus.Registerer { return b.host.observed.registry }
