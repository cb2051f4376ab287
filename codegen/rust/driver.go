package rust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// driverOptions writes the functions by which the conformance driver decodes a command's options. The file is a module
// of the driver's crate, so it uses only the SDK's public names.
func (f *file) driverOptions() error {
	f.use("call", "Call")
	f.use("failure", "Failure")
	var names []string
	for _, t := range f.Options {
		if t.Command == "" {
			continue
		}
		name := "fitzwire::" + typeIdentifier(t.Name)
		f.P("")
		f.P("/// Decodes the options of the command `%s`.", t.Command)
		f.P("pub fn %s(call: &Call) -> Result<%s, Failure> {", t.Name, name)
		f.P("    let mut options = %s::default();", name)
		for _, o := range optionsOf(t) {
			argument, err := driverArgument(o)
			if err != nil {
				return err
			}
			names = append(names, quoted(o.DriverName()))
			f.P("    if let Some(value) = %s {", argument)
			f.P("        options = options.%s(value);", o.setter())
			f.P("    }")
		}
		f.P("    Ok(options)")
		f.P("}")
	}
	slices.Sort(names)
	f.P("")
	f.P("/// The arguments that these functions decode.")
	f.P("pub const ARGUMENTS: &[&str] = &[%s];", strings.Join(slices.Compact(names), ", "))
	return nil
}

// driverArgument returns the expression that reads an option from the command call, as None if the command lacks it.
func driverArgument(o option) (string, error) {
	name := quoted(o.DriverName())
	switch o.Kind {
	case descriptor.BoolOption:
		return "call.boolean(" + name + ")", nil
	case descriptor.StringOption:
		return "call.text(" + name + ")", nil
	case descriptor.StringsOption:
		return "call.texts(" + name + ")", nil
	case descriptor.KeyOption:
		return "call.text(" + name + ").as_deref().map(crate::values::from_hex).transpose()?", nil
	case descriptor.DurationOption, descriptor.SecondsOption:
		return "call.ms(" + name + ")?", nil
	case descriptor.TimeOption:
		return "call.time(" + name + ")?", nil
	case descriptor.WordOption:
		var values []string
		for _, word := range o.Values {
			values = append(values, o.valueType("fitzwire")+"::"+variant(word))
		}
		return fmt.Sprintf("call.choice(%s, [%s])?", name, strings.Join(values, ", ")), nil
	case descriptor.ObjectOption:
		return "", descriptor.Errorf(o.Pos, "%s: the Rust driver cannot decode an object", o.Name)
	}
	return fmt.Sprintf("call.number::<%s>(%s)?", o.valueType("fitzwire"), name), nil
}
