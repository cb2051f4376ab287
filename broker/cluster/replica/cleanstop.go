package replica

import (
	"bytes"

	pb "go.etcd.io/raft/v3/raftpb"
)

// A leader tells its successor of a clean stop in the context of the message that hands over. Raft
// ignores that context, and so do older releases. It counts only for the very next term, because
// another leader may have served in between.

var cleanStopContext = []byte("clean stop")

// MarkCleanStop implements store.CleanStops. It does nothing if the term is over.
func (t *Term) MarkCleanStop() error {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	if t.r.term == t.number {
		t.r.lead.stoppedCleanly = true
	}
	return nil
}

// FollowsCleanStop implements store.CleanStops.
func (t *Term) FollowsCleanStop() bool {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	return t.r.afterCleanStop == t.number
}

// announceCleanStop marks an outgoing handover. The lock is held.
func (r *Replica) announceCleanStop(m *pb.Message) {
	if m.GetType() == pb.MsgTimeoutNow && m.GetTerm() == r.term && r.lead.stoppedCleanly {
		m.Context = cleanStopContext
	}
}

// noteCleanStop reads the mark of an incoming handover. The lock is held.
func (r *Replica) noteCleanStop(m *pb.Message) {
	if m.GetType() == pb.MsgTimeoutNow && bytes.Equal(m.GetContext(), cleanStopContext) {
		r.afterCleanStop = m.GetTerm() + 1
	}
}
