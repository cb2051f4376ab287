// Package state joins the parts of a family, and reads what the store has of their jobs: bodies, reasons, records and
// the values of steps. Requests and package view both build on it. It writes nothing.
package state

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outbox"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Family has the parts of one family's queues. All but Stored and Bodies belong to the family lock.
type Family struct {
	domain.Base
	index.Index
	Matcher *matching.Matcher // the workers and their parked requests
	Outbox  *outbox.Outbox    // the endings that are not in their streams yet
	Endings history.Endings   // of the latest jobs, for a wait that comes a moment late
	Stored  history.Reader    // of the records of finished jobs
	Bodies  *Cache            // shared by all families
}

// State returns f. Through it, package view reads any type that embeds a Family.
func (f *Family) State() *Family { return f }

// CrowdsOut reports whether a queue would take more than its share of the index with so many more
// bytes. A small queue never does, because what it leaves could not hold another queue.
func (f *Family) CrowdsOut(path string, added int64) bool {
	return f.ExceedsShare(path, added, dedup.ShareFactor)
}

// ExceedsShare is CrowdsOut for a share of factor times what stays free.
func (f *Family) ExceedsShare(path string, added, factor int64) bool {
	used := f.IndexBytes() + added
	free := f.Limits.QueueIndexBytesMax - used
	if used/factor <= free { // the usual case, which needs no look-up
		return false
	}
	own := f.Idempotency.BytesOf(path) + f.Flows.IndexBytesOf(path) + added
	if q := f.Jobs.Queue(path); q != nil {
		own += q.Stats().IndexBytes
	}
	return own/factor > max(free, bounds.QueueOverhead)
}
