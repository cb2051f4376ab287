package compat

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/codegen/contract"
)

// examination finds the problems of one pair, and the pairs inside it.
type examination struct {
	graph *graph
	*pair
}

func (x examination) run() {
	w, r := x.writer, x.reader
	switch {
	case w.Kind == contract.JSON || r.Kind == contract.JSON:
		x.compareJSON()
	case w.Kind == contract.Union:
		for _, variant := range w.Variants {
			x.contains(nil, variant, r, false)
		}
		x.checkUnknownVariants()
		x.checkRetiredVariants()
	case w.Kind == contract.Object && r.Kind == contract.Union:
		x.chooseVariants()
	case w.Kind == contract.Object && (r.Kind == contract.Object || r.Kind == contract.Map):
		x.compareFields()
		x.checkRetiredFields()
	case w.Kind == contract.Map && r.Kind == contract.Object:
		x.compareKeys()
	case w.Kind == r.Kind && w.Elem != nil:
		x.contains(&step{in: w, name: "key"}, w.Elem, r.Elem, false)
	case w.Kind == contract.Enum:
		x.compareValues()
	default:
		x.compareScalars()
	}
}

func (x examination) contains(at *step, writer, reader *contract.Type, chosen bool) {
	inner := x.graph.pair(writer, reader, chosen)
	inner.parents = append(inner.parents, edge{x.pair, at})
}

// report records a problem, by default at the position of the new version's type.
func (x examination) report(c class, p problem) {
	p.pos = cmp.Or(p.pos, x.newer(x.writer.Pos, x.reader.Pos))
	x.graph.reach(trail{problem: &p, class: c, at: x.pair})
}

// newer returns the position that is in the new version.
func (x examination) newer(writers, readers contract.Pos) contract.Pos {
	if x.graph.reader == New {
		return readers
	}
	return writers
}

// say returns the description for the direction: of old data that is read, or of new data.
func (x examination) say(oldData, newData string) string {
	if x.graph.reader == New {
		return oldData
	}
	return newData
}

// retyped describes a change of the type.
func (x examination) retyped() string {
	w, r := describe(x.writer), describe(x.reader)
	return "the type has changed from " + x.say(w+" to "+r, r+" to "+w)
}

// becomesNamed reports whether the new version refers to a named type that the old one did not use here.
func (x examination) becomesNamed() bool {
	now := x.writer
	if x.graph.reader == New {
		now = x.reader
	}
	return now.Named() && x.writer.Name != x.reader.Name
}

func describe(t *contract.Type) string {
	if t.Kind == contract.Enum && !t.Named() {
		return "the constant " + strconv.Quote(t.Values[0].Text)
	}
	return t.String()
}

// field returns the step to a member of the writer's object.
func (x examination) field(name string) *step {
	s := &step{in: x.writer, name: name}
	if x.chosen {
		s.tag = member{x.reader.Tag, x.reader.TagValue}
	}
	return s
}

// whole returns a problem whose value is the writer's smallest object that is read as the reader's type.
func (x examination) whole() problem {
	p := problem{effect: Rejects, sample: x.writer}
	if x.chosen {
		p.tag = member{x.reader.Tag, x.reader.TagValue}
	}
	return p
}

// membersOf returns an object's fields, and its tag as a field with one value.
func membersOf(t *contract.Type) []*contract.Field {
	if t.Tag == "" {
		return t.Fields
	}
	constant := &contract.Type{Kind: contract.Enum, Pos: t.TagPos, Values: []contract.Value{{Text: t.TagValue, Pos: t.TagPos}}}
	return append([]*contract.Field{{Name: t.Tag, Pos: t.TagPos, Type: constant, Required: true}}, t.Fields...)
}

func byName(fields []*contract.Field) map[string]*contract.Field {
	index := make(map[string]*contract.Field, len(fields))
	for _, f := range fields {
		index[f.Name] = f
	}
	return index
}

// compareFields examines an object that is read as an object or a map.
func (x examination) compareFields() {
	written, read := membersOf(x.writer), membersOf(x.reader)
	writes, reads, retired := byName(written), byName(read), setOf(x.reader.Retired)
	for _, f := range written {
		switch same := reads[f.Name]; {
		case x.chosen && f.Name == x.reader.Tag:
		case x.reader.Kind == contract.Map:
			x.contains(x.field(f.Name), f.Type, x.reader.Elem, false)
		case same != nil:
			at := x.field(f.Name)
			at.pos = x.newer(f.Pos, same.Pos)
			x.contains(at, f.Type, same.Type, false)
		case !retired[f.Name]:
			x.report(ignored, problem{
				pos: x.newer(f.Pos, x.reader.Pos), effect: Ignores, at: x.field(f.Name), sample: f.Type,
				text: "the field has vanished",
				fix:  fmt.Sprintf("keep it, or list it in the x-retired of %s to accept the loss", x.reader),
			})
		}
	}
	for _, f := range read {
		same := writes[f.Name]
		if !f.Required || same != nil && same.Required || x.chosen && f.Name == x.reader.Tag {
			continue
		}
		p := x.whole()
		p.missing, p.fix = f.Name, "make it optional, or "+newRoute
		p.pos, p.text = x.newer(x.writer.Pos, f.Pos), x.say("the field is new and required", "the required field has vanished")
		if same != nil {
			p.pos, p.text = x.newer(same.Pos, f.Pos), x.say("the field has become required", "the field has become optional")
		}
		x.report(unreadable, p)
	}
}

// compareKeys examines a map that is read as an object.
func (x examination) compareKeys() {
	read := membersOf(x.reader)
	taken := setOf(x.reader.Retired)
	for _, f := range read {
		if f.Required {
			x.report(unreadable, problem{text: x.retyped(), effect: Rejects, literal: "{}", missing: f.Name})
			return
		}
		taken[f.Name] = true
	}
	for _, f := range read {
		x.contains(x.field(f.Name), x.writer.Elem, f.Type, false)
	}
	x.report(ignored, problem{text: x.retyped(), effect: Ignores, at: x.field(fresh("key", taken)),
		sample: x.writer.Elem})
}

// chooseVariants examines an object that is read as a union.
func (x examination) chooseVariants() {
	w, r := x.writer, x.reader
	tag := byName(membersOf(w))[r.Tag]
	if tag == nil || !tag.Required {
		text := x.say("the tag is new", "the tag has vanished")
		x.report(unreadable, problem{text: text, effect: Rejects, sample: w, missing: r.Tag})
	}
	if tag == nil {
		return
	}
	variants, retired := x.graph.variantsOf(r), setOf(r.Retired)
	values := tag.Type.Values
	if tag.Type.Kind != contract.Enum {
		if !isText(tag.Type) {
			x.report(unreadable, problem{text: x.retyped(), effect: Rejects, at: x.field(r.Tag), sample: tag.Type})
			return
		}
		taken := setOf(r.Retired)
		for _, v := range r.Variants {
			taken[v.TagValue] = true
			if takes(tag.Type, v.TagValue) {
				values = append(values, contract.Value{Text: v.TagValue})
			}
		}
		values = append(values, contract.Value{Text: freshText(tag.Type, taken), Pos: tag.Pos})
	}
	for _, v := range values {
		p := problem{
			pos: x.newer(v.Pos, r.Pos), effect: Rejects, sample: w, tag: member{r.Tag, v.Text},
			text: fmt.Sprintf(x.say("the variant %q has vanished", "the variant %q is new"), v.Text),
		}
		switch {
		case variants[v.Text] != nil:
			x.contains(nil, w, variants[v.Text], true)
		case !r.Open:
			x.report(unreadable, p)
		case !retired[v.Text]:
			p.effect, p.fix = Ignores, fmt.Sprintf("keep it, or list it in the x-retired of %s to accept the loss", r)
			x.report(ignored, p)
		}
	}
}

// checkUnknownVariants examines an open union that is read as a closed one. The open one writes every
// variant that it has read, such as a retired one or one from a request's body.
func (x examination) checkUnknownVariants() {
	w, r := x.writer, x.reader
	if !w.Open || r.Kind != contract.Union || r.Open {
		return
	}
	taken := map[string]bool{}
	for _, v := range slices.Concat(w.Variants, r.Variants) {
		taken[v.TagValue] = true
	}
	x.report(unreadable, problem{
		text: x.say("the union has become closed, and older data may have unknown variants",
			"the union has become open, so it passes unknown variants on"),
		fix: "keep x-open as it was", effect: Rejects, literal: "{" + quote(w.Tag) + ":" + quote(fresh("other", taken)) + "}",
	})
}

// checkRetiredFields reports the old version's retired fields that the new one uses or forgets.
func (x examination) checkRetiredFields() {
	if x.graph.reader != New || len(x.writer.Retired) == 0 {
		return
	}
	reads, retired := byName(membersOf(x.reader)), setOf(x.reader.Retired)
	for _, name := range x.writer.Retired {
		if f := reads[name.Text]; f != nil {
			p := problem{
				pos: f.Pos, text: "the retired field has returned, and older data may hold anything in it", fix: "choose another name",
				effect: Rejects, at: x.field(f.Name), literal: foreign(f.Type),
			}
			if f.Type.Kind == contract.JSON { // which rejects nothing
				p.effect = Misreads
			}
			x.report(retirement, p)
		} else if !retired[name.Text] {
			x.reportForgotten(name.Text)
		}
	}
}

// checkRetiredVariants reports the old version's retired variants that the new one uses or forgets.
func (x examination) checkRetiredVariants() {
	w, r := x.writer, x.reader
	if x.graph.reader != New || len(w.Retired) == 0 {
		return
	}
	variants, retired := x.graph.variantsOf(r), setOf(r.Retired)
	for _, name := range w.Retired {
		p := problem{literal: "{" + quote(w.Tag) + ":" + quote(name.Text) + "}"}
		switch v := variants[name.Text]; {
		case v != nil:
			p.pos, p.fix = v.TagPos, "choose another tag"
			p.text = fmt.Sprintf("the retired variant %q has returned, and older data may have other fields", name.Text)
			if w.Open && w.Tag == r.Tag {
				p.effect = Misreads
				if hasRequired(v) {
					p.effect = Rejects
				}
			}
			x.report(retirement, p)
		case !retired[name.Text]:
			x.reportForgotten(name.Text)
		}
	}
}

func hasRequired(t *contract.Type) bool {
	return slices.ContainsFunc(t.Fields, func(f *contract.Field) bool { return f.Required })
}

func (x examination) reportForgotten(name string) {
	x.report(retirement, problem{
		text: fmt.Sprintf("x-retired has lost %q, so a later version could reuse the name", name), fix: "keep it in the list",
	})
}

// compareValues examines an enumeration.
func (x examination) compareValues() {
	known := setOf(x.reader.Values)
	for _, v := range x.writer.Values {
		p := problem{effect: Rejects, literal: quote(v.Text), text: x.retyped()}
		switch {
		case x.reader.Kind == contract.Enum && !known[v.Text]:
			p.pos, p.fix = x.newer(v.Pos, x.reader.Pos), "keep it, or "+newRoute
			p.text = fmt.Sprintf(x.say("the value %q has vanished", "the value %q is new"), v.Text)
			x.report(unreadable, p)
		case x.reader.Kind != contract.Enum && !takes(x.reader, v.Text):
			p.atField = x.becomesNamed()
			x.report(unreadable, p)
			return
		case x.reader.Kind == contract.Bytes:
			p.effect, p.atField = Misreads, x.becomesNamed()
			x.report(unreadable, p)
			return
		}
	}
}

// compareJSON examines a pair with free JSON, which reads every value. It takes bytes for their Base64.
func (x examination) compareJSON() {
	switch {
	case x.reader.Kind != contract.JSON:
		x.report(unreadable, problem{text: x.retyped(), effect: Rejects, literal: foreign(x.reader), atField: x.becomesNamed()})
	case x.writer.Kind == contract.Bytes:
		x.report(unreadable, problem{text: x.retyped(), effect: Misreads, sample: x.writer})
	}
}

// compareScalars examines the remaining pairs, of which only a few are compatible.
func (x examination) compareScalars() {
	w, r := x.writer, x.reader
	p := problem{text: x.retyped(), effect: Rejects, sample: w, atField: x.becomesNamed()}
	switch {
	case w.Kind == contract.Bytes && r.Kind == contract.String:
		p.effect = Misreads
	case w.Kind == r.Kind, isText(w) && r.Kind == contract.String:
		return
	case w.Kind == contract.Int32 && (r.Kind == contract.Int64 || r.Kind == contract.Number):
		return
	case w.Kind == contract.Int64 && r.Kind == contract.Number:
		p.effect = Changes // the sample has more digits than a float
	case isText(w) && r.Kind == contract.Enum:
		p.literal = quote(freshText(w, setOf(r.Values)))
	}
	x.report(unreadable, p)
}

// isText reports whether a type is a JSON string with unlimited values.
func isText(t *contract.Type) bool {
	return t.Kind == contract.String || t.Kind == contract.Time || t.Kind == contract.Bytes
}

// takes reports whether a string is a value of a type.
func takes(t *contract.Type, text string) bool {
	return isText(t) && t.Validate([]byte(quote(text))) == nil
}

// foreign returns JSON that is no value of a type.
func foreign(t *contract.Type) string {
	if t.Kind == contract.Bool {
		return `"?"`
	}
	return "true"
}

// fresh returns a name that is not taken.
func fresh(name string, taken map[string]bool) string {
	for taken[name] {
		name += "_"
	}
	return name
}

// freshText returns a value of a text type that is not taken.
func freshText(t *contract.Type, taken map[string]bool) string {
	for i := 0; ; i++ {
		text := "other" + strconv.Itoa(i)
		switch t.Kind {
		case contract.Time:
			text = sampleTime.AddDate(0, 0, i).Format(time.RFC3339)
		case contract.Bytes:
			text = base64.StdEncoding.EncodeToString([]byte(text))
		}
		if !taken[text] {
			return text
		}
	}
}
