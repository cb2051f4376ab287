package descriptor

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// resolveOptions resolves the options of hand-written methods. It needs the generated methods and the SDKs' defaults.
func (p *Protocol) resolveOptions() error {
	for _, declared := range p.Spec.Options {
		t := &OptionsType{OptionsType: declared}
		for _, own := range declared.Options {
			o, err := p.option(own)
			if err != nil {
				return err
			}
			t.Options = append(t.Options, o)
		}
		for _, wanted := range declared.Takes {
			taken, err := p.takenOptions(wanted)
			if err != nil {
				return err
			}
			t.Takes, t.Options = append(t.Takes, taken), append(t.Options, taken.Options...)
		}
		if err := p.checkOptionsType(t); err != nil {
			return err
		}
		p.Options = append(p.Options, t)
	}
	return nil
}

func (p *Protocol) option(declared *model.Option) (*Option, error) {
	o := &Option{Option: declared, Kind: OptionKind(declared.Type)}
	switch {
	case (o.Of != "") != (o.Kind == WordOption || o.Kind == ObjectOption):
		return nil, Errorf(o.Pos, "%s: a word and an object name their type with of, and no other option does", o.Name)
	case o.Kind == WordOption && !slices.Contains(o.Values, declared.Default):
		return nil, Errorf(o.Where("default"), "%s needs a default that is one of its values", o.Name)
	case declared.Default != "" && (o.Unset != "" || o.Nullable):
		return nil, Errorf(o.Where("default"), "%s has a default, so it is never unset", o.Name)
	case o.Kind.HasRange():
		return o, p.resolveRange(o)
	case declared.Min != "" || declared.Max != "" || o.Nullable:
		return nil, Errorf(o.Pos, "%s: only a number or a duration has min, max or nullable", o.Name)
	case o.Kind == WordOption:
		o.DefaultWord = declared.Default
	case o.Kind == BoolOption && (declared.Default == "true" || declared.Default == "false"):
		o.DefaultTrue = declared.Default == "true"
	case declared.Default != "":
		return nil, Errorf(o.Where("default"), "%s cannot have the default %s", o.Name, declared.Default)
	}
	return o, nil
}

// resolveRange resolves the limits and the default of a number or a duration.
func (p *Protocol) resolveRange(o *Option) error {
	var errs [3]error
	o.Min, errs[0] = p.amount(o, "min", o.Option.Min)
	o.Max, errs[1] = p.amount(o, "max", o.Option.Max)
	o.Default, errs[2] = p.amount(o, "default", o.Option.Default)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	var ordered []float64
	for _, a := range []*Amount{o.Min, o.Default, o.Max} {
		if a != nil {
			ordered = append(ordered, a.Value)
		}
	}
	if !slices.IsSorted(ordered) {
		return Errorf(o.Pos, "%s: min, default and max must be in ascending order", o.Name)
	}
	return nil
}

// amount resolves a literal, a default of the SDKs or a bound. It returns nil for no text and for zero.
func (p *Protocol) amount(o *Option, key, text string) (*Amount, error) {
	if text == "" {
		return nil, nil
	}
	var a Amount
	var unit string
	literal, err := strconv.ParseFloat(text, 64)
	switch i := slices.IndexFunc(p.Defaults, func(d *Default) bool { return d.Name == text }); {
	case err == nil && o.Kind == SecondsOption:
		a.Value, unit = literal, "s"
	case err == nil && o.Kind == DurationOption:
		a.Value, unit = literal, "ms"
	case err == nil:
		a.Value = literal
	case i >= 0:
		a.Value, unit = p.Defaults[i].Value, p.Defaults[i].Unit
	case p.Bound(text) != nil:
		a.Bound = p.Bound(text)
		a.Value, unit = float64(a.Bound.Default), a.Bound.Unit
	default:
		return nil, Errorf(o.Where(key), "%s is no number, no default of the SDKs and no bound", text)
	}
	if unit == "s" {
		a.Value *= 1000
	}
	switch whole := a.Value == float64(int64(a.Value)); {
	case o.Kind.IsDuration() != (unit == "s" || unit == "ms"):
		return nil, Errorf(o.Where(key), "%s has the unit %s, which does not fit %s", text, unit, o.Name)
	case a.Value < 0, !whole && o.Kind != RealOption, o.Kind == SecondsOption && int64(a.Value)%1000 != 0:
		return nil, Errorf(o.Where(key), "%s cannot hold %s", o.Name, text)
	case a.Value == 0 && key != "max":
		return nil, nil
	}
	return &a, nil
}

// takenOptions finds the options that a type shares with an earlier type or with a generated method.
func (p *Protocol) takenOptions(wanted *model.TakenOptions) (*TakenOptions, error) {
	taken := &TakenOptions{Name: wanted.Name}
	var available []*Option
	for _, t := range p.Options {
		if t.Name == wanted.Name {
			taken.Type, available = t, t.Options
		}
	}
	for _, m := range p.Methods() {
		if m.OptionsName == wanted.Name {
			taken.Method, available = m, optionsOf(m)
		}
	}
	for i, name := range wanted.Options {
		found := slices.IndexFunc(available, func(o *Option) bool { return o.Name == name })
		if found < 0 {
			return nil, Errorf(wanted.Where(strconv.Itoa(i)),
				"%s is no earlier type or generated options type with an option %s that can be shared", wanted.Name, name)
		}
		taken.Options = append(taken.Options, available[found])
	}
	return taken, nil
}

// optionsOf returns those options of a generated method that a hand-written method can share.
func optionsOf(m *Method) (options []*Option) {
	for _, v := range m.Options {
		o := &Option{Option: &model.Option{Named: v.Named, Nullable: v.Nullable}, Value: v}
		o.Name = v.Name
		switch {
		case v.Shape == Word:
			o.Kind, o.Of = WordOption, v.Type.Name
			for _, word := range v.Type.Enum.Values {
				o.Values = append(o.Values, word.Name)
			}
		case v.Shape == Instant:
			o.Kind = TimeOption
		case v.Shape == String:
			o.Kind = StringOption
		case v.Shape == Sequence && v.Elem.Shape == String:
			o.Kind = StringsOption
		case v.Shape == Integer && v.Field.Type == "u32":
			o.Kind = CountOption
		default:
			continue
		}
		options = append(options, o)
	}
	return options
}

// checkOptionsType reports a name that is taken or unfit, and a text that names an option which the type lacks.
func (p *Protocol) checkOptionsType(t *OptionsType) error {
	isTaken := slices.ContainsFunc(p.PublicNames(), func(n PublicName) bool { return n.Name == t.Name })
	if isTaken || !strings.HasSuffix(t.Name, "_options") {
		return Errorf(t.Pos, "%s needs a name of its own that ends in _options", t.Name)
	}
	errs := []error{t.checkReferences(t.Named, t.Notes)}
	for i, o := range t.Options {
		switch {
		case slices.ContainsFunc(t.Options[:i], func(other *Option) bool { return other.DriverName() == o.DriverName() || other.Name == o.Name }):
			errs = append(errs, Errorf(t.Pos, "%s has two options that are called %s", t.Name, o.DriverName()))
		case unitSuffix.MatchString(o.Name):
			errs = append(errs, Errorf(o.Pos, "%s: an option has no unit in its name, because languages have their own", o.Name))
		case o.Value == nil:
			errs = append(errs, t.checkReferences(o.Named, o.Notes))
		}
	}
	return errors.Join(errs...)
}

func (t *OptionsType) checkReferences(part model.Named, notes []model.KeyValue) error {
	text := part.Doc
	for _, n := range notes {
		text += n.Value
	}
	for _, reference := range optionReference.FindAllString(text, -1) {
		if t.Option(strings.Trim(reference, "{}")) == nil {
			return Errorf(part.Where("doc"), "the text of %s names %s, which is no option of %s", part.Name, reference, t.Name)
		}
	}
	return nil
}
