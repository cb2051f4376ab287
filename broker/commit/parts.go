package commit

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/kv"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// scheme is how a domain reads the route of a part, and its codes for a bad and a forbidden one.
type scheme struct {
	grammar         *pattern.Grammar
	invalid, denied wire.Code
}

var (
	kvRoutes     = scheme{&route.KV, wire.CodeKVInvalidRoute, wire.CodeKVUnauthorized}
	streamRoutes = scheme{&route.Stream, wire.CodeStreamInvalidSelector, wire.CodeStreamUnauthorized}
	queueRoutes  = scheme{&route.Queue, wire.CodeQueueBadRequest, wire.CodeQueueUnauthorized}
	leaseRoutes  = scheme{&route.Lease, wire.CodeCommitBadRequest, wire.CodeCommitUnauthorized}
)

// route parses, authorizes and copies the route of the next part.
func (c *commit) route(of scheme, text []byte, level wire.AccessLevel) (pattern.Route, *domain.Rejection) {
	r, err := of.grammar.ParseRoute(string(text))
	switch {
	case err != nil:
		return r, &domain.Rejection{Part: c.parts, Code: of.invalid, Text: err.Error()}
	case !c.session.AuthorizeRoute(level, r):
		return r, &domain.Rejection{Part: c.parts, Code: of.denied, Text: wire.TextPermissionDenied}
	}
	return r, nil
}

func (c *commit) addFence(fence wire.CommitFenceView) (wire.Code, string) {
	r, rejection := c.route(leaseRoutes, fence.Route, wire.AccessWrite)
	if rejection != nil {
		return rejection.Code, rejection.Text
	}
	c.fence = c.domain.others.Lease.NewFence(c.session.Family(), r, fence.FencingToken, fence.BrokerLifetimeID)
	return 0, ""
}

// add gives the next part to the share of its domain.
func (c *commit) add(part *wire.CommitPartView) (rejection *domain.Rejection) {
	switch part.Kind {
	case wire.CommitPartKindPut:
		p := &part.Put
		rejection = c.addKV(p.Route, kv.Mutation{
			Verb: kv.Put, Key: p.Key, Value: p.Value, TTLMs: p.TTL, Conditional: p.HasIfVersion, IfVersion: p.IfVersion,
		})
	case wire.CommitPartKindInsert:
		p := &part.Insert
		rejection = c.addKV(p.Route, kv.Mutation{Verb: kv.Insert, Key: p.Key, Value: p.Value, TTLMs: p.TTL})
	case wire.CommitPartKindRemove:
		p := &part.Remove
		rejection = c.addKV(p.Route, kv.Mutation{Verb: kv.Remove, Key: p.Key, Conditional: p.HasIfVersion, IfVersion: p.IfVersion})
	case wire.CommitPartKindCheck:
		p := &part.Check
		rejection = c.addKV(p.Route, kv.Mutation{Verb: kv.Check, Key: p.Key, Conditional: true, IfVersion: p.Version})
	case wire.CommitPartKindIncrement:
		p := &part.Increment
		rejection = c.addKV(p.Route, kv.Mutation{Verb: kv.Increment, Key: p.Key, Amount: p.Amount, TTLMs: p.TTL})
	case wire.CommitPartKindAppend:
		rejection = c.addAppend(&part.Append)
	case wire.CommitPartKindSend:
		rejection = c.addSend(&part.Send)
	case wire.CommitPartKindComplete:
		rejection = c.addComplete(&part.Complete)
	}
	c.parts++
	return rejection
}

// count notes the size of a part that is kept while the commit waits, and whether the part adds data.
func (c *commit) count(bytes int, adds bool) {
	c.bytes += bytes + domain.CommandOverhead
	if adds {
		c.need = store.Adding
	}
}

// countRow is count for a part of a keyspace or a stream.
func (c *commit) countRow(bytes int, adds bool) {
	c.count(bytes, adds)
	if adds {
		c.rowBytes += bytes
	}
}

func (c *commit) addKV(routeText []byte, m kv.Mutation) *domain.Rejection {
	level := wire.AccessWrite
	if m.Verb == kv.Check {
		level = wire.AccessRead
	}
	r, rejection := c.route(kvRoutes, routeText, level)
	if rejection != nil {
		return rejection
	}
	if c.kv == nil {
		c.kv = c.domain.others.KV.NewShare(c.session.Family())
	}
	c.countRow(len(routeText)+len(m.Key)+len(m.Value), m.Verb != kv.Remove && m.Verb != kv.Check)
	m.Files = c.files.Of(c.parts)
	return c.kv.Add(c.parts, r, len(routeText), m)
}

func (c *commit) addAppend(p *wire.CommitPartAppendView) *domain.Rejection {
	r, rejection := c.route(streamRoutes, p.Route, wire.AccessWrite)
	if rejection != nil {
		return rejection
	}
	if c.stream == nil {
		c.stream = c.domain.others.Stream.NewShare(c.session.Family())
	}
	record := p.Owned()
	c.countRow(len(p.Route)+len(p.Body)+len(p.Metadata)+len(p.Discriminator)+domain.HeaderBytes(record.Headers), true)
	return c.stream.Add(c.parts, r, record, c.files.Of(c.parts))
}

func (c *commit) queueRoute(text []byte, level wire.AccessLevel) (pattern.Route, *domain.Rejection) {
	if c.queue == nil {
		c.queue = c.domain.others.Queue.NewShare(c.session.Family())
	}
	return c.route(queueRoutes, text, level)
}

func (c *commit) addSend(p *wire.CommitPartSendView) *domain.Rejection {
	r, rejection := c.queueRoute(p.Route, queue.SendAccess(p.Replace))
	if rejection != nil {
		return rejection
	}
	if p.Replace {
		queue.AuditReplace(c.session, c.call, r)
	}
	entry := fieldset.EntryOfCommitPartSend(p)
	size := len(p.Route) + len(p.Body) + len(p.Group) + len(p.Unique)
	for _, h := range entry.Headers {
		size += len(h.Key) + len(h.Value)
	}
	c.count(size, true)
	if rejection := c.queue.AddSend(c.parts, r, entry, c.files.Of(c.parts)); rejection != nil {
		return rejection
	}
	return c.queue.LinkSend(c.session, p)
}

func (c *commit) addComplete(p *wire.CommitPartCompleteView) *domain.Rejection {
	r, rejection := c.queueRoute(p.Route, wire.AccessConsume)
	if rejection != nil {
		return rejection
	}
	if c.files.Of(c.parts).Any() {
		return &domain.Rejection{Part: c.parts, Code: wire.CodeAttachmentBadRequest, Text: "a completion takes no files"}
	}
	if p.HasResultFile {
		c.results = append(c.results, make(domain.ItemFiles, c.parts+1-len(c.results))...)
		c.results[c.parts].Body = store.File(p.ResultFile.Owned())
	}
	c.count(len(p.Route)+len(p.Result), false)
	return c.queue.AddComplete(c.parts, r, c.session, p)
}
