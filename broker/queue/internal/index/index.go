// Package index has the state of the queues that follows from their stored rows, and the two ways to build it: a
// Loader reads the rows at a start, and a Mirror follows them on a cluster's standby node, so that a failover need not.
package index

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Index is the part of a family's state that follows from its stored rows. The family lock protects it.
type Index struct {
	Wheel       *timer.Wheel // the deadlines of all other parts
	Jobs        *backlog.Backlog
	Idempotency *dedup.Keys
	Records     *history.Index // of finished jobs
	Flows       *flow.Index
}

// New returns the index of a family without rows.
func New(family uint32, limits *bounds.Limits, c clock.Clock, ids *IDs) Index {
	wheel, env := &timer.Wheel{}, backlog.Env{Limits: limits, Clock: c, HighestID: ids.highest}
	jobs := backlog.New(family, env, wheel)
	return Index{wheel, jobs, dedup.New(family, limits, wheel), history.NewIndex(), flow.New(family, jobs)}
}

// IndexBytes returns what the index counts for queue_index_bytes_max.
func (x *Index) IndexBytes() int64 {
	return x.Jobs.Totals().Bytes + x.Idempotency.Bytes() + x.Records.Bytes() + x.Flows.Bytes()
}

// BytesOf returns what a queue counts for queue_bytes_max.
func (x *Index) BytesOf(q *backlog.Queue) int64 {
	return q.Stats().Bytes + x.Flows.ValueBytesOf(q.Route.Path())
}
