package python

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

const largeValuesModule = ".._transfer.values"

// largeValue returns that of a record, which may be nil. Its file may be a later field, as in the items of a list.
func largeValue(r *descriptor.Record) (_ descriptor.LargeValue, found bool) {
	if r == nil {
		return descriptor.LargeValue{}, false
	}
	for _, file := range r.Later {
		if file.NamesLargeValue() {
			return descriptor.LargeValue{Inline: r.Find(strings.TrimSuffix(file.Name, "_file")), File: file}, true
		}
	}
	return r.LargeValue()
}

// uploading returns the expression that awaits a call which sends _request, after the upload of its large value.
func (f *file) uploading(m *descriptor.Method, operation, call string) string {
	large, found := largeValue(m.Request)
	if !found {
		return "await " + call
	}
	return fmt.Sprintf("await %s(self._engine, %s, _request, %s, %s, lambda _request: %s)",
		f.helper(largeValuesModule, "ask_uploading"), operation, quoted(local(large.Inline.Name)),
		f.wire(large.File.Record.Domain, typeName(large.File.Record)), call)
}

// fetched returns the expression for a record in which the bytes of its large value replace the file. r may be nil.
func (f *file) fetched(r *descriptor.Record, operation, record string) string {
	large, found := largeValue(r)
	if !found {
		return record
	}
	return fmt.Sprintf("await %s(self._engine, %s.subject(_request), %s, %s)",
		f.helper(largeValuesModule, "fetched"), operation, record, quoted(local(large.Inline.Name)))
}

// fetchInto writes the statement that fetches the large value of the record in a variable, if it can have one.
func (f *file) fetchInto(indent string, r *descriptor.Record, operation, variable string) {
	if _, found := largeValue(r); found {
		f.P("%s%s = %s", indent, variable, f.fetched(r, operation, variable))
	}
}
