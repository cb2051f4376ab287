package domain

import (
	"encoding/base64"
	"time"

	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/generated/go/adminapi"
)

// Inspected is a domain that tells operators who holds what, and how full it is.
type Inspected interface {
	// Holdings adds what a session holds.
	Holdings(s peer.Session, h *Holdings)
	// Usage reports the use of each limit that applies to a family.
	Usage(family uint32, use Use)
}

// Use takes how much of a limit is in use.
type Use func(name string, used, limit int64)

// Holdings collects what one session holds in all domains.
type Holdings struct {
	adminapi.Holds
	Owners []string
	// Calling is how many RPC calls of the session have not ended.
	Calling uint64
	// Room is how many Items are wanted. With 0 a domain only counts, in constant time.
	Room      int
	Items     []adminapi.Holding
	Truncated bool
}

// Add lists one thing, and reports whether there was room for it.
func (h *Holdings) Add(kind, route, detail string) bool {
	h.Truncated = len(h.Items) == h.Room
	if !h.Truncated {
		h.Items = append(h.Items, adminapi.Holding{Kind: kind, Route: route, Detail: detail})
	}
	return !h.Truncated
}

// ListSubscriptions adds the registrations of a session as subscriptions.
func (t *Registrations) ListSubscriptions(s peer.Session, h *Holdings) {
	h.Subscriptions += t.ListAs(adminapi.HoldingKindSubscription, s, h)
}

// ListAs adds the registrations of a session as holdings of a kind, and returns their number.
func (t *Registrations) ListAs(kind string, s peer.Session, h *Holdings) uint64 {
	subscriber := t.sessions[s.Number()]
	if subscriber == nil {
		return 0
	}
	for _, r := range subscriber.byID {
		if !h.Add(kind, r.Selector.Text(), "") {
			break
		}
	}
	return uint64(len(subscriber.byID))
}

// Usage reports the use of subs_per_family_max.
func (t *Registrations) Usage(use Use) {
	use("subs_per_family_max", int64(t.count), t.feed.Limits.SubsPerFamilyMax)
}

// Look calls look with the family's lock, unless the family has no state. Waiting commands go first.
func (d *Families[F]) Look(number uint32, look func(F)) {
	b := d.Find(number)
	if b == nil {
		return
	}
	b.Lock()
	defer b.Unlock()
	b.Yield()
	if !b.stopped() {
		look(b.Family)
	}
}

// FormatMs returns a Unix time in milliseconds as the admin interface writes it.
func FormatMs(ms int64) string { return time.UnixMilli(ms).UTC().Format(MilliTime) }

// Excerpt returns the first bytes of content in base64.
func Excerpt(content []byte, most int) string {
	return base64.StdEncoding.EncodeToString(content[:min(len(content), most)])
}
