package kv

import (
	"cmp"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Why a transaction is rolled back, as fitz_kv_rollbacks_total has it.
const (
	requested    = "requested"
	idle         = "idle"
	aged         = "age"
	overBudget   = "budget"
	refused      = "refused"
	sessionEnded = "session"
)

const textOccupied = "another read-write transaction holds the route"

// family has the open transactions of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	domain   *Domain
	sessions map[uint64][]*transaction // by number of the session, in the order of their ids
	writers  map[string]*transaction   // by path, until their COMMIT is done
	wheel    domain.Wheel[*transaction]
	lastID   uint64
	open     int64
}

// begin is K-02, K-15 and K-21. Because it waits for a commit of its route, no transaction sees what is not flushed yet (ST-04).
func (f *family) begin(t *transaction, call peer.Call) {
	switch writer := f.writers[t.route.Path()]; {
	case writer != nil && writer.committing:
		writer.behind.Add(f.Postpone(t.session, call), func(call peer.Call) { f.begin(t, call) })
	case writer != nil && !t.readOnly:
		f.Decline(t.session, call, wire.CodeKVIsolationConflict, textOccupied)
	case int64(len(f.sessions[t.session.Number()])) >= f.Limits.KVTxPerSessionMax, f.open >= f.Limits.KVTxPerFamilyMax:
		f.Decline(t.session, call, wire.CodeKVBusy, "too many open transactions")
	default:
		f.add(t)
		if !t.session.Reply(call, domain.Encode(&wire.KVBeginReply{Tx: t.id})) {
			f.rollBack(t, sessionEnded)
		}
	}
}

func (f *family) add(t *transaction) {
	now := f.Clock.Now()
	f.lastID++
	f.open++
	t.family, t.id, t.idleAt, t.agedAt = f, f.lastID, now.Add(domain.Ms(f.Limits.KVTxIdleMs)), clock.Never
	if t.readOnly {
		t.snapshot, t.agedAt = f.Store.Snapshot(), now.Add(domain.Ms(f.Limits.KVTxAgeMs))
		t.committed = t.snapshot.Reader
	} else {
		t.committed, f.writers[t.route.Path()] = f.Store.Reader, t // the only writer needs no snapshot
	}
	f.sessions[t.session.Number()] = append(f.sessions[t.session.Number()], t)
	f.wheel.Add(t)
}

func byID(t *transaction, id uint64) int { return cmp.Compare(t.id, id) }

// find returns an open transaction of a session, or nil (K-05).
func (f *family) find(session, id uint64, now clock.Instant) *transaction {
	open := f.sessions[session]
	at, found := slices.BinarySearchFunc(open, id, byID)
	if !found {
		return nil
	}
	t := open[at]
	if min(t.idleAt, t.agedAt) <= now {
		f.expire(t)
		return nil
	}
	return t
}

// commit ends a transaction and submits its changes (K-18, K-19).
func (f *family) commit(t *transaction, call peer.Call, batch store.Batch) {
	t.committing = t.mutations > 0
	if f.end(t); !t.committing {
		t.session.Reply(call, domain.Success)
		return
	}
	request, within := f.Hold(t.session, call), store.Buffered
	if t.persistence == wire.KVPersistenceSync {
		within = 0
	}
	f.Submit(batch, within, func() {
		delete(f.writers, t.route.Path())
		request.Reply(domain.Success)
		f.Notify(t.route, func() domain.Message {
			return &wire.KVNotify{ConcreteRoute: t.route.Canonical(), MutationCount: uint64(t.mutations)}
		})
		t.behind.Start()
	})
}

func (f *family) rollBack(t *transaction, reason string) {
	f.end(t)
	f.domain.metrics.RollbacksTotal.WithLabelValues(reason).Inc()
}

// end closes a transaction that is open.
func (f *family) end(t *transaction) {
	open := f.sessions[t.session.Number()]
	if at, _ := slices.BinarySearchFunc(open, t.id, byID); len(open) > 1 {
		f.sessions[t.session.Number()] = slices.Delete(open, at, at+1)
	} else {
		delete(f.sessions, t.session.Number()) // not left to Drop, which may have run while the BEGIN waited
	}
	f.wheel.Remove(t)
	f.open--
	f.domain.bytes.Release(f.Number, t.charged)
	if t.readOnly {
		f.Then(t.snapshot.Close)
	} else if !t.committing {
		delete(f.writers, t.route.Path())
	}
}

// expire is K-14 and K-25.
func (f *family) expire(t *transaction) {
	if t.agedAt < t.idleAt {
		f.rollBack(t, aged)
	} else {
		f.rollBack(t, idle)
	}
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant { return min(f.Base.Due(), f.wheel.Next()) }

// Serve is part of domain.DurableFamily.
func (f *family) Serve(now clock.Instant) {
	for t := range f.wheel.Expired(now, bounds.StorageSliceMax) {
		if t.inUse.Load() {
			t.sparedTo = now.Add(domain.WheelTick)
			f.wheel.Add(t)
		} else {
			f.expire(t)
		}
	}
}

// Drop is part of domain.DurableFamily.
func (f *family) Drop(session uint64) {
	for _, t := range slices.Clone(f.sessions[session]) { // end changes the list
		f.rollBack(t, sessionEnded)
	}
}
