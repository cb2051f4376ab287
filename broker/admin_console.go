package broker

import (
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// WithHistory samples the traffic in the background for /v1/history. Without it, a sample is taken only when that path is requested.
func WithHistory() Option { return func(b *Broker) { b.keepsHistory = true } }

// console returns what the admin interface needs to show who does what.
func (b *Broker) console() admin.Console {
	return admin.Console{
		Overview: b.overview, History: b.history.After, Sessions: b.sessions, Holdings: b.holdings,
		RPCRoutes: b.rpc.Routes, Keys: b.kv.Keys, Messages: b.queue.Messages, Records: b.stream.Records,
		Connectors: b.connectors,
	}
}

// inspected returns the domains in which sessions hold something, the most contended things first.
func (b *Broker) inspected() []domain.Inspected {
	return []domain.Inspected{b.kv, b.stream, b.rpc, b.queue, b.lease, b.notice, b.schedule}
}

// sessions yields the sessions of a family, or of all for 0, whose ID is above after.
func (b *Broker) sessions(family uint32, after uint64, yield func(adminapi.Session) bool) {
	for _, s := range b.hub.After(after) {
		if (family == 0 || s.Family() == family) && !yield(b.inspect(s, 0).Session) {
			return
		}
	}
}

func (b *Broker) holdings(id uint64) (_ adminapi.SessionHoldings, found bool) {
	s := b.hub.Find(id)
	if s == nil {
		return adminapi.SessionHoldings{}, false
	}
	return b.inspect(s, bounds.AdminPageItemsMax), true
}

// inspect describes a session with up to room of its holdings.
func (b *Broker) inspect(s *session.Session, room int) adminapi.SessionHoldings {
	h := domain.Holdings{Room: room, Items: []adminapi.Holding{}}
	for _, d := range b.inspected() {
		d.Holdings(s, &h)
	}
	item := s.Describe()
	item.Holds, item.Owners = h.Holds, append([]string{}, h.Owners...)
	return adminapi.SessionHoldings{Session: item, Holdings: h.Items, Truncated: h.Truncated}
}
