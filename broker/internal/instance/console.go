package instance

import (
	"context"
	"encoding/base64"

	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/internal/overview"
	"github.com/fitzwire/fitz/broker/session"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/internal/connectors"
)

// console returns what the admin interface needs to show who does what.
func (in *instance) console() admin.Console {
	return admin.Console{
		Overview: in.overview, History: in.history.After, Sessions: in.sessions, Holdings: in.holdings,
		RPCRoutes: in.rpc.Routes, Keys: in.kv.Keys, Records: in.stream.Records,
		Connectors: in.connectors,
	}
}

func (in *instance) overview() adminapi.Overview {
	facts := overview.Facts{
		Status: in.Status(), Vault: in.host.Vault.Statuses(), Now: in.host.Clock.Wall(),
		Rejected:        in.host.Files.Rejections(),
		WithDeadLetters: in.queue.FamiliesWithDeadLetters(), Failing: in.queue.FailingQueues(),
		Stranded: in.queue.StrandedQueues(), Stalled: in.queue.StalledQueues(), Gapped: in.queue.GappedQueues(),
		Silent: in.queue.SilentQueues(), Diverged: in.queue.DivergedQueues(),
		Usage: func(family uint32, use func(name string, used, limit int64)) {
			for _, d := range in.inspected() {
				d.Usage(family, use)
			}
		},
	}
	if in.leads() {
		facts.Cluster = in.Cluster.Describe()
	}
	facts.Stopped, facts.NearRetention = in.consumer.Troubles()
	return overview.Of(&facts)
}

// inspected returns the domains in which sessions hold something, the most contended things first.
func (in *instance) inspected() []domain.Inspected {
	all := []domain.Inspected{in.kv, in.stream, in.rpc, in.queue, in.lease, in.notice, in.schedule, in.consumer}
	for _, d := range in.registered {
		all = append(all, d)
	}
	return all
}

// sessions yields the sessions of a family, or of all for 0, whose ID is above after.
func (in *instance) sessions(family uint32, after uint64, yield func(adminapi.Session) bool) {
	for _, s := range in.hub.After(after) {
		if (family == 0 || s.Family() == family) && !s.Fleeting() && !yield(in.inspect(s, 0).Session) {
			return
		}
	}
}

func (in *instance) holdings(id uint64) (_ adminapi.SessionHoldings, found bool) {
	s := in.hub.Find(id)
	if s == nil {
		return adminapi.SessionHoldings{}, false
	}
	return in.inspect(s, bounds.AdminPageItemsMax), true
}

// inspect describes a session with up to room of its holdings.
func (in *instance) inspect(s *session.Session, room int) adminapi.SessionHoldings {
	h := domain.Holdings{Room: room, Items: []adminapi.Holding{}}
	for _, d := range in.inspected() {
		d.Holdings(s, &h)
	}
	item := s.Describe()
	item.Holds, item.Owners = h.Holds, append([]string{}, h.Owners...)
	return adminapi.SessionHoldings{Session: item, Holdings: h.Items, Truncated: h.Truncated}
}

// connectors yields the reports of fitz-connect in a family, for the names that follow after. It skips keys that are
// not names.
func (in *instance) connectors(ctx context.Context, family uint32, after string, yield func(adminapi.Connector) bool) error {
	keyspace, err := route.KV.ParseRoute(connectors.Statuses)
	if err != nil {
		return err
	}
	now := in.Clock.Wall()
	return in.kv.Keys(ctx, family, keyspace, nil, []byte(after+"\x00"), connectors.StatusBytesMax+1, func(k adminapi.KVKey) bool {
		name, _ := base64.StdEncoding.DecodeString(k.Key) // Keys has encoded both
		value, _ := base64.StdEncoding.DecodeString(k.Value)
		return !connectors.ValidName(string(name)) || yield(connectors.Read(string(name), value, now))
	})
}
