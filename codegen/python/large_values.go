package python

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

const largeValuesModule = ".._transfer.values"

// uploading returns the expression that awaits a call which sends _request, after the upload of its large value.
func (f *file) uploading(m *descriptor.Method, operation, call string) string {
	large, found := m.Request.LargeValue()
	if !found {
		return "await " + call
	}
	return fmt.Sprintf("await %s(self._engine, %s, _request, %s, %s, lambda _request: %s)",
		f.helper(largeValuesModule, "ask_uploading"), operation, quoted(local(large.Inline.Name)),
		f.wire(large.File.Record.Domain, typeName(large.File.Record)), call)
}

// fetched returns the expression for a record in which the bytes of its large value replace the file. r may be nil.
func (f *file) fetched(r *descriptor.Record, operation, record string) string {
	large, found := r.LargeValue()
	if !found {
		return record
	}
	return fmt.Sprintf("await %s(self._engine, %s.subject(_request), %s, %s)",
		f.helper(largeValuesModule, "fetched"), operation, record, quoted(local(large.Inline.Name)))
}

// fetchInto writes the statement that fetches the large value of the record in a variable, if it can have one.
func (f *file) fetchInto(indent string, r *descriptor.Record, operation, variable string) {
	if _, found := r.LargeValue(); found {
		f.P("%s%s = %s", indent, variable, f.fetched(r, operation, variable))
	}
}
