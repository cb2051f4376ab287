package python

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// needs writes which capabilities a request of an operation needs, if it can need any.
func (f *file) needs(op *descriptor.Operation) {
	var terms []string
	for _, need := range op.RequestNeeds() {
		terms = append(terms, f.need(need))
	}
	if len(terms) > 0 {
		f.P("    needs=lambda request: %s,", strings.Join(terms, " | "))
	}
}

// need returns the expression that is a capability if the request needs it, and 0 otherwise.
func (f *file) need(need descriptor.Need) string {
	capability := f.use(".session", "Capability") + "." + constant(need.Capability)
	switch {
	case need.List != nil:
		var conditions []string
		if need.Form != nil {
			conditions = append(conditions, f.isForm("item", need.Form.Record))
		}
		if need.Field != nil {
			conditions = append(conditions, "item."+local(need.Field.Name)+" is not None")
		}
		items := "request." + local(need.List.Name)
		if need.List.Optional() {
			items += " or ()"
		}
		return fmt.Sprintf("(%s if any(%s for item in %s) else 0)", capability, strings.Join(conditions, " and "), items)
	case need.Field != nil:
		return fmt.Sprintf("(0 if request.%s is None else %s)", local(need.Field.Name), capability)
	}
	return capability
}
