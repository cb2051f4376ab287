package broker

import "github.com/fitzwire/fitz/broker/clock"

// WithFailover makes the broker one lifetime of a cluster. Earlier leaders have stopped answering at
// opensAt, an instant of the broker's clock. Every reply to a write then waits for a flush (CL-01),
// and leases keep their horizons and token blocks in the store (CL-08 to CL-10).
func WithFailover(opensAt clock.Instant) Option {
	return func(b *Broker) { b.opensAt = &opensAt }
}
