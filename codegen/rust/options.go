package rust

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/reserved"
)

// optionsForm is what the specification does not decide about an options type, or about one of its options.
type optionsForm struct {
	// isCopy says that the type is Copy, which it must remain once released.
	isCopy bool
	// feature is the cargo feature without which the type does not exist.
	feature string
	// isAlwaysChecked gives the type a check even while no option has a range, because its method calls that check.
	isAlwaysChecked bool
	// isOptional wraps an option in Option, although zero could stand for "unset".
	isOptional bool
	// rejectsZero says that only None stands for "unset".
	rejectsZero bool
	// parameter names the setter's parameter, if it differs from the option.
	parameter string
}

// optionsForms lists the types and options whose released form does not follow from their kind.
var optionsForms = map[string]optionsForm{
	"commit_append_options":     {isCopy: true},
	"commit_delete_options":     {isCopy: true},
	"commit_increment_options":  {isCopy: true},
	"commit_insert_options":     {isCopy: true},
	"commit_put_options":        {isCopy: true},
	"set_options":               {isCopy: true},
	"write_options":             {isCopy: true},
	"step_options":              {feature: "typed", isAlwaysChecked: true},
	"read_options.data_id":      {isOptional: true},
	"read_options.except_types": {parameter: "types"},
	"read_options.page_size":    {isOptional: true, rejectsZero: true},
	"scan_options.page_size":    {isOptional: true, rejectsZero: true},
}

// kindTypes are the types of the options that are no word or object.
var kindTypes = map[descriptor.OptionKind]string{
	descriptor.BoolOption:     "bool",
	descriptor.CountOption:    "u32",
	descriptor.SizeOption:     "usize",
	descriptor.NumberOption:   "u64",
	descriptor.IDOption:       "u64",
	descriptor.RealOption:     "f64",
	descriptor.DurationOption: durationType,
	descriptor.SecondsOption:  durationType,
	descriptor.TimeOption:     "std::time::SystemTime",
	descriptor.StringOption:   "String",
	descriptor.StringsOption:  "Vec<String>",
	descriptor.KeyOption:      "Vec<u8>",
}

// option is an option of a hand-written method in the form that it has in Rust.
type option struct {
	*descriptor.Option
	// isOptional says that its field is an Option.
	isOptional bool
	// parameter is the name of its setter's parameter.
	parameter string
}

// optionsOf returns the options that a type has in Rust.
func optionsOf(t *descriptor.OptionsType) (options []option) {
	for _, o := range t.In("rust") {
		form, own := optionsForms[t.Name+"."+o.Name], *o
		if form.rejectsZero {
			own.Min = cmp.Or(own.Min, &descriptor.Amount{Value: 1})
		}
		isOptional := form.isOptional || o.IsOptional()
		if o.Value != nil {
			isOptional = o.Value.Nullable
		}
		options = append(options, option{&own, isOptional, variable(cmp.Or(form.parameter, o.Name))})
	}
	return options
}

// setter returns the name of the method that sets the option. It leaves the name check to the type's own method.
func (o option) setter() string {
	if o.Value != nil {
		return function(o.Name)
	}
	return escape(o.Name, append([]string{"check"}, reserved.RustMethods...)...)
}

// valueType returns the type of the option's value, in which root is the path of the SDK's crate.
func (o option) valueType(root string) string {
	if o.Of != "" {
		return root + "::" + typeIdentifier(o.Of)
	}
	return kindTypes[o.Kind]
}

func (o option) fieldType() string {
	if o.isOptional {
		return "Option<" + o.valueType("crate") + ">"
	}
	return o.valueType("crate")
}

// amount returns the literal of a number or a duration. A nil amount is zero.
func (o option) amount(a *descriptor.Amount) string {
	number := strconv.FormatFloat(cmp.Or(a, &descriptor.Amount{}).Value, 'f', -1, 64)
	switch {
	case o.Kind.IsDuration():
		return durationType + "::from_millis(" + number + ")"
	case o.Kind == descriptor.RealOption:
		return number + "_f64"
	}
	return number
}

func (o option) defaultValue() string {
	switch {
	case o.Default != nil:
		return o.amount(o.Default)
	case o.DefaultTrue:
		return "true"
	case o.DefaultWord != "":
		return o.valueType("crate") + "::" + variant(o.DefaultWord)
	}
	return "Default::default()"
}

// declaredOptions writes the options types of the hand-written methods.
func (f *file) declaredOptions() error {
	for _, t := range f.Options {
		name, form, options := typeIdentifier(t.Name), optionsForms[t.Name], optionsOf(t)
		spell := func(o *descriptor.Option) string { return "`" + o.Name + "`" }
		gate, derives := "", "Clone, Debug"
		if form.feature != "" {
			gate = fmt.Sprintf("#[cfg(feature = %s)]\n", quoted(form.feature))
		}
		if form.isCopy {
			derives = "Clone, Copy, Debug"
		}
		f.P("")
		f.comment("", t.Documentation("rust", spell))
		f.P("%s#[derive(%s)]", gate, derives)
		f.P("pub struct %s {", name)
		for _, o := range options {
			f.P("    pub(crate) %s: %s,", member(o.Name), o.fieldType())
		}
		f.P("}")
		f.P("")
		f.P("%simpl Default for %s {", gate, name)
		f.P("    fn default() -> Self {")
		f.P("        Self {")
		for _, o := range options {
			f.P("            %s: %s,", member(o.Name), o.defaultValue())
		}
		f.P("        }")
		f.P("    }")
		f.P("}")
		f.P("")
		f.P("%simpl %s {", gate, name)
		for i, o := range options {
			if i > 0 {
				f.P("")
			}
			f.optionSetter(o, t.Describe(o.Option, "rust", spell))
		}
		f.optionsCheck(options, form.isAlwaysChecked)
		if len(t.Takes) > 1 { // its method calls one method for each of these types
			for _, taken := range t.Takes {
				f.takenOptions(taken)
			}
		}
		f.P("}")
	}
	return nil
}

func (f *file) optionSetter(o option, doc string) {
	if o.Value != nil {
		if o.Value.Type != nil {
			f.use("generated::methods", valueType(o.Value))
		}
		f.setters([]*descriptor.Value{o.Value})
		return
	}
	typ, owned := o.fieldType(), o.parameter
	switch {
	case o.Kind == descriptor.StringsOption:
		typ, owned = "impl IntoIterator<Item: Into<String>>", owned+".into_iter().map(Into::into).collect()"
	case o.isOptional || o.Kind == descriptor.StringOption || o.Kind == descriptor.KeyOption:
		typ, owned = "impl Into<"+typ+">", owned+".into()"
	}
	f.comment("    ", doc)
	f.P("    #[must_use]")
	f.P("    pub fn %s(mut self, %s: %s) -> Self {", o.setter(), o.parameter, typ)
	f.P("        self.%s = %s;", member(o.Name), owned)
	f.P("        self")
	f.P("    }")
}

// optionsCheck writes the method that checks the options' ranges. The compiler warns if no hand-written code calls it.
func (f *file) optionsCheck(options []option, always bool) {
	ranged := slices.DeleteFunc(slices.Clone(options), func(o option) bool {
		return o.Min == nil && o.Max == nil && o.Kind != descriptor.SecondsOption && o.Kind != descriptor.RealOption
	})
	if len(ranged) == 0 && !always {
		return
	}
	f.P("")
	f.P("    /// Fails with `config.invalid` for the first option that is out of its range.")
	f.P("    #[warn(dead_code)]")
	f.P("    pub(crate) fn check(&self) -> Result<(), %s> {", f.use("base::error", "Error"))
	for _, o := range ranged {
		if field := "self." + member(o.Name); o.isOptional {
			f.P("        if let Some(value) = %s {", field)
			f.P("            %s?;", f.rangeCheck(o, "value"))
			f.P("        }")
		} else {
			f.P("        %s?;", f.rangeCheck(o, field))
		}
	}
	f.P("        Ok(())")
	f.P("    }")
}

// rangeCheck returns the call that checks the option's value x.
func (f *file) rangeCheck(o option, x string) string {
	call := func(function string, limits ...string) string {
		return fmt.Sprintf("%s(%s, %s, %s)", f.use("core::options", function), quoted(o.Name), x, strings.Join(limits, ", "))
	}
	seconds := func(a *descriptor.Amount, absent string) string {
		if a == nil {
			return absent
		}
		return strconv.FormatInt(int64(a.Value)/1000, 10)
	}
	switch {
	case o.Kind == descriptor.SecondsOption:
		return call("check_seconds", seconds(o.Min, "0"), seconds(o.Max, "u64::MAX"))
	case o.Max == nil:
		return call("check_minimum", o.amount(o.Min))
	}
	return call("check_range", o.amount(o.Min), o.amount(o.Max))
}

// takenOptions writes the method that returns the options which a type shares with another, as a value of that type.
func (f *file) takenOptions(taken *descriptor.TakenOptions) {
	name := "crate::" + typeIdentifier(taken.Name)
	f.P("")
	f.P("    /// Returns the options that both types have. The others have their defaults.")
	f.P("    pub(crate) fn to_%s(&self) -> %s {", taken.Name, name)
	f.P("        %s {", name)
	for _, o := range taken.Options {
		if !o.IsIn("rust") {
			continue
		}
		value := "self." + member(o.Name)
		if o.Kind == descriptor.StringOption || o.Kind == descriptor.StringsOption || o.Kind == descriptor.KeyOption ||
			o.Kind == descriptor.ObjectOption {
			value += ".clone()"
		}
		f.P("            %s: %s,", member(o.Name), value)
	}
	f.P("            ..Default::default()")
	f.P("        }")
	f.P("    }")
}
