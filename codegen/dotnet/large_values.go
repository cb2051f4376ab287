package dotnet

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// offer writes the statements before the call of a method whose request may have a large value, and
// returns the call.
func (f *file) offer(m *descriptor.Method, large descriptor.LargeValue, operation string) string {
	inline := wireProperty(large.Inline)
	f.P("        Wire.%s _request = Request();", typeName(m.Request))
	f.P("        var _offered = new OfferedValue(Engine, %s, _request.%s);", parameter(m.Subject().Name), inline)
	f.P("        Task<Wire.%s> _asked = _offered.AskAsync(", typeName(m.Reply))
	f.P("            %s,", operation)
	f.P("            _request,")
	f.P("            naming: _file => _request with { %s = [], %s = _file },", inline, wireProperty(large.File))
	f.P("            ask: _one => %s,", asking(m, operation, "_one"))
	f.P("            cancellationToken);")
	return "_asked"
}

// namesLargeValue reports whether a record, or a struct that it always has, may name a file in place of a value.
func namesLargeValue(r *descriptor.Record) bool {
	_, found := r.LargeValue()
	return found || len(structsWithLargeValues(r)) > 0
}

func structsWithLargeValues(r *descriptor.Record) (fields []*descriptor.Field) {
	if r == nil {
		return nil
	}
	for _, field := range r.Values() {
		if field.Kind == descriptor.Structure && namesLargeValue(field.Record) {
			fields = append(fields, field)
		}
	}
	return fields
}

// whole returns the expression that awaits the wire record x of a method, with its large values fetched.
func whole(m *descriptor.Method, x, token string) string {
	offered := "null"
	if _, found := m.Request.LargeValue(); found {
		offered = "_offered"
	}
	return fmt.Sprintf("await LargeValues.WholeAsync(Engine, %s, %s, %s, %s).ConfigureAwait(Loop.IsCurrent)",
		parameter(m.Subject().Name), x, offered, token)
}

// fetchers writes a function for each record of a method's reply that may name a large value.
func (f *file) fetchers() {
	written := map[*descriptor.Record]bool{}
	var visit func(r *descriptor.Record)
	visit = func(r *descriptor.Record) {
		if written[r] || !namesLargeValue(r) {
			return
		}
		written[r] = true
		f.fetcher(r)
		for _, field := range structsWithLargeValues(r) {
			visit(field.Record)
		}
	}
	for _, m := range f.Methods() {
		if m.Pager != nil {
			visit(m.Pager.Items.Field.Elem.Record)
		} else {
			visit(m.Reply)
		}
	}
}

func (f *file) fetcher(r *descriptor.Record) {
	f.P("")
	f.P("internal static partial class LargeValues")
	f.P("{")
	f.summary("    ", "Returns a record with the bytes of each value whose file it names.")
	f.P("    public static async ValueTask<Wire.%s> WholeAsync(", typeName(r))
	f.P("        Engine engine, string route, Wire.%s r, OfferedValue? offered, CancellationToken cancellationToken)", typeName(r))
	f.P("    {")
	for _, field := range structsWithLargeValues(r) {
		f.fetchInto(field, field, "WholeAsync(engine, route, %s, offered, cancellationToken)")
	}
	if large, found := r.LargeValue(); found {
		f.fetchInto(large.Inline, large.File, "FetchAsync(engine, route, %s, offered, cancellationToken)")
	}
	f.P("        return r;")
	f.P("    }")
	f.P("}")
}

// fetchInto writes the statement that sets a field of r by a call, which gets another field if that is present.
func (f *file) fetchInto(target, from *descriptor.Field, call string) {
	f.P("        if (r.%s is { } %s)", wireProperty(from), variable(from))
	f.P("        {")
	f.P("            r = r with { %s = await %s.ConfigureAwait(Loop.IsCurrent) };",
		wireProperty(target), fmt.Sprintf(call, variable(from)))
	f.P("        }")
}
