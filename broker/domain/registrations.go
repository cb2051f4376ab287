package domain

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/subscription"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// TextFamilyFull is the message of a registration for which the family has no room.
const TextFamilyFull = "registration limit of the tenant"

// Registration is one selector of a session.
type Registration = subscription.Registration[peer.Session]

// NoEcho stands for the session in a registration that leaves out its own client's events (N-17). The option is not a field
// of Registration, which would make every registration larger.
type NoEcho struct{ peer.Session }

// Feed is what the registrations of a domain have in common, in all families.
type Feed struct {
	Domain           uint8     // as SUB_ENDED names it
	Cap, NotAccepted wire.Code // of W-93
	Limits           *bounds.Limits
	Requests         *Requests
	Kinds            Kinds
	Dropped, Ended   prometheus.Counter // pushes, registrations

	ids atomic.Uint64
}

// LastID returns the id of the latest registration (W-92). An event is for the registrations up to it.
func (f *Feed) LastID() uint64 { return f.ids.Load() }

// Kinds count registrations, by whether they have a wildcard.
type Kinds map[bool]prometheus.Gauge

// NewKinds makes both series of a gauge.
func NewKinds(v *prometheus.GaugeVec) Kinds {
	return Kinds{false: v.WithLabelValues("exact"), true: v.WithLabelValues("wildcard")}
}

// Registrar is the part of a family that differs between domains: its index, its memory and its reply.
type Registrar interface {
	// Fits reports whether the session and the family have the memory for a registration.
	Fits(s peer.Session, sel pattern.Selector) (session, family bool)
	// Add files a registration and charges its memory; Remove undoes that.
	Add(r *Registration)
	Remove(r *Registration)
	// Confirm enqueues the reply of a SUBSCRIBE. False: the session is closing.
	Confirm(s peer.Session, call peer.Call, id uint64) bool
}

// Registrations are those of one family and domain (W-90 to W-95). They belong to the lock of the family.
type Registrations struct {
	feed     *Feed
	family   Registrar
	sessions map[uint64]*subscriber // by number; nil until one registers
	count    int
}

// subscriber is a session with at least one registration.
type subscriber struct {
	byText    map[string]*Registration // W-91
	noEcho    map[string]*Registration // in place of byText for those of a NoEcho; nil until there is one
	byID      []*Registration          // ascending
	wildcards int
}

// texts returns the map for the kind of registration that p makes.
func (s *subscriber) texts(p peer.Session) map[string]*Registration {
	if _, ok := p.(NoEcho); !ok {
		return s.byText
	}
	if s.noEcho == nil {
		s.noEcho = map[string]*Registration{}
	}
	return s.noEcho
}

// NewRegistrations returns those of a family that has none.
func NewRegistrations(feed *Feed, family Registrar) Registrations {
	return Registrations{feed: feed, family: family}
}

// Len returns the number of registrations.
func (t *Registrations) Len() int { return t.count }

// Sessions returns the numbers of the sessions that have a registration, in no order.
func (t *Registrations) Sessions() []uint64 { return slices.Collect(maps.Keys(t.sessions)) }

// Of returns a copy of the list of the registrations of a session, by id.
func (t *Registrations) Of(session uint64) []*Registration {
	if s := t.sessions[session]; s != nil {
		return slices.Clone(s.byID)
	}
	return nil
}

// ByText returns the registration of a session with that selector, or nil.
func (t *Registrations) ByText(session uint64, text string) *Registration {
	if s := t.sessions[session]; s != nil {
		return s.byText[text]
	}
	return nil
}

// ByID returns the registration of a session with that id, or nil.
func (t *Registrations) ByID(session, id uint64) *Registration {
	if s := t.sessions[session]; s != nil {
		if at, found := s.search(id); found {
			return s.byID[at]
		}
	}
	return nil
}

func (s *subscriber) search(id uint64) (int, bool) {
	return slices.BinarySearchFunc(s.byID, id, func(r *Registration, id uint64) int { return cmp.Compare(r.ID, id) })
}

// Subscribe executes a SUBSCRIBE and answers it, before any push can carry its id (W-46).
func (t *Registrations) Subscribe(p peer.Session, call peer.Call, sel pattern.Selector) {
	s := t.sessions[p.Number()]
	if s == nil {
		s = &subscriber{byText: map[string]*Registration{}}
	}
	if r := s.texts(p)[sel.Text()]; r != nil {
		t.family.Confirm(p, call, r.ID)
		return
	}
	if code, text := t.room(p, s, sel); text != "" {
		t.feed.Requests.ReplyError(p, call, code, text)
		return
	}
	r := &Registration{ID: t.feed.ids.Add(1), Selector: sel.Clone(), Value: p}
	if t.sessions == nil {
		t.sessions = map[uint64]*subscriber{}
	}
	t.sessions[p.Number()] = s
	s.texts(p)[r.Selector.Text()], s.byID = r, append(s.byID, r)
	t.counted(s, r, 1)
	t.family.Add(r)
	if !t.family.Confirm(p, call, r.ID) {
		t.Remove(r) // L-82
	}
}

// room checks the caps in the order of W-93 and L-70. The text is empty when there is room.
func (t *Registrations) room(p peer.Session, s *subscriber, sel pattern.Selector) (wire.Code, string) {
	session, family := t.family.Fits(p, sel)
	switch {
	case sel.Wildcard() && s.wildcards >= bounds.WildcardSubsPerSessionMax:
		return t.feed.Cap, wire.TextWildcardSubscriptionLimit(bounds.WildcardSubsPerSessionMax)
	case len(s.byID) >= bounds.SubsPerSessionMax:
		return t.feed.Cap, wire.TextTotalSubscriptionLimit(bounds.SubsPerSessionMax)
	case !session:
		return t.feed.Cap, wire.TextSubscriptionMemoryLimit
	case !family, int64(t.count) >= t.feed.Limits.SubsPerFamilyMax:
		return t.feed.NotAccepted, TextFamilyFull
	}
	return 0, ""
}

func (t *Registrations) counted(s *subscriber, r *Registration, delta int) {
	t.count += delta
	if r.Selector.Wildcard() {
		s.wildcards += delta
	}
	t.feed.Kinds[r.Selector.Wildcard()].Add(float64(delta))
}

// Remove removes a registration; nothing is enqueued for it afterwards. nil counts as removed (W-95).
func (t *Registrations) Remove(r *Registration) {
	if r == nil {
		return
	}
	s := t.sessions[r.Value.Number()]
	at, _ := s.search(r.ID)
	if s.byID = slices.Delete(s.byID, at, at+1); len(s.byID) == 0 {
		delete(t.sessions, r.Value.Number())
	}
	delete(s.texts(r.Value), r.Selector.Text())
	t.counted(s, r, -1)
	t.family.Remove(r)
}

// RemoveAll removes the registrations of a session.
func (t *Registrations) RemoveAll(session uint64) {
	for _, r := range slices.Backward(t.Of(session)) {
		t.Remove(r)
	}
}

// End removes a registration and enqueues SUB_ENDED (W-68). dropped counts its pushes that were lost.
func (t *Registrations) End(r *Registration, code wire.Code, dropped uint64, reason string) {
	t.Remove(r)
	t.feed.Ended.Inc()
	r.Value.EndRegistration(t.feed.Domain, r.ID, code, dropped, reason)
}

// EndLost ends the registrations of which pushes were taken out of the queue of the session (W-82).
func (t *Registrations) EndLost(p peer.Session) {
	lost := p.LostPushes(t.feed.Domain)
	for _, r := range t.Of(p.Number()) {
		if dropped := lost[r.ID]; dropped > 0 {
			t.feed.Dropped.Add(float64(dropped))
			t.End(r, wire.CodeSubSlowConsumer, dropped, wire.CloseSlowConsumer.Text)
		}
	}
}
