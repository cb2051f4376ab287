package descriptor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// BrokerMayLack reports whether an SDK can be connected to a broker without a capability, which may be "".
func (d *Domain) BrokerMayLack(capability string) bool {
	c := d.spec.Capability(capability)
	return c != nil && !c.Required
}

// Documentation returns the paragraphs of a method's API documentation, without those of its arguments.
func (m *Method) Documentation() []string {
	text := Sentence(cmp.Or(m.Method.Doc, m.Doc))
	if m.Pager != nil {
		text += " It requests each page when the iteration reaches it, and stops at the first error."
	}
	if m.Wait != nil {
		text += " Its time limit grows by wait, and cancelling it ends the wait in the broker."
	}
	if m.Domain.BrokerMayLack(m.Needs) {
		text += " It fails with conn.unsupported if the broker lacks the capability " + m.Needs + "."
	}
	return []string{text, m.Refusals()}
}

// OptionsDoc describes the options type of a method.
func (m *Method) OptionsDoc() string { return "The options of " + m.Text() + "." }

// Documentation describes a value in full sentences: meaning, unit, range, default and what it needs.
func (v *Value) Documentation() string {
	sentences := []string{Sentence(v.Doc)}
	if v.Shape == Switch {
		_, on := v.Choices()
		sentences[0] = "If true, " + Lower(on.Doc) + "."
	}
	if v.Owner.isReceived() {
		return strings.Join(append(sentences, v.presenceDoc()...), " ")
	}
	sentences = append(sentences, v.limitDoc()...)
	if v.Omittable {
		sentences = append(sentences, v.defaultDoc())
	}
	if v.Owner.Domain.BrokerMayLack(v.Needs) {
		sentences = append(sentences,
			"Setting it fails with conn.unsupported if the broker lacks the capability "+v.Needs+".")
	}
	return strings.Join(sentences, " ")
}

func (v *Value) presenceDoc() []string {
	switch {
	case v.When != nil:
		return []string{"Only set when " + v.When.Name + " is true."}
	case v.Nullable:
		return []string{"The broker may leave it unset."}
	}
	return nil
}

func (v *Value) limitDoc() (sentences []string) {
	add := func(format string, args ...any) { sentences = append(sentences, fmt.Sprintf(format, args...)) }
	switch {
	case v.Fraction != nil:
		add("It is rounded up to milliseconds.")
		if v.Owner.Domain.BrokerMayLack(v.Fraction.Needs) {
			add("Unless it is whole seconds, it needs the broker's capability %s.", v.Fraction.Needs)
		}
		if v.Max != nil {
			add("The maximum is %s.", v.amount(v.Max))
		}
		return sentences
	case v.Shape == Duration:
		add("It is a whole number of %s and is never rounded.", unitWords[v.Unit])
	case v.Shape == Float:
		add("NaN and the infinities are rejected.")
	case v.Shape == Instant:
		add("It is truncated to milliseconds.")
	}
	switch {
	case v.Above == "clamp" && v.Min != nil:
		add("It is at least %s, and the broker lowers it to %s.", v.amount(v.Min), v.amount(v.Max))
	case v.Above == "clamp":
		add("The broker lowers it to at most %s.", v.amount(v.Max))
	case v.Min != nil && v.Max != nil:
		add("The range is %s to %s.", v.amount(v.Min), v.amount(v.Max))
	case v.Max != nil:
		add("The maximum is %s.", v.amount(v.Max))
	case v.Min != nil:
		add("The minimum is %s.", v.amount(v.Min))
	}
	switch {
	case v.Bound == nil || v.Kind == Route || v.Kind == Structure:
	case v.mayTravelInBlocks():
		add("The limit is the client's body_max (sdk_body_max by default).")
	case v.MayBeLarge():
		add("The limit is queue_value_bytes_max.")
	case v.Kind == List:
		add("It holds at most %d items (%s).", v.Bound.Default, v.Bound.Name)
	case v.Above == "cut":
		add("It is cut to %d bytes (%s).", v.Bound.Default, v.Bound.Name)
	case len(v.Minus) > 0:
		add("The limit is %d bytes (%s), less the length of %s.",
			v.Bound.Default, v.Bound.Name, strings.Join(v.Bound.Minus, " and "))
	default:
		add("The limit is %d bytes (%s).", v.Bound.Default, v.Bound.Name)
	}
	return sentences
}

// mayTravelInBlocks reports whether the value is a body that an SDK moves out of its request if it does not fit.
func (v *Value) mayTravelInBlocks() bool {
	if v.Name != "body" || v.Owner.Domain == nil {
		return false
	}
	return slices.ContainsFunc(v.Owner.Domain.Operations, func(o *Operation) bool {
		fields := o.Request.Fields
		lists := func(f *Field) bool { return f.Kind == List && f.Elem.Record == v.Owner }
		return slices.ContainsFunc(fields, (*Field).NamesFiles) && (o.Request == v.Owner || slices.ContainsFunc(fields, lists))
	})
}

func (v *Value) defaultDoc() string {
	fallback := "unset"
	switch {
	case v.Shape == Bool && v.Default != nil:
		fallback = fmt.Sprint(v.Default.Value != 0)
	case v.Shape == Word && v.Default != nil:
		for _, word := range v.Enum.Values {
			if word.Value == v.Default.Value {
				fallback = word.Name
			}
		}
	case v.Default != nil:
		fallback = v.amount(v.Default)
	case v.Nullable:
	case v.Shape == Bool || v.Shape == Switch:
		fallback = "false"
	case v.Shape != Integer && v.Shape != Float && v.Shape != Duration:
		fallback = "empty"
	case !v.rejectsZero():
		fallback = "0"
	}
	if !v.Nullable && v.rejectsZero() {
		return "The default is " + fallback + ", and zero selects it."
	}
	return "The default is " + fallback + "."
}

// amount writes a limit with the unit of the value, and with the name of its bound if it has one.
func (v *Value) amount(l *Limit) string {
	text := l.Literal()
	if v.Shape == Duration || v.Unit == "bytes" {
		text += " " + v.Unit
	}
	if l.Bound != nil {
		text += " (" + l.Bound.Name + ")"
	}
	return text
}
