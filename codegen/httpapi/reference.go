package httpapi

import (
	"fmt"
	"math"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/internal/httpshape"
)

// Row is one member in the reference page.
type Row struct{ Name, Type, Doc string }

// Rows lists the members of a request or reply at every depth.
func (api *API) Rows(members []*Member, isRequest bool) (rows []Row) {
	for _, m := range members {
		if m.Fixed {
			continue
		}
		row := Row{m.Name, m.typeName(), api.describe(m, isRequest)}
		if !m.Required {
			row.Type += ", optional"
		}
		rows = append(rows, row)
		inner, prefix := m, m.Name+"."
		if m.Kind == httpshape.Array {
			inner, prefix = m.Children[0], m.Name+"[]."
		}
		if inner.Title != "" {
			for _, row := range api.Rows(inner.Children, isRequest) {
				rows = append(rows, Row{prefix + row.Name, row.Type, row.Doc})
			}
		}
	}
	return rows
}

func (m *Member) typeName() string {
	switch {
	case m.Large:
		return "bytes or file"
	case m.MayBeLargeValue:
		return "value"
	case m.Kind == httpshape.Attachment:
		return "file"
	case m.Kind == httpshape.Found:
		return "bool"
	case m.Kind == httpshape.Array:
		return "array of " + m.Children[0].typeName()
	case m.Kind == httpshape.Enum:
		return "one of " + strings.Join(m.childNames(), " / ")
	}
	return string(m.Kind)
}

func (m *Member) childNames() (names []string) {
	for _, child := range m.Children {
		names = append(names, child.Name)
	}
	return names
}

// describe returns the text of a member, in a request with its range and default.
func (api *API) describe(m *Member, isRequest bool) string {
	text := m.Doc
	if limits := api.limits(m); isRequest && limits != "" {
		text += " " + descriptor.Capital(limits) + "."
	}
	if m.Fallback != "" {
		text += " The default is " + m.Fallback + "."
	}
	return text
}

func (api *API) limits(m *Member) string {
	limit := httpshape.Cite(m.Limit)
	switch {
	case m.KeepsEnd:
		return fmt.Sprintf("a longer text is cut in the middle to %d bytes%s", m.Max, limit)
	case m.Cut:
		return fmt.Sprintf("a longer text is cut to %d bytes%s", m.Max, limit)
	case m.Large:
		return "as large as the request may be (http_body_bytes_max)"
	case m.MayBeLargeValue:
		return fmt.Sprintf("as large as the request may be (http_body_bytes_max), and as a file at most %d bytes%s", m.Max, limit)
	case m.Kind == httpshape.Real:
		return httpshape.RealRange(m.Least, m.Most) + limit
	case m.Limit == "" && (m.Max == 0 || m.Max >= math.MaxInt32):
		return ""
	case m.Kind == httpshape.Duration:
		shape, waitMs := m.Member, uint64(math.MaxUint64)
		if m.Millis != nil {
			shape.Fraction = m.Millis.Name
		}
		if b := api.Bound(httpshape.WaitLimit); b != nil {
			waitMs = uint64(b.Default)
		}
		return shape.Span(m.Max, waitMs).String()
	case m.Kind == httpshape.Integer || m.Kind == httpshape.Long:
		return fmt.Sprintf("from %d to %d%s", m.Min, m.Max, limit)
	case m.Kind == httpshape.Array || m.Kind == httpshape.Map:
		return fmt.Sprintf("at most %d items%s", m.Max, limit)
	case m.Kind == httpshape.String || m.Kind == httpshape.Bytes:
		return fmt.Sprintf("at most %d bytes%s", m.Max, limit)
	}
	return ""
}

// Code returns the text by which a problem names an error code.
func (*API) Code(name string) string { return descriptor.Dotted(name) }
