package python

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// generatedOptions are the declared types that get a module. The others belong to methods with a few plain keyword
// arguments, most of them on hot paths, whose signatures are hand-written.
var generatedOptions = strings.Fields(`consume_options stream_consume_options read_options step_options receive_options
	outbox_options serve_options subscribe_options observe_options`)

// Where the released SDK departs from the rules of this file, by type and option.
var (
	// emptyByDefault are the strings whose default in a signature is "" instead of None.
	emptyByDefault = []string{"read_options.cursor"}
	// strictBools are the options that must be a bool. For the others, any value counts as true or false.
	strictBools = []string{"step_options.added"}
)

// wordModules says where the hand-written Literal of each word is declared.
var wordModules = map[string]string{"level": ".._durable.levels", "outbox_full": ".._queue.outbox_words", "outbox_in_doubt": ".._queue.outbox_words"}

// options returns a type's options in Python. Where other languages let a count's zero stand for unset, Python has None
// for that and rejects zero.
func options(t *descriptor.OptionsType) []*descriptor.Option {
	all := t.In(Package.Language)
	for i, o := range all {
		if o.Kind == descriptor.CountOption && o.Unset != "" && o.Min == nil && !o.Nullable {
			all[i] = new(*o)
			all[i].Min = &descriptor.Amount{Value: 1}
		}
	}
	return all
}

func optionName(o *descriptor.Option) string { return local(o.Name) }

// givenType imports the TypedDict that holds the options as a program has given them.
func (f *file) givenType(t *descriptor.OptionsType) string {
	return f.use("."+t.Name, source.Pascal(t.Name))
}

func (f *file) durationType() string {
	return f.use(".._base.clock", "Seconds") + " | " + f.use("datetime", "timedelta")
}

// optionsModule writes a type's TypedDict. A type that only takes options gets conversions to the types that check them,
// and any other a class that checks them.
func (f *file) optionsModule(t *descriptor.OptionsType) error {
	name := source.Pascal(t.Name)
	f.section()
	f.P("class %s(%s, total=False):", name, f.use("typing", "TypedDict"))
	f.docstring("    ", t.Documentation(Package.Language, optionName), "None selects an option's default.")
	f.P("")
	for _, o := range options(t) {
		f.P("    %s: %s | None", optionName(o), f.optionType(o))
		f.docstring("    ", t.Describe(o, Package.Language, optionName))
	}
	for _, taken := range t.Takes {
		f.conversion(t, taken)
	}
	own := slices.DeleteFunc(options(t), func(o *descriptor.Option) bool { return !slices.Contains(t.OptionsType.Options, o.Option) })
	if len(own) == 0 {
		return nil
	}
	f.section()
	f.P("class Checked%s:", name)
	f.docstring("    ", "The options with their defaults, and with times in seconds. An invalid one raises `config.invalid`.")
	f.P("")
	var slots strings.Builder
	for _, o := range own {
		slots.WriteString(quoted(optionName(o)) + ", ")
	}
	f.P("    __slots__ = (%s)", strings.TrimSpace(slots.String()))
	f.P("")
	f.P("    def __init__(self, given: %s) -> None:", name)
	for _, o := range own {
		f.P("        value = given.get(%s)", quoted(optionName(o)))
		f.P("        self.%s: %s", optionName(o), f.checkedOption(t, o))
	}
	return nil
}

// conversion writes the function that returns the options which a type shares with another.
func (f *file) conversion(t *descriptor.OptionsType, taken *descriptor.TakenOptions) {
	var result string
	if taken.Type != nil {
		result = f.givenType(taken.Type)
	} else {
		result = "dict[str, " + f.use("typing", "Any") + "]"
	}
	f.section()
	f.P("def to_%s(given: %s) -> %s:", taken.Name, source.Pascal(t.Name), result)
	f.P("    return {")
	for _, o := range taken.Options {
		name := quoted(optionName(o))
		switch {
		case !o.IsIn(Package.Language):
		case o.Kind == descriptor.StringsOption: // an iterator could be read only once
			f.P("        %s: () if (items := given.get(%[1]s)) is None else tuple(%s(%[1]s, items)),", name, f.use(".._core.method", "encode_items"))
		default:
			f.P("        %s: given.get(%[1]s),", name)
		}
	}
	f.P("    }")
}

// optionType returns the annotation of an option, without None.
func (f *file) optionType(o *descriptor.Option) string {
	switch {
	case o.Value != nil:
		return strings.TrimSuffix(f.annotation(o.Value, asParameter), " | None")
	case o.Kind.IsWhole():
		return "int"
	case o.Kind.IsDuration():
		return f.durationType()
	case o.Kind == descriptor.TimeOption:
		return f.use("datetime", "datetime")
	case o.Kind == descriptor.StringsOption:
		return f.use("collections.abc", "Sequence") + "[str]"
	case o.Kind == descriptor.KeyOption:
		return f.use(".._core.window", "Data")
	case wordModules[o.Of] != "":
		return f.use(wordModules[o.Of], source.Pascal(o.Of))
	case o.Of != "":
		f.err = descriptor.Errorf(o.Pos, "%s: the Python backend does not know the module of the type %s", o.Name, o.Of)
	}
	return map[descriptor.OptionKind]string{descriptor.BoolOption: "bool", descriptor.RealOption: "float", descriptor.StringOption: "str"}[o.Kind]
}

// optionDefault returns the default that a signature shows for an option, or nothing if that is None.
func (f *file) optionDefault(t *descriptor.OptionsType, o *descriptor.Option) string {
	switch {
	case o.Value != nil:
		return f.unset(o.Value)
	case slices.ContainsFunc(f.Defaults, func(d *descriptor.Default) bool { return d.Name == o.Option.Default }):
		return f.use(".defaults", constant(o.Option.Default))
	case o.Default != nil:
		return f.amount(o, o.Default, "")
	case o.Kind == descriptor.BoolOption:
		return source.Pascal(strconv.FormatBool(o.DefaultTrue))
	case o.Kind == descriptor.WordOption:
		return quoted(o.DefaultWord)
	case slices.Contains(emptyByDefault, t.Name+"."+o.Name):
		return `""`
	case o.Kind.HasRange() && !o.IsOptional() && (o.Unset == "" || o.Kind == descriptor.SecondsOption):
		return "0"
	}
	return ""
}

// amount returns a limit or a default, with a duration in seconds.
func (f *file) amount(o *descriptor.Option, a *descriptor.Amount, absent string) string {
	switch {
	case a == nil:
		return absent
	case a.Bound != nil && a.Bound.Unit != "ms":
		return f.bound(a.Bound)
	case o.Kind.IsDuration():
		return strconv.FormatFloat(a.Value/1000, 'f', -1, 64)
	}
	return strconv.FormatFloat(a.Value, 'f', -1, 64)
}

// checkedOption returns the "type = expression" of an option whose given value is in the variable value.
func (f *file) checkedOption(t *descriptor.OptionsType, o *descriptor.Option) string {
	unset := f.optionDefault(t, o)
	if unset == "" && o.Kind.HasRange() && !o.IsOptional() {
		unset = "0"
	}
	call := func(function string, more ...string) string {
		return fmt.Sprintf("%s(%s)", f.use(".._core.options", function), strings.Join(append([]string{quoted(optionName(o)), "value"}, more...), ", "))
	}
	annotation := f.checkedType(o)
	checked := "value" // of a string, a key or a time, which is checked when it is encoded
	switch least, most := f.amount(o, o.Min, "0"), f.amount(o, o.Max, "None"); {
	case o.Kind.IsWhole():
		checked = call("check_number", least, most)
	case o.Kind == descriptor.SecondsOption:
		checked = call("check_seconds", least, most)
		if o.Default != nil {
			unset = "int(" + unset + ")"
		}
	case o.Kind == descriptor.DurationOption && o.Max == nil:
		checked = call("check_span", "least="+least)
	case o.Kind == descriptor.DurationOption:
		checked = call("check_span", most, "least="+least)
	case o.Kind == descriptor.RealOption:
		checked = call("check_real", least, most)
	case o.Kind == descriptor.WordOption:
		checked = call("check_word", `["`+strings.Join(o.Values, `", "`)+`"]`)
	case slices.Contains(strictBools, t.Name+"."+o.Name):
		checked = call("check_bool")
	case o.Kind == descriptor.BoolOption:
		checked = "bool(value)"
	case o.Kind == descriptor.StringsOption:
		return fmt.Sprintf("%s = %s(%s, value or ())", annotation, f.use(".._core.method", "encode_items"), quoted(optionName(o)))
	}
	switch {
	case unset != "":
		return annotation + " = " + unset + " if value is None else " + checked
	case checked != "value":
		checked = "None if value is None else " + checked
	}
	return annotation + " | None = " + checked
}

// checkedType returns the type of an option after its check, without None.
func (f *file) checkedType(o *descriptor.Option) string {
	switch o.Kind {
	case descriptor.SecondsOption:
		return "int"
	case descriptor.DurationOption:
		return f.use(".._base.clock", "Seconds")
	case descriptor.StringsOption:
		return f.use("collections.abc", "Iterable") + "[str]"
	}
	return f.optionType(o)
}
