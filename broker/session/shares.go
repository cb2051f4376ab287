package session

import fair "github.com/fitzwire/fitz/broker/share" // share is a budget of the outbound queue here

// noSlot ends a session whose family may have no more connections. It is a reset, because public
// clients would take an orderly close for a rejected JWT and never reconnect (C-26).
var noSlot = ending{name: "connections_share", abrupt: true}

// join counts the connection for its family, for as long as it has its slot. False: the session ends.
func (s *Session) join() bool {
	connections, family := s.hub.connections, s.Family()
	if s.hub.excludes(family) {
		s.end(frozen)
		return false
	}
	if !connections.Take(family, 1) {
		s.end(noSlot)
		return false
	}
	s.entry.OnRelease(func() { connections.Release(family, 1) })
	s.conn.SetFamily(family)
	return true
}

// Connections returns how many slots of connections_max a family has.
func (h *Hub) Connections(family uint32) int64 { return h.connections.UsedBy(family) }

// largest returns the open session of which that measure is largest, nil when it is 0 for all. It
// spares the families whose queues are within their share of outbound_total_bytes_max.
func (h *Hub) largest(measure func(*Session) int64) *Session {
	h.mu.Lock()
	defer h.mu.Unlock()
	queued := fair.NewPool(h.limits.OutboundTotalBytesMax, h.families)
	for _, s := range h.sessions {
		queued.Add(s.Family(), s.backlog.Load())
	}
	var found *Session
	most := int64(0)
	for _, s := range h.sessions {
		if s.closing.Load() {
			continue
		}
		if n := measure(s); n > most && queued.Exceeds(s.Family()) {
			found, most = s, n
		}
	}
	return found
}
