package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

// declaredOptions are the options that the spec declares for hand-written methods. The spec says which SDKs have each
// one, so they need no exceptions, and the reference takes their types, ranges and defaults from it.
type declaredOptions []*descriptor.OptionsType

// readDeclaredOptions reads the spec of the tree in the working directory.
func readDeclaredOptions() (declaredOptions, error) {
	spec, problems, err := load.Load("spec/fitz.yaml")
	if err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		return nil, errors.New("the spec has errors; run ./task check:spec")
	}
	p, err := descriptor.New(spec)
	if err != nil {
		return nil, err
	}
	return p.Options, nil
}

// exceptions returns the differences between the SDKs that follow from the spec.
func (d declaredOptions) exceptions() []exception {
	some := exception{Why: "The spec gives the option to some SDKs only.", Only: map[string][]string{}}
	negated := map[string]string{}
	for _, t := range d {
		for _, o := range t.Options {
			name := fold("", line{name: t.Name + "." + o.Name})
			if who := strings.Join(o.SDKs, " "); who != "" {
				some.Only[who] = append(some.Only[who], name)
			}
			if o.DefaultTrue {
				negated[fold("", line{name: t.Name + ".no_" + o.Name})] = name
			}
		}
	}
	return []exception{some, {
		Why:     "The zero value of an option is its default in Go, so an option that is on by default is negated there.",
		Spelled: map[string]map[string]string{languages.Go: negated},
	}}
}

// isNegatedInGo reports whether a row belongs to an option that is on by default.
func (d declaredOptions) isNegatedInGo(k key) bool {
	_, name := splitName(k.name)
	return slices.ContainsFunc(d, func(t *descriptor.OptionsType) bool {
		o := t.Option(name)
		return o != nil && o.DefaultTrue && fold("", line{name: t.Name + "." + name}) == k.name
	})
}

// find returns the declaration of a row's option in one Go type. It returns nil for a hand-written option, and for one
// that belongs to a generated method.
func (d declaredOptions) find(k key, goType string) *descriptor.Option {
	i := slices.IndexFunc(d, func(t *descriptor.OptionsType) bool { return t.Name == snake(goType) })
	if i < 0 {
		return nil
	}
	_, name := splitName(k.name)
	if o := d[i].Option(name); o != nil && o.Value == nil {
		return o
	}
	return nil
}

// kindNames name the kinds of options for the readers of every language.
var kindNames = map[descriptor.OptionKind]string{
	descriptor.BoolOption: boolean, descriptor.CountOption: "integer", descriptor.SizeOption: "integer",
	descriptor.NumberOption: "integer", descriptor.IDOption: "integer", descriptor.RealOption: "number",
	descriptor.DurationOption: duration, descriptor.SecondsOption: "duration in whole seconds",
	descriptor.TimeOption: "time", descriptor.StringOption: "string", descriptor.StringsOption: "list of strings",
	descriptor.KeyOption: "string or bytes",
}

// describeDeclared returns the type of a declared option with its range, and its default. own is its line in Go.
func (m *matrix) describeDeclared(o *descriptor.Option, own line) []string {
	kind, fallback := kindNames[o.Kind], o.DefaultText()
	switch {
	case kind == "":
		kind = m.typeOf(own)
	case o.Min != nil && o.Max != nil:
		kind += ", " + o.AmountText(o.Min) + " to " + o.AmountText(o.Max)
	case o.Min != nil:
		kind += ", at least " + o.AmountText(o.Min)
	case o.Max != nil:
		kind += ", at most " + o.AmountText(o.Max)
	}
	if _, name := splitName(own.name); o.DefaultTrue && name != "" {
		fallback += "; " + code(name) + " is the opposite"
	}
	return []string{kind, fallback}
}
