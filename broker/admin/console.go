package admin

import (
	"bytes"
	"context"
	"errors"
	"math"
	"net/http"
	"slices"
	"strconv"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// Console is what the interface needs to show health, clients and stored content. Bodies and values are cut to maxBytes.
type Console struct {
	Overview func() adminapi.Overview
	History  func(after uint64) []adminapi.Sample
	// Sessions yields those of all families for the family 0.
	Sessions  func(family uint32, after uint64, yield func(adminapi.Session) bool)
	Holdings  func(id uint64) (_ adminapi.SessionHoldings, found bool)
	RPCRoutes Lister[adminapi.RPCRoute]
	// Connectors yields those whose names follow after.
	Connectors func(ctx context.Context, family uint32, after string, yield func(adminapi.Connector) bool) error

	Keys func(ctx context.Context, family uint32, r pattern.Route, prefix, from []byte, maxBytes int, yield func(adminapi.KVKey) bool) error
	// Messages serves its path if Options.Queue is nil.
	Messages func(ctx context.Context, family uint32, r pattern.Route, state string, after uint64, maxBytes int, yield func(adminapi.QueueMessage) bool) error
	Records  func(ctx context.Context, family uint32, r pattern.Route, before uint64, maxBytes int, yield func(adminapi.StreamRecord) bool) error
}

func (c Console) consolePages() map[string]http.Handler {
	return map[string]http.Handler{
		settings.AdminPathOverview:        endpoint(func(*http.Request) (any, error) { return c.Overview(), nil }),
		settings.AdminPathHistory:         endpoint(c.history),
		settings.AdminPathSessionHoldings: endpoint(c.holdings),
		settings.AdminPathSessions:        paged("sessions", c.sessions, func(s adminapi.Session) string { return s.ID }),
		settings.AdminPathRPCRoutes:       paged("routes", c.rpcRoutes, func(r adminapi.RPCRoute) string { return r.Pattern }),
		settings.AdminPathConnectors:      paged("connectors", c.connectors, func(x adminapi.Connector) string { return x.Name }),
		settings.AdminPathKVKeys:          paged("keys", c.keys, func(k adminapi.KVKey) string { return k.Key }),
		settings.AdminPathStreamRecords:   paged("records", c.records, func(r adminapi.StreamRecord) string { return strconv.FormatUint(r.Offset, 10) }),
	}
}

func (c Console) history(r *http.Request) (any, error) {
	q := queryOf(r)
	after := q.number("after", 0)
	if q.wrong != nil {
		return nil, q.wrong
	}
	return adminapi.History{Samples: c.History(after)}, nil
}

func (c Console) holdings(r *http.Request) (any, error) {
	q := queryOf(r)
	id := q.sessionID("id")
	if q.wrong != nil {
		return nil, q.wrong
	}
	holdings, found := c.Holdings(id)
	if !found || !holderOf(r).Sees(holdings.Session.Family) {
		return nil, &rejection{http.StatusNotFound, "session.unknown", errors.New("no session has this ID")}
	}
	return holdings, nil
}

func (c Console) sessions(_ context.Context, q *parameters, yield func(adminapi.Session) bool) error {
	var family uint32
	var after uint64
	if q.Has("family") {
		family = q.positive("family")
	}
	if q.Has("after") {
		after = q.sessionID("after")
	}
	if q.wrong != nil {
		return q.wrong
	}
	c.Sessions(family, after, yield)
	return nil
}

func (c Console) rpcRoutes(ctx context.Context, q *parameters, yield func(adminapi.RPCRoute) bool) error {
	family, within, after := q.positive("family"), q.Selector("pattern", &route.RPC), q.Get("after")
	if q.wrong != nil {
		return q.wrong
	}
	return c.RPCRoutes(ctx, family, within, func(r adminapi.RPCRoute) bool { return r.Pattern <= after || yield(r) })
}

func (c Console) connectors(ctx context.Context, q *parameters, yield func(adminapi.Connector) bool) error {
	family := q.positive("family")
	if q.wrong != nil {
		return q.wrong
	}
	return c.Connectors(ctx, family, q.Get("after"), yield)
}

func (c Console) keys(ctx context.Context, q *parameters, yield func(adminapi.KVKey) bool) error {
	family, r, from, maxBytes := q.positive("family"), q.Route("route", &route.KV), q.base64("from"), q.maxBytes()
	if q.Has("after") {
		from = slices.MaxFunc([][]byte{from, append(q.base64("after"), 0)}, bytes.Compare)
	}
	if q.wrong != nil {
		return q.wrong
	}
	return c.Keys(ctx, family, r, []byte(q.Get("prefix")), from, maxBytes, yield)
}

func (c Console) records(ctx context.Context, q *parameters, yield func(adminapi.StreamRecord) bool) error {
	family, r, before, maxBytes := q.positive("family"), q.Route("route", &route.Stream), q.number("before", math.MaxUint64), q.maxBytes()
	if q.wrong != nil {
		return q.wrong
	}
	return c.Records(ctx, family, r, before, maxBytes, yield)
}
