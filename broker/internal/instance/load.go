package instance

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/broker/session"
)

// Load is what a broker holds at one moment.
type Load struct {
	Session session.Load
	// Registrations are those of all domains.
	Leases, Waiters, Registrations, Snapshots int
	// What sessions have in the domains on the store.
	Transactions, Reservations, Parked, AppendSessions int
	// Transfers counts unfinished uploads and open pipes, and Files how many times requests, transactions and calls hold a file.
	Transfers, Files int
	// Changes counts what was submitted to the store since the start.
	Changes uint64
	// Preauth counts connections without a complete first record.
	Preauth int
}

func (in *instance) Load() Load {
	sessions, _, _ := in.hub.Look()
	s := in.Status()
	changes, _ := in.store.Idle()
	load := Load{
		Session: sessions, Leases: int(s.Leases.Held), Waiters: int(s.Leases.Waiters), Snapshots: int(s.Leases.Snapshots),
		Registrations: int(s.Leases.Subscriptions + s.Notices.Subscriptions + s.RPC.Workers +
			s.KV.Subscriptions + s.Queue.Subscriptions + s.Stream.Subscriptions + s.Schedule.Subscriptions),
		Transactions: int(s.KV.Transactions), Reservations: int(s.Queue.Reserved), Parked: int(s.Queue.Parked), AppendSessions: int(s.Stream.AppendSessions),
		Transfers: int(s.Attachments.Uploads + s.Attachments.Pipes), Files: in.store.FileStore().Holds(),
		Preauth: in.acceptor.Preauth.Len(), Changes: changes,
	}
	for _, d := range in.registered {
		load.Registrations += d.Subscriptions()
	}
	return load
}

func (in *instance) look() (mark uint64, quiet bool) {
	_, mark, quiet = in.hub.Look()
	for _, d := range in.domains {
		done, idle := d.Idle()
		mark, quiet = mark+done, quiet && idle
	}
	done, idle := in.store.Idle()
	return mark + done, quiet && idle
}

// settlePause is how long Settle waits between two looks.
const settlePause = 50 * time.Microsecond

func (in *instance) Settle(ctx context.Context) error {
	last, settled := uint64(0), false
	for {
		mark, quiet := in.look()
		if quiet && settled && mark == last {
			return nil
		}
		last, settled = mark, quiet
		if quiet {
			continue
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(settlePause):
		}
	}
}
