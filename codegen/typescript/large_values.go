package typescript

import (
	"fmt"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// valuesModule uploads and fetches large values.
const valuesModule = "../transfer/values.js"

// largeValueKey returns the property of a record that can travel as a file, as a string literal. It is empty if the
// record has none.
func largeValueKey(r *descriptor.Record) string {
	if large, found := r.LargeValue(); found {
		return quoted(property(large.Inline))
	}
	return ""
}

// withValue returns the expression for the received record x after its large value was fetched.
func (f *file) withValue(r *descriptor.Record, x, subject string) string {
	key := largeValueKey(r)
	if key == "" {
		return x
	}
	return fmt.Sprintf("await %s(this.#engine, %s, %s, %s, options.signal)", f.use(valuesModule, "withValue"), subject, x, key)
}

// pageItems returns the function that gives the public items of a page.
func (f *file) pageItems(items *descriptor.Value, subject string) string {
	key := largeValueKey(items.Elem.Record)
	if key == "" {
		return "($r) => " + f.decodeField(items, "this.#engine")
	}
	return fmt.Sprintf("($r, $signal) => %s(this.#engine, %s, $r.%s, %s, $signal, (one) => %s)", f.use(valuesModule, "withValues"),
		subject, property(items.Field), key, f.decode(items.Elem, "one", "this.#engine"))
}
