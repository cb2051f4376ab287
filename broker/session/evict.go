package session

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// A session has its family before join looks at the exclusions, and a family is excluded before Evict looks at the sessions. So at
// least one of the two sees the other.

// frozen ends a new session of an excluded family. Like noSlot it is a reset, after which every client retries.
var frozen = ending{name: "family_frozen", abrupt: true}

// Exclude sets whether the new sessions of a family are reset (ST-40).
func (h *Hub) Exclude(family uint32, excluded bool) {
	if excluded {
		h.excluded.Store(family, struct{}{})
	} else {
		h.excluded.Delete(family)
	}
}

func (h *Hub) excludes(family uint32) bool {
	_, excluded := h.excluded.Load(family)
	return excluded
}

// Evict sends GOAWAY to the sessions of an excluded family, and closes those that remain after drain_grace_ms. It returns when
// none holds anything, which for a client that may not know of the close takes up to session_idle_ms (L-80). The error is that of ctx.
func (h *Hub) Evict(ctx context.Context, family uint32) error {
	grace := milliseconds(h.limits.DrainGraceMs)
	sessions := slices.DeleteFunc(h.After(0), func(s *Session) bool { return s.Family() != family })
	for _, s := range sessions {
		s.SendAway(grace)
	}
	defer h.clock.AfterFunc(grace, func() {
		for _, s := range sessions {
			s.Close(wire.CloseGoingAway)
		}
	}).Stop()
	defer context.AfterFunc(ctx, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.ended.Broadcast()
	})()

	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range sessions {
		for ctx.Err() == nil && (h.sessions[s.incarnation] != nil || h.retained[s.incarnation] != nil) {
			h.ended.Wait()
		}
	}
	return ctx.Err()
}
