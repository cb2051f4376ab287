package pages

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

// requests returns every request of the protocol, ordered by message number.
func (g pages) requests() []*descriptor.Operation {
	var out []*descriptor.Operation
	for _, d := range g.Domains {
		out = append(out, d.Requests()...)
	}
	slices.SortStableFunc(out, func(a, b *descriptor.Operation) int { return cmp.Compare(a.Number, b.Number) })
	return out
}

// permissionsDoc is the data of permissions.md.
type permissionsDoc struct {
	head
	Rows  []permissionDoc
	Paths []*model.AdminPath // those that the audit log records
}

type permissionDoc struct {
	Number                       int
	Name, Anchor, Access, Target string
	Also, Audit                  string
}

func (g pages) permissions() permissionsDoc {
	out := permissionsDoc{head: headOf(g.Protocol)}
	for _, op := range g.requests() {
		row := permissionDoc{Number: op.Number, Name: op.Request.Path, Anchor: anchor(op.Request.Path), Access: "none"}
		if op.Access != nil {
			row.Access, row.Target = op.Access.Level, accessTarget(op.Access)+conditions(&model.Need{Unless: op.Access.Unless})
			row.Also = furtherAccess(op.Access)
		}
		if op.Audit.Recorded() {
			row.Audit = strings.TrimSpace(codeSpan(op.Audit.Event) + " " + op.Audit.When)
		}
		out.Rows = append(out.Rows, row)
	}
	for _, path := range g.Admin.Paths {
		if path.EffectiveAudit() != "none" {
			out.Paths = append(out.Paths, path)
		}
	}
	return out
}

// furtherAccess lists what the handler of a request checks.
func furtherAccess(a *model.Access) string {
	var needs []string
	for _, need := range a.Also {
		needs = append(needs, codeSpan(need.Level)+" on "+need.Of+conditions(need))
	}
	return strings.Join(needs, "; ")
}

// conditions says when an access is needed, unless it always is.
func conditions(need *model.Need) (text string) {
	if need.Optional {
		text += ", if any"
	}
	if need.With != "" {
		text += ", with " + codeSpan(need.With)
	}
	if need.Unless != "" {
		text += ", unless " + codeSpan(need.Unless)
	}
	return text
}

// accessTarget says what a permission must cover.
func accessTarget(a *model.Access) string {
	switch {
	case a.Level == "session":
		return "—"
	case a.As == "everything":
		return "all routes of the domain"
	case a.As == "contained":
		return "every route that " + codeSpan(a.On) + " can match"
	case a.As == "exact":
		return "the exact " + codeSpan(a.On)
	}
	return "each route in the request"
}

// requestErrorsDoc is the error form of one request and the codes that it can get before its domain runs.
type requestErrorsDoc struct {
	Number                                            int
	Name, Form, Malformed, Route, Denied, NotAccepted string
}

func (g pages) requestErrors() []requestErrorsDoc {
	var out []requestErrorsDoc
	for _, op := range g.requests() {
		m := op.Mistakes
		out = append(out, requestErrorsDoc{
			Number: op.Number, Name: op.Request.Path, Form: op.Envelope,
			Malformed: g.mistake(m.Malformed, ""), Route: g.mistake(m.Route, ""),
			Denied: g.mistake(m.Denied, ""), NotAccepted: g.mistake(m.NotAccepted, ""),
		})
	}
	return out
}

// codeList formats words as code spans, separated by commas.
func codeList(words []string) string { return codeSpans(words, ", ") }
