// Package state joins the parts of a family, and reads what the store has of their jobs: bodies, reasons, records and
// the values of steps. Requests and package view both build on it. It writes nothing.
package state

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/index"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outbox"
)

// Family has the parts of one family's queues. All but Stored, Bodies and Budget belong to the family lock.
type Family struct {
	domain.Base
	index.Index
	Matcher *matching.Matcher // the workers and their parked requests
	Outbox  *outbox.Outbox    // the endings that are not in their streams yet
	Endings history.Endings   // of the latest jobs, for a wait that comes a moment late
	Stored  history.Reader    // of the records of finished jobs
	Bodies  *Cache            // shared by all families
	Budget  *Budget           // likewise

	reported         int64 // to the budget
	reportedHoldings Holdings
}

// State returns f. Through it, package view reads any type that embeds a Family.
func (f *Family) State() *Family { return f }
