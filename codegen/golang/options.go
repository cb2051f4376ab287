package golang

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// language is the name of the Go SDK in the specification.
const language = "go"

// releasedOptions are the options whose released form departs from the rule for their kind.
var releasedOptions = map[string]struct {
	typ     string // the field's type
	clamped bool   // a value above the maximum is lowered to it instead of being rejected
}{
	"list_options.cursor":      {typ: "Cursor"}, // its zero value is the beginning, so it needs no pointer
	"outbox_options.max_bytes": {typ: "int64"},
	"subscribe_options.buffer": {clamped: true},
}

// optionConversions lists, for a type whose method passes its options on, the types that it is converted to. The
// methods of those types check the options.
var optionConversions = map[string][]string{
	"stream_consume_options": {"consume_options", "stream_create_consumer_options", "stream_watch_consumer_options"},
}

// optionFiles generates the options of the hand-written methods, and the driver's decoding of them.
func optionFiles(p *descriptor.Protocol) ([]output.File, error) {
	types, driver := newLines(p, sdkPath), newLines(p, driverPath+"/methods")
	for _, t := range p.Options {
		types.optionsType(t)
		types.complete(t)
		for _, target := range optionConversions[t.Name] {
			types.conversion(t, target)
		}
	}
	if err := driver.takeOptions(); err != nil {
		return nil, err
	}
	first, err := types.render("options.go")
	if err != nil {
		return nil, err
	}
	second, err := driver.render("options.go")
	return []output.File{first, second}, err
}

// optionName returns the name of an option's field. A bool that is true by default is negated, so that the zero value
// selects the default.
func (g *lines) optionName(o *descriptor.Option) string {
	if o.DefaultTrue {
		return g.exported("no", o.Name)
	}
	return g.exported(o.Name)
}

// optionType returns the type of an option's field.
func (g *lines) optionType(t *descriptor.OptionsType, o *descriptor.Option) string {
	if o.Value != nil {
		return g.fieldType(o.Value)
	}
	typ := "string"
	switch o.Kind {
	case descriptor.BoolOption:
		typ = "bool"
	case descriptor.CountOption, descriptor.SizeOption:
		typ = "int"
	case descriptor.NumberOption, descriptor.IDOption:
		typ = "uint64"
	case descriptor.RealOption:
		typ = "float64"
	case descriptor.DurationOption, descriptor.SecondsOption:
		typ = g.use("time", "Duration")
	case descriptor.TimeOption:
		typ = g.use("time", "Time")
	case descriptor.StringsOption:
		typ = "[]string"
	case descriptor.WordOption, descriptor.ObjectOption:
		typ = g.use(sdkPath, g.exported(o.Of))
	}
	if o.Nullable || o.Kind == descriptor.ObjectOption {
		typ = "*" + typ
	}
	return cmp.Or(releasedOptions[t.Name+"."+o.Name].typ, typ)
}

func (g *lines) optionsType(t *descriptor.OptionsType) {
	name, doc, verb := g.exported(t.Name), t.Documentation(language, g.optionName), " say "
	if strings.HasPrefix(doc, "The ") {
		verb = " are "
	}
	g.P("")
	g.comment(name+verb+descriptor.Lower(doc)+".", "Nil selects all defaults, and a field's zero value selects its default.")
	g.P("type %s struct {", name)
	for _, o := range t.In(language) {
		g.comment(g.optionDoc(t, o))
		g.P("%s %s", g.optionName(o), g.optionType(t, o))
	}
	g.P("}")
}

func (g *lines) optionDoc(t *descriptor.OptionsType, o *descriptor.Option) string {
	if o.Nullable && o.Value == nil {
		return t.Describe(o, language, g.optionName) + " A nil pointer selects the default."
	}
	if !o.DefaultTrue {
		return t.Describe(o, language, g.optionName)
	}
	negated := *o
	negated.DefaultTrue = false
	return fmt.Sprintf("Turns off the setting %q, which %s.", o.Name, descriptor.Lower(t.Describe(&negated, language, g.optionName)))
}

// complete writes the method that fills in a type's defaults and checks its options, unless it has neither.
func (g *lines) complete(t *descriptor.OptionsType) {
	var statements, checks []string
	for _, o := range t.In(language) {
		if o.Value != nil || optionConversions[t.Name] != nil && !slices.Contains(t.OptionsType.Options, o.Option) {
			continue // the method that it is passed to completes it
		}
		field := "all." + g.optionName(o)
		if value := g.optionDefault(o); value != "" {
			statements = append(statements, fmt.Sprintf("%s = %s(%[1]s, %[3]s)", field, g.use("cmp", "Or"), value))
		}
		if releasedOptions[t.Name+"."+o.Name].clamped {
			statements = append(statements, fmt.Sprintf("%s = min(%[1]s, %s)", field, g.amount(o, o.Max)))
		}
		checks = append(checks, g.optionChecks(o, field)...)
	}
	if len(statements)+len(checks) == 0 {
		return
	}
	g.P("\n// complete returns the options with their defaults filled in, and the error of the first invalid one.")
	g.P("func (o *%s) complete() (all %[1]s, _ error) {", g.exported(t.Name))
	g.P("if o != nil {\nall = *o\n}")
	for _, statement := range statements {
		g.P("%s", statement)
	}
	switch len(checks) {
	case 0:
		g.P("return all, nil\n}")
	case 1:
		g.P("return all, %s\n}", checks[0])
	default:
		g.P("return all, %s(\n%s,\n)\n}", g.use("cmp", "Or"), strings.Join(checks, ",\n"))
	}
}

// optionDefault returns the constant that replaces an option's zero value, or "".
func (g *lines) optionDefault(o *descriptor.Option) string {
	switch name := o.Option.Default; {
	case o.DefaultWord != "":
		return g.exported(o.Of, o.DefaultWord)
	case o.Default == nil:
		return ""
	case slices.ContainsFunc(g.Defaults, func(d *descriptor.Default) bool { return d.Name == name }):
		return g.use(sdkNamesPath, defaultPrefix+g.exported(name))
	}
	return g.amount(o, o.Default)
}

// optionChecks returns the calls that check the value x of an option.
func (g *lines) optionChecks(o *descriptor.Option, x string) (calls []string) {
	name, least := strconv.Quote(g.optionName(o)), g.amount(o, o.Min)
	if o.Kind == descriptor.WordOption {
		call := "checkWord(" + name + ", " + x
		for _, word := range o.Values {
			call += ", " + g.exported(o.Of, word)
		}
		return []string{call + ")"}
	}
	if o.Nullable {
		x = fmt.Sprintf("valueOr(%s, %s)", x, least)
	} else if o.Min != nil && o.Default == nil { // zero means that it is unset
		x = fmt.Sprintf("%s(%s, %s)", g.use("cmp", "Or"), x, least)
	}
	isUnsigned := o.Kind == descriptor.NumberOption || o.Kind == descriptor.IDOption
	if o.Max != nil {
		calls = append(calls, fmt.Sprintf("checkRange(%s, %s, %s, %s)", name, x, least, g.amount(o, o.Max)))
	} else if o.Min != nil || o.Kind.HasRange() && !isUnsigned {
		calls = append(calls, fmt.Sprintf("checkMinimum(%s, %s, %s)", name, x, least))
	}
	if o.Kind == descriptor.SecondsOption {
		calls = append(calls, fmt.Sprintf("checkSeconds(%s, %s)", name, x))
	}
	return calls
}

// amount returns a number or a duration as a constant. Nil is zero.
func (g *lines) amount(o *descriptor.Option, a *descriptor.Amount) string {
	if a == nil {
		return "0"
	}
	value, unit := strconv.FormatFloat(a.Value, 'f', -1, 64), "Millisecond"
	if a.Bound != nil {
		value = g.use(boundsPath, g.exported(a.Bound.Name))
		if a.Bound.Unit == "s" {
			unit = "Second"
		}
	}
	if o.Kind.IsDuration() {
		return value + " * " + g.use("time", unit)
	}
	return value
}

// conversion writes the method that copies a type's options to another type. An option that the type takes from a
// generated method goes to every target that belongs to a generated method, and any other to the type that declares it.
func (g *lines) conversion(t *descriptor.OptionsType, target string) {
	isGenerated := slices.ContainsFunc(g.Methods(), func(m *descriptor.Method) bool { return m.OptionsName == target })
	g.P("\n// to%s returns a copy of the options that %[1]s has too.", g.exported(target))
	g.P("func (o *%s) to%s() *%[2]s {", g.exported(t.Name), g.exported(target))
	g.P("return &%s{", g.exported(target))
	for _, taken := range t.Takes {
		for _, o := range taken.Options {
			if !o.IsIn(language) || taken.Name != target && (!isGenerated || taken.Method == nil) {
				continue
			}
			value := "o." + g.optionName(o)
			if o.Kind == descriptor.StringsOption {
				value = g.use("slices", "Clone") + "(" + value + ")"
			}
			g.P("%s: %s,", g.optionName(o), value)
		}
	}
	g.P("}\n}")
}
