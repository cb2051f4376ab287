package replica

import "github.com/fitzwire/fitz/broker/store"

// The log keeps an applied entry until every member has applied it too. Beyond the limits it drops
// the oldest, and a member that needs them gets a snapshot.

// cuttable reports whether the oldest entry can go. The lock is held.
func (r *Replica) cuttable() bool { return r.mayCut(r.log.cut.index+1, r.log.bytes) }

// mayCut reports whether an entry can go if it is the oldest of a log with that many bytes.
func (r *Replica) mayCut(index uint64, bytes int64) bool {
	applied := r.state.applied.index
	if index > applied {
		return false
	}
	factor := int64(1)
	if len(r.catchingUp) > 0 && r.health.free/2 > store.Reserve(r.Limits, r.health.total) {
		factor = snapshotFactor
	}
	return index <= r.health.floor || bytes/factor > r.logBytesMax() || int64(applied-index)/factor >= r.Limits.ClusterLogEntriesMax
}

// snapshotFactor raises the limits while a member gets a snapshot, if twice the reserve is free. It
// needs all that is written meanwhile, or it would need snapshot after snapshot.
const snapshotFactor = 16

// logBytesMax leaves half of the reserve to deletes and compactions.
func (r *Replica) logBytesMax() int64 {
	if r.health.total == store.Unlimited {
		return r.Limits.ClusterLogBytesMax
	}
	return min(r.Limits.ClusterLogBytesMax, int64(store.Reserve(r.Limits, r.health.total)/2))
}

// cutMax is the most entries that one round removes.
const cutMax = 1024

// cut removes entries one by one, because a range deletion makes the engine write out its memtable.
// The lock is held.
func (w *round) cut() {
	r, bytes := w.r, w.r.log.bytes
	for index := w.state.cut.index + 1; len(w.own) < cutMax && r.mayCut(index, bytes); index++ {
		e := r.log.at(index)
		w.own.DeleteSized(logKey(index), int(e.size))
		w.state.cut, bytes = position{index, e.term}, bytes-int64(e.size)
	}
}
