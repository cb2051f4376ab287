// Package httpapi resolves a protocol's HTTP API: its endpoints with their JSON members. The broker's tables, the
// OpenAPI document and the reference page are all generated from this one form.
package httpapi

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// API is everything that a protocol offers over HTTP.
type API struct {
	*descriptor.Protocol
	Endpoints    []*Endpoint
	Alternatives []httpshape.Alternative
}

// Endpoint is one path. Its Name includes its domain.
type Endpoint struct {
	model.Endpoint
	Domain         *descriptor.Domain
	Operation      *descriptor.Operation // nil if it only streams
	Request, Reply []*Member
}

// Method returns the HTTP method of the endpoint.
func (e *Endpoint) Method() string {
	if e.Streams == "events" || e.Streams == "download" {
		return "GET"
	}
	return "POST"
}

// InQuery reports whether the members of the request are query parameters.
func (e *Endpoint) InQuery() bool { return e.Streams != "" && e.Streams != "json" }

// New resolves the API. The error is a *findings.Finding.
func New(p *descriptor.Protocol) (*API, error) {
	api := &API{Protocol: p}
	for _, d := range p.Domains {
		section := p.Spec.Domain(d.Name).HTTP
		if err := api.checkSection(d, section); err != nil {
			return nil, err
		}
		for _, source := range slices.Concat(section.Endpoints, implied(d, section)) {
			if err := api.add(d, source, section); err != nil {
				return nil, err
			}
		}
		api.addAlternatives(d, section.Withheld)
	}
	return api, nil
}

// checkSection rejects a bound or an enumeration that does not exist.
func (api *API) checkSection(d *descriptor.Domain, section model.HTTP) error {
	source := api.Spec.Domain(d.Name)
	for _, name := range slices.Concat(section.Cut, section.CutMiddle) {
		if api.Spec.Bound(name) == nil {
			return descriptor.Errorf(source.Pos, "http.cut: there is no bound %s", name)
		}
	}
	for _, name := range section.ClosedEnums {
		if !slices.ContainsFunc(source.Enums, func(e *model.Enum) bool { return e.Name == name }) {
			return descriptor.Errorf(source.Pos, "http.closed_enums: there is no enumeration %s", name)
		}
	}
	return nil
}

// implied returns an endpoint for each sessionless operation that has none of its own.
func implied(d *descriptor.Domain, section model.HTTP) (endpoints []*model.Endpoint) {
	for _, op := range d.Requests() {
		listed := slices.ContainsFunc(section.Endpoints, func(e *model.Endpoint) bool { return e.Operation == op.Name })
		if op.Sessionless && !listed {
			named := model.Named{Name: op.SDKName, Pos: op.Where("sessionless")}
			endpoints = append(endpoints, &model.Endpoint{Named: named, Operation: op.Name})
		}
	}
	return endpoints
}

// Find returns the endpoint with a name such as queue.send, or nil.
func (api *API) Find(name string) *Endpoint {
	if i := slices.IndexFunc(api.Endpoints, func(e *Endpoint) bool { return e.Name == name }); i >= 0 {
		return api.Endpoints[i]
	}
	return nil
}

func (api *API) add(d *descriptor.Domain, source *model.Endpoint, section model.HTTP) (err error) {
	e := &Endpoint{Endpoint: *source, Domain: d, Operation: api.Operation(d.Name, source.Operation)}
	e.Name = d.Name + "." + source.Name
	if err := api.check(e); err != nil {
		return err
	}
	var request, reply *descriptor.Record
	if op := e.Operation; op != nil {
		request, reply = op.Request, op.Reply
		if op.Method != nil && op.Paged == nil { // a pager's text describes all pages
			e.Doc = cmp.Or(e.Doc, op.Method.Doc)
		}
		e.Doc = cmp.Or(e.Doc, op.Doc)
	}
	in := mapper{Mapping: source.Request, spec: api.Spec, endpoint: e, section: section, isRequest: true}
	if e.Request, err = in.resolve(request); err != nil {
		return err
	}
	out := mapper{Mapping: source.Reply, spec: api.Spec, endpoint: e, section: section}
	if e.Reply, err = out.resolve(reply); err != nil {
		return err
	}
	e.Request = append(e.Request, in.replyOptions(e.Reply)...)
	in.checkNames(e.Request)
	if in.err != nil {
		return in.err
	}
	isKey := func(m *Member) bool { return m.Name == e.IdempotencyKey && m.Kind == httpshape.String && !m.Required }
	if e.IdempotencyKey != "" && !slices.ContainsFunc(e.Request, isKey) {
		return descriptor.Errorf(e.Where("idempotency_key"), "%s has no optional string %s", e.Name, e.IdempotencyKey)
	}
	api.Endpoints = append(api.Endpoints, e)
	return nil
}

// check rejects an endpoint that the broker could not serve.
func (api *API) check(e *Endpoint) error {
	op := e.Operation
	switch {
	case api.Find(e.Name) != nil:
		return descriptor.Errorf(e.Pos, "there are two endpoints %s", e.Name)
	case op == nil && !e.InQuery():
		return descriptor.Errorf(e.Where("operation"), "the endpoint %s names no operation of its domain", e.Name)
	case e.Custom || e.Streams != "":
		return nil
	case !op.Sessionless:
		return descriptor.Errorf(e.Pos, "the operation of the endpoint %s is not declared sessionless", e.Name)
	case !op.HasOneReply() || op.Registers != "" || slices.Contains(op.Idempotent, "session"):
		return descriptor.Errorf(e.Pos, "%s: a sessionless operation has one reply, and leaves nothing in its session", e.Name)
	case len(e.Endpoint.Request.Add)+len(e.Endpoint.Reply.Add) > 0:
		return descriptor.Errorf(e.Pos, "%s: only a custom endpoint can add members", e.Name)
	}
	return nil
}

// addAlternatives gives advice for the withheld calls, and for every other name of an operation that is no endpoint.
func (api *API) addAlternatives(d *descriptor.Domain, withheld []*model.Withheld) {
	add := func(advice string, calls ...string) {
		for _, call := range calls {
			name := d.Name + "." + call
			known := slices.ContainsFunc(api.Alternatives, func(a httpshape.Alternative) bool { return a.Name == name })
			if !known && api.Find(name) == nil {
				api.Alternatives = append(api.Alternatives, httpshape.Alternative{Name: name, Advice: advice})
			}
		}
	}
	for _, w := range withheld {
		add(w.Advice, w.Calls...)
	}
	for _, op := range d.Requests() {
		var offered []string
		for _, e := range api.Endpoints {
			if e.Operation == op {
				offered = append(offered, e.Name)
			}
		}
		advice := "Use " + cmp.Or(strings.Join(offered, " or "), "an SDK") + "."
		add(advice, op.Name, op.SDKName)
		for _, other := range op.Others {
			add(advice, other.Name)
		}
	}
}
