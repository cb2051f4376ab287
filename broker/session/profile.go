package session

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
)

// profile is what operators recognise a session by. It belongs to the lock of the session.
type profile struct{ sdk, sdkVersion, service, subject string }

// remember sets a field of the profile to at most service_name_max bytes of a text.
func (s *Session) remember(field *string, text string) {
	if len(text) > bounds.ServiceNameMax {
		text = strings.Clone(strings.ToValidUTF8(text[:bounds.ServiceNameMax], ""))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	*field = text
}

// Origin is for peer.OriginOf.
func (s *Session) Origin() peer.Origin {
	s.mu.Lock()
	origin := peer.Origin{Service: s.profile.service}
	s.mu.Unlock()
	if address := s.conn.RemoteAddr(); address != nil {
		origin.Address = codec.CutText(strings.ToValidUTF8(address.String(), ""), bounds.ServiceNameMax)
	}
	return origin
}

// After returns the sessions whose incarnation is above a number, retained ones included, in that order.
func (h *Hub) After(incarnation uint64) (all []*Session) {
	h.mu.Lock()
	for id, s := range h.sessions {
		if id > incarnation {
			all = append(all, s)
		}
	}
	for id, r := range h.retained {
		if id > incarnation && h.sessions[id] == nil {
			all = append(all, r.session)
		}
	}
	h.mu.Unlock()
	slices.SortFunc(all, func(a, b *Session) int { return cmp.Compare(a.incarnation, b.incarnation) })
	return all
}

// Find returns the open or retained session with an incarnation, or nil.
func (h *Hub) Find(incarnation uint64) *Session {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.retained[incarnation]; r != nil {
		return r.session
	}
	return h.sessions[incarnation]
}

// Describe returns the session for the admin interface, without what it holds in the domains.
func (s *Session) Describe() adminapi.Session {
	s.hub.mu.Lock()
	retained := s.hub.retained[s.incarnation] != nil
	s.hub.mu.Unlock()
	s.mu.Lock()
	p := s.profile
	s.mu.Unlock()
	item := adminapi.Session{
		ID: fmt.Sprintf("%016x", s.incarnation), Family: s.Family(), State: adminapi.SessionStateConnected,
		Listener: s.door.Name, Transport: s.conn.Transport(),
		SDK: p.sdk, SDKVersion: p.sdkVersion, Service: p.service, Identity: cmp.Or(s.Identity(), p.subject),
		AgeSeconds: s.hub.clock.Now().Sub(s.accepted).Round(time.Millisecond).Seconds(),
	}
	if address := s.conn.RemoteAddr(); address != nil {
		item.Address = address.String()
	}
	if retained {
		item.State = adminapi.SessionStateRetained
	} else if s.paused.Load() {
		item.State = adminapi.SessionStatePaused
	}
	return item
}
