package broker

import (
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/standby"
	"github.com/fitzwire/fitz/broker/store"
)

// Standby keeps the index of all queues current on a cluster node that does not serve, so that the
// start of its next lifetime does not read the backlog. It is safe for concurrent use.
type Standby struct{ index standby.Index }

// NewStandby returns a standby without an index. Of the options it uses the log and the clock, which
// must be that of the broker that takes it over.
func NewStandby(c *config.Config, options ...Option) *Standby {
	s := newSetup(c, options)
	return &Standby{standby.Index{Limits: &c.Limits, Clock: s.Clock, Log: s.Log}}
}

// Load discards the index, and builds another from one moment of the store in the background. It
// closes the source.
func (s *Standby) Load(from store.Source) { s.index.Load(from) }

// Loading reports whether Load is still running, which a takeover would have to wait for.
func (s *Standby) Loading() bool { return s.index.Loading() }

// Apply takes the batches that were applied after the moment of Load, in order. It waits while
// more than storage_pending_bytes_max are not in the index yet.
func (s *Standby) Apply(batches []store.Batch) { s.index.Apply(batches) }

// Close discards the index, and returns when its source is closed.
func (s *Standby) Close() { s.index.Close() }
