package breaking

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/httpapi"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// endpoints finds the changes that break a client of the released HTTP API. Additions pass.
func (c *comparison) endpoints() error {
	if !slices.ContainsFunc(c.old.Domains, hasEndpoints) {
		return nil
	}
	old, oldErr := resolveAPI(c.old.Spec)
	cur, curErr := resolveAPI(c.cur.Spec)
	switch {
	case oldErr != nil && curErr != nil: // fitzgen gen rejects both, so neither has an HTTP API
		return nil
	case oldErr != nil || curErr != nil:
		return fmt.Errorf("comparing the HTTP API: %w", cmp.Or(oldErr, curErr))
	}
	for _, before := range old.Endpoints {
		c.endpoint(before, cur.Find(before.Name))
	}
	c.httpErrors()
	return nil
}

func hasEndpoints(d *model.Domain) bool {
	return len(d.HTTP.Endpoints) > 0 || find(d.Operations, func(op *model.Operation) bool { return op.Sessionless }) != nil
}

func resolveAPI(spec *model.Spec) (*httpapi.API, error) {
	p, err := descriptor.Layouts(spec)
	if err != nil {
		return nil, err
	}
	return httpapi.New(p)
}

// endpoint compares a released endpoint with the current one, which may be nil.
func (c *comparison) endpoint(before, after *httpapi.Endpoint) {
	call := before.Method() + " /v1/" + before.Name
	report := func(pos model.Pos, released, current, change string) {
		w := Witness{What: call, Released: released, Current: current}
		c.report(pos, HTTP, OldClient, w, "the endpoint %s %s", before.Name, change)
	}
	if after == nil {
		pos := c.cur.Pos
		if d := c.cur.Domain(before.Domain.Name); d != nil {
			pos = d.Pos
		}
		report(pos, "served", "404", "is removed or renamed")
		return
	}
	if before.Streams != after.Streams {
		report(after.Pos, cmp.Or(before.Streams, "one reply"), cmp.Or(after.Streams, "one reply"), "changes how it streams")
	}
	if before.IdempotencyKey != "" && before.IdempotencyKey != after.IdempotencyKey {
		report(after.Pos, before.IdempotencyKey, cmp.Or(after.IdempotencyKey, "400"), "changes what Idempotency-Key sets")
	}
	httpBody{c, after, "request of " + call, requestChange}.members("", before.Request, after.Request)
	httpBody{c, after, "reply of " + call, replyChange}.members("", before.Reply, after.Reply)
}

// httpBody compares the request or the reply of an endpoint.
type httpBody struct {
	c        *comparison
	endpoint *httpapi.Endpoint
	what     string
	// change describes a breaking change, or returns "". One of the members may be nil.
	change func(before, after *httpapi.Member) string
}

// members pairs members by name. That includes enumeration values, variants and the unnamed item of an array.
func (b httpBody) members(parent string, old, cur []*httpapi.Member) {
	named := func(members []*httpapi.Member, name string) *httpapi.Member {
		return find(members, func(m *httpapi.Member) bool { return m.Name == name })
	}
	for _, before := range old {
		b.member(parent, before, named(cur, before.Name))
	}
	for _, after := range cur {
		if named(old, after.Name) == nil {
			b.member(parent, nil, after)
		}
	}
}

func (b httpBody) member(parent string, before, after *httpapi.Member) {
	name := cmp.Or(before, after).Name
	if parent != "" && name != "" {
		parent += "."
	}
	path := parent + cmp.Or(name, "[]")
	if change := b.change(before, after); change != "" {
		w := Witness{What: b.what, Released: describeMember(before), Current: describeMember(after)}
		b.c.report(b.endpoint.Pos, HTTP, OldClient, w, "in the %s, %s %s", b.what, path, change)
		return
	}
	// JSON shows neither the values of a fixed member nor the names of a map's two parts.
	if before != nil && after != nil && !before.Fixed && before.Kind != httpshape.Map {
		b.members(path, before.Children, after.Children)
	}
}

func requestChange(before, after *httpapi.Member) string {
	switch {
	case before == nil && after.Required:
		return "is new and required"
	case before == nil, before.Fixed && after == nil:
		return ""
	case after == nil, after.Fixed && !before.Fixed:
		return "is removed or renamed"
	case before.Kind != after.Kind, before.Negated != after.Negated, before.Large && !after.Large, before.Cut && !after.Cut:
		return "changes its type"
	case after.Required && !before.Required:
		return "becomes required"
	case !before.Required && before.Fallback != after.Fallback:
		return "changes its default"
	case after.Added && after.Limit != "" && (before.Limit == "" || after.Max < before.Max): // fields get BREAK_LIMIT
		return "gets a tighter limit"
	}
	return ""
}

func replyChange(before, after *httpapi.Member) string {
	switch {
	case before == nil && after.Closed && after.Kind == "":
		return "is a new value of a closed enumeration, on which generated clients throw; put it into a new member"
	case before == nil:
		return ""
	case after == nil:
		return "is removed or renamed"
	case before.Kind != after.Kind, before.Negated != after.Negated, after.Large && !before.Large, before.Closed && !after.Closed:
		return "changes its type"
	case before.Required && !after.Required:
		return "may be absent"
	}
	return ""
}

func describeMember(m *httpapi.Member) string {
	if m == nil {
		return "unknown"
	}
	text := cmp.Or(string(m.Kind), "a value")
	add := func(applies bool, detail string) {
		if applies {
			text += detail
		}
	}
	add(m.Large, " or file")
	add(m.Negated, ", negated")
	add(m.Required, ", required")
	add(m.Fixed, ", fixed")
	add(m.Fallback != "", ", default "+m.Fallback)
	add(m.Limit != "", fmt.Sprint(", at most ", m.Max))
	return text
}

// httpErrors compares the names and statuses of errors, by which an HTTP client tells them apart.
func (c *comparison) httpErrors() {
	id := func(e *model.ErrorCode) (string, uint32) { return e.Name, e.Code }
	show := func(e *model.ErrorCode) string { return fmt.Sprint(e.Status(), " ", e.Name) }
	for _, before := range c.old.Errors {
		if after := successor(before, c.old.Errors, c.cur.Errors, id); after != nil && show(after) != show(before) {
			w := Witness{What: "an error response of the HTTP API", Released: show(before), Current: show(after)}
			c.report(after.Pos, HTTP, OldClient, w, "the error %s changes its name or status", before.Name)
		}
	}
}
