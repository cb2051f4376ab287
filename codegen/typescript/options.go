package typescript

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// optionsModule has the options of all hand-written methods. It has no side effects, so a bundle keeps only what it uses.
const optionsModule = "./options.js"

// stepOptions is the one generic type. It has the hand-written option type, and the driver reads it from a flow's script.
const stepOptions = "step_options"

// departure is a way in which a released type or option differs from what its kind implies.
type departure int

const (
	noUndefined   departure = 1 << iota // the type's options cannot be given as undefined
	orNull                              // the option's type includes null
	wholeMs                             // the duration has no fraction
	aboveZero                           // zero is rejected
	checkedByHand                       // the value is passed on, for a check with a better message
)

// departures lists the exceptions, by the name of a type or by type.option.
var departures = map[string]departure{
	"list_options":                     noUndefined,
	"observe_options":                  noUndefined,
	"subscribe_options":                noUndefined,
	"consume_options.timeout":          wholeMs,
	"stream_consume_options.timeout":   wholeMs,
	"observe_options.reconcile_jitter": aboveZero,
	"step_options.attempts":            aboveZero,
	"step_options.timeout":             aboveZero,
	"read_options.cursor":              orNull,
	"read_options.from":                checkedByHand,
	"read_options.data_id":             checkedByHand,
}

// handWrittenTypes are the modules of the types that options name with of. The type of any other word is generated.
var handWrittenTypes = map[string]string{
	"attachment": "../transfer/attachment.js",
	"cursor":     "../lease/list.js",
	"level":      "../durable/levels.js",
}

// option is an option of a hand-written method, as one type has it.
type option struct {
	*descriptor.Option
	departs departure
}

func (o option) is(d departure) bool { return o.departs&d != 0 }

// optionsOf returns a type's options with their departures.
func optionsOf(t *descriptor.OptionsType) (options []option) {
	for _, declared := range t.In(Package.Language) {
		o := option{declared, departures[t.Name] | departures[t.Name+"."+declared.Name]}
		if o.is(aboveZero) && o.Default == nil { // zero cannot stand for "unset"
			nullable, inner := *declared, *declared.Option
			inner.Nullable, nullable.Option, o.Option = true, &inner, &nullable
		}
		options = append(options, o)
	}
	return options
}

// optionName is the name of an option's property. Durations are milliseconds, and their names say so.
func optionName(o *descriptor.Option) string {
	if o.Value != nil {
		return publicName(o.Value)
	}
	name := source.Camel(o.Name)
	if o.Kind.IsDuration() {
		name += "Ms"
	}
	return escapeIf(slices.Contains(inherited, name) || name == "signal", name)
}

// optionsType imports the public type, and returns it without its hand-written options.
func (f *file) optionsType(t *descriptor.OptionsType) string {
	if t.Name == stepOptions {
		return "Omit<" + f.useType(optionsModule, "FlowStepOptions") + "<unknown>, 'type'>"
	}
	return f.useType(optionsModule, source.Pascal(t.Name))
}

// handOptions writes the options of the hand-written methods: their types, names, defaults and checks.
func (f *file) handOptions() error {
	for _, t := range f.Options {
		for _, declared := range t.OptionsType.Options {
			if err := f.ownType(t.Option(declared.Name)); err != nil {
				return err
			}
		}
		f.optionsInterface(t)
		f.optionNames(t)
		switch {
		case slices.ContainsFunc(t.Takes, func(taken *descriptor.TakenOptions) bool { return taken.Method != nil }):
			f.conversions(t)
		case slices.ContainsFunc(t.Options, func(o *descriptor.Option) bool { return o.Kind.HasRange() || hasDefault(o) }):
			f.settings(t)
		}
	}
	return nil
}

// ownType writes the type of a word, unless that is hand-written. The type of an object must be.
func (f *file) ownType(o *descriptor.Option) error {
	switch {
	case o.Of == "" || handWrittenTypes[o.Of] != "":
	case o.Kind == descriptor.WordOption:
		f.textType(source.Pascal(o.Of), "The values of the option `"+optionName(o)+"`.", o.Values)
	default:
		return descriptor.Errorf(o.Pos, "the TypeScript SDK has no type %s", o.Of)
	}
	return nil
}

func (f *file) optionsInterface(t *descriptor.OptionsType) {
	name, base := source.Pascal(t.Name), ""
	if t.Cancellable {
		base = " extends " + f.useType("../core/options.js", "CallOptions")
	}
	var inBase []*descriptor.Option // a type extends another one of which it takes every option
	for _, taken := range t.Takes {
		if m := taken.Method; m != nil && len(m.Options) == len(taken.Options) && t.Cancellable {
			base, inBase = " extends "+f.takenType(taken), taken.Options
		} else if other := taken.Type; other != nil && len(other.Options) == len(taken.Options) && other.Cancellable == t.Cancellable {
			base, inBase = " extends "+f.takenType(taken), taken.Options
		}
	}
	if t.Name == stepOptions {
		name, base = "FlowStepOptions<T>", " extends "+f.useType("../queue/flow.js", "FlowValueOptions")+"<T>"
	}
	spell := func(o *descriptor.Option) string { return "`" + optionName(o) + "`" }
	f.P("")
	f.doc("", t.Documentation(Package.Language, spell))
	f.P("export interface %s%s {", name, base)
	for _, o := range optionsOf(t) {
		if slices.Contains(inBase, o.Option) {
			continue
		}
		doc, typ := t.Describe(o.Option, Package.Language, spell), f.optionType(o)
		switch {
		case o.Kind == descriptor.IDOption:
			doc += " It is a bigint or its decimal string."
		case o.is(wholeMs):
			doc += " It must be whole milliseconds."
		case o.is(aboveZero) && o.Default == nil:
			doc += " It must be above 0."
		}
		if !o.is(noUndefined) {
			typ += " | undefined"
		}
		f.doc("  ", doc)
		f.P("  readonly %s?: %s;", optionName(o.Option), typ)
	}
	f.P("}")
}

func (f *file) takenType(taken *descriptor.TakenOptions) string {
	if taken.Method != nil {
		return f.useType(methodsModule(taken.Method.Domain), source.Pascal(taken.Name))
	}
	return f.optionsType(taken.Type)
}

// optionTypes are the types of the kinds that are no number.
var optionTypes = map[descriptor.OptionKind]string{
	descriptor.BoolOption:    "boolean",
	descriptor.NumberOption:  "bigint",
	descriptor.IDOption:      "bigint | string",
	descriptor.TimeOption:    "Date",
	descriptor.StringOption:  "string",
	descriptor.StringsOption: "readonly string[]",
	descriptor.KeyOption:     string(asInput),
}

// optionType returns the type of an option that is given.
func (f *file) optionType(o option) string {
	switch {
	case o.Value != nil:
		return f.publicType(o.Value, asInput)
	case o.Of != "":
		return f.useType(cmp.Or(handWrittenTypes[o.Of], optionsModule), source.Pascal(o.Of))
	case o.is(orNull):
		return optionTypes[o.Kind] + " | null"
	}
	return cmp.Or(optionTypes[o.Kind], "number")
}

// optionNames writes the list by which a method rejects unknown options.
func (f *file) optionNames(t *descriptor.OptionsType) {
	var names []string
	if t.Name == stepOptions {
		names = append(names, quoted("type"))
	}
	for _, o := range optionsOf(t) {
		names = append(names, quoted(optionName(o.Option)))
	}
	if t.Cancellable {
		names = append(names, quoted("signal"))
	}
	f.P("")
	f.P("/** @internal */")
	f.P("export const %s = [%s] as const;", optionNamesOf(t.Name), strings.Join(names, ", "))
}

func optionNamesOf(typeName string) string { return source.Camel(stem(typeName)) + "OptionNames" }

// stem is the name of an options type without its suffix.
func stem(typeName string) string { return strings.TrimSuffix(typeName, "_options") }

// conversions writes a function for each type that t takes options from. The methods of those types check them.
func (f *file) conversions(t *descriptor.OptionsType) {
	for _, taken := range t.Takes {
		f.P("")
		f.P("/** Copies the shared options, so that the program cannot change them any more. @internal */")
		f.P("export function %sTo%s(options: %s): %s {", source.Camel(stem(t.Name)), source.Pascal(taken.Name),
			f.optionsType(t), f.takenType(taken))
		f.P("  return {")
		for _, o := range taken.Options {
			x := "options." + optionName(o)
			switch {
			case !o.IsIn(Package.Language):
				continue
			case o.Kind == descriptor.TimeOption:
				x = fmt.Sprintf("%s && new Date(%[1]s)", x)
			case o.Kind == descriptor.StringsOption:
				x += "?.slice()"
			}
			f.P("    %s: %s,", optionName(o), x)
		}
		f.P("  };")
		f.P("}")
	}
}
