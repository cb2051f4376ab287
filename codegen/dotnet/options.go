package dotnet

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// optionTypes are the C# types of the kinds of options. A word and an object name their own.
var optionTypes = map[descriptor.OptionKind]string{
	descriptor.BoolOption:     "bool",
	descriptor.CountOption:    "int",
	descriptor.SizeOption:     "int",
	descriptor.NumberOption:   "ulong",
	descriptor.IDOption:       "ulong",
	descriptor.RealOption:     "double",
	descriptor.DurationOption: "TimeSpan",
	descriptor.SecondsOption:  "TimeSpan",
	descriptor.TimeOption:     "DateTimeOffset",
	descriptor.StringOption:   "string",
	descriptor.StringsOption:  "IReadOnlyList<string>",
	descriptor.KeyOption:      "KvKey",
}

// releasedOptions are the options whose released form does not follow from their kind.
var releasedOptions = map[string]struct {
	nullable bool   // null is accepted too, although the empty value already means "unset"
	check    string // the function that checks it
}{
	"read_options.cursor":  {nullable: true},
	"read_options.data_id": {nullable: true},
	"hold_options.wait":    {check: "Check.Wait"}, // it has no maximum, not even Check.MaxTime
}

// declaredOptions writes the options of the hand-written methods.
func (f *file) declaredOptions() error {
	for _, t := range f.Options {
		f.P("")
		f.summary("", t.Documentation(Package.Language, optionName))
		f.P("public sealed record %s", source.Pascal(t.Name))
		f.P("{")
		for i, o := range t.In(Package.Language) {
			f.blank(i)
			f.optionProperty(t, o)
		}
		f.optionChecks(t)
		f.optionConversions(t)
		f.P("}")
	}
	return nil
}

// optionName returns the property of an option. It must not hide a name that the record's methods use.
func optionName(o *descriptor.Option) string {
	return member(o.Name, "Check", "Checked", "Conversions", "Units", "Wire")
}

func isNullable(t *descriptor.OptionsType, o *descriptor.Option) bool {
	return o.IsOptional() || releasedOptions[t.Name+"."+o.Name].nullable
}

func (f *file) optionProperty(t *descriptor.OptionsType, o *descriptor.Option) {
	typ, initial := cmp.Or(optionTypes[o.Kind], source.Pascal(o.Of)), ""
	switch {
	case o.Value != nil:
		typ, initial = fieldType(o.Value), empty(o.Value)
	case isNullable(t, o):
		typ += "?"
	case o.Default != nil:
		initial = amount(o, o.Default)
	case o.DefaultTrue:
		initial = "true"
	case o.DefaultWord != "":
		initial = typ + "." + source.Pascal(o.DefaultWord)
	case o.Kind == descriptor.StringOption:
		initial = `""`
	case o.Kind == descriptor.StringsOption:
		initial = "[]"
	}
	if initial != "" {
		initial = " = " + initial + ";"
	}
	f.summary("    ", t.Describe(o, Package.Language, optionName))
	f.P("    public %s %s { get; init; }%s", typ, optionName(o), initial)
}

// amount returns the expression for a limit or a default of an option.
func amount(o *descriptor.Option, a *descriptor.Amount) string {
	if o.Kind.IsDuration() {
		return duration(a.Value, "ms")
	}
	return number(a.Value)
}

// optionChecks writes the method Checked, unless every value of every option is valid.
func (f *file) optionChecks(t *descriptor.OptionsType) {
	var statements []string
	for _, o := range t.In(Package.Language) {
		function, limits := optionCheck(o)
		function = cmp.Or(releasedOptions[t.Name+"."+o.Name].check, function)
		switch name := optionName(o); {
		case function == "":
		case isNullable(t, o):
			statements = append(statements,
				fmt.Sprintf("if (%s.HasValue) %s(nameof(%[1]s), %[1]s.Value%[3]s);", name, function, limits))
		default:
			statements = append(statements, fmt.Sprintf("%s(nameof(%s), %[2]s%s);", function, name, limits))
		}
	}
	if len(statements) == 0 {
		return
	}
	f.P("")
	f.summary("    ", "Returns these options, or throws config.invalid for the first one that is out of its range.")
	f.P("    internal %s Checked()", source.Pascal(t.Name))
	f.P("    {")
	for _, statement := range statements {
		f.P("        %s", statement)
	}
	f.P("        return this;")
	f.P("    }")
}

// optionCheck returns the function that checks an option, if it needs one, and the arguments after its name and value.
func optionCheck(o *descriptor.Option) (function, limits string) {
	limit := func(a *descriptor.Amount, otherwise string) string {
		switch {
		case a == nil:
			return ", " + otherwise
		case o.Kind == descriptor.SecondsOption:
			return ", " + number(a.Value/1000)
		}
		return ", " + amount(o, a)
	}
	typ, unlimited := optionTypes[o.Kind], o.Min == nil && o.Max == nil
	switch {
	case o.Value != nil: // the generated method checks it
		return "", ""
	case o.Kind == descriptor.WordOption:
		return "Conversions.Defined", ""
	case !o.Kind.HasRange(), typ == "ulong" && unlimited:
		return "", ""
	case !o.Kind.IsDuration():
		return "Check.Number<" + typ + ">", limit(o.Min, "0") + limit(o.Max, typ+".MaxValue")
	case o.Kind == descriptor.SecondsOption && unlimited:
		return "Units.Of<ulong>", ", Units.SecondMs"
	case o.Kind == descriptor.SecondsOption:
		return "Check.Seconds", limit(o.Min, "0") + limit(o.Max, "int.MaxValue")
	case unlimited:
		return "Check.TimeLimit", ""
	case o.Min != nil:
		return "Check.Time", limit(o.Min, "") + limit(o.Max, "null")
	case o.Max.Bound != nil:
		return "Check.TimeUpTo", limit(o.Max, "") + ", " + quoted(o.Max.Bound.Name)
	}
	return "Check.TimeUpTo", limit(o.Max, "")
}

// optionConversions writes how a type that takes options of a generated method splits into the types that it takes from.
// Its method calls theirs. The methods of other types read the options that they share directly.
func (f *file) optionConversions(t *descriptor.OptionsType) {
	if !slices.ContainsFunc(t.Takes, func(taken *descriptor.TakenOptions) bool { return taken.Method != nil }) {
		return
	}
	for _, taken := range t.Takes {
		name := source.Pascal(taken.Name)
		f.P("")
		f.summary("    ", "Returns the options that this type shares with "+name+". The others have their defaults.")
		f.P("    internal %s To%[1]s() => new()", name)
		f.P("    {")
		for _, o := range taken.Options {
			if o.Value != nil {
				f.P("        %s = %s,", f.property(o.Value), optionName(o))
			} else if o.IsIn(Package.Language) {
				f.P("        %s = %[1]s,", optionName(o))
			}
		}
		f.P("    };")
	}
}
