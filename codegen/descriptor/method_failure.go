package descriptor

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// Failure is a value of an enumeration in a reply that a generated method reports as an error. A caller who overlooked
// it in a result would continue as after a success.
type Failure struct {
	*model.EnumValue
	Field *Field // of the reply
}

// Text is the message of the error.
func (f Failure) Text() string { return Lower(f.Doc) }

// Failures returns the values of its reply for which a method fails.
func (m *Method) Failures() (all []Failure) {
	for _, f := range m.Reply.Values() {
		if f.Kind != Enumeration {
			continue
		}
		for _, value := range f.Enum.Values {
			if fails(value) {
				all = append(all, Failure{value, f})
			}
		}
	}
	return all
}

func fails(v *model.EnumValue) bool { return v.FailsWith != "" }

// publicEnum returns a value's enumeration without the values for which its method fails.
func (v *Value) publicEnum() (*Enum, error) {
	for _, value := range v.Enum.Values {
		switch {
		case !fails(value):
		case v.Enum.Domain.spec.LocalError(value.FailsWith) == nil:
			return nil, Errorf(value.Where("fails_with"), "there is no local error %s", value.FailsWith)
		case v.Owner.Part != ReplyPart || v.Optional() || v.Field != v.Owner.Find(v.Name) || !v.Owner.Operation.returnsResults():
			return nil, Errorf(v.Pos, "%s: a value with fails_with needs a field that a reply always has, and methods with result", v.Name)
		}
	}
	e := v.Enum
	if !slices.ContainsFunc(e.Values, fails) {
		return e, nil
	}
	if e.public == nil {
		spec := *e.Enum
		spec.Values = slices.DeleteFunc(slices.Clone(e.Values), fails)
		e.public = &Enum{Enum: &spec, Domain: e.Domain, Bits: e.Bits, Partial: true}
	}
	return e.public, nil
}

// returnsResults reports whether each method of the operation returns its whole reply.
func (op *Operation) returnsResults() bool {
	return op.Method.Result != "" && !slices.ContainsFunc(op.Others, func(o *model.OtherMethod) bool { return o.Method.Result == "" })
}
