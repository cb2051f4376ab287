package typescript

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// driverOptions writes the functions by which the conformance driver reads options from a command's arguments.
func (f *file) driverOptions() error {
	names := map[string]bool{}
	for _, t := range f.Options {
		if t.Command == "" && t.Name != stepOptions {
			continue
		}
		f.P("")
		f.P("/** @internal */")
		f.P("export function parse%s(v: Readonly<Record<string, unknown>>): %s {", source.Pascal(t.Name), f.optionsType(t))
		f.P("  return {")
		for _, o := range optionsOf(t) {
			if o.Kind == descriptor.ObjectOption {
				continue // the driver finds it among its handles
			}
			x := "v[" + quoted(o.DriverName()) + "]"
			f.P("    ...(%s == null ? {} : { %s: %s }),", x, optionName(o.Option), f.parseOption(o, x))
			if t.Command != "" {
				names[o.DriverName()] = true
			}
		}
		f.P("  };")
		f.P("}")
	}
	f.P("")
	f.P("/** The names of the commands' arguments that are options. @internal */")
	f.P("export const optionArguments: readonly string[] = [")
	for _, name := range slices.Sorted(maps.Keys(names)) {
		f.P("  %s,", quoted(name))
	}
	f.P("];")
	return nil
}

// parseOption returns the expression that reads an option from the JSON value x. A number may be decimal text.
func (f *file) parseOption(o option, x string) string {
	switch kind := o.Kind; {
	case kind == descriptor.NumberOption || kind == descriptor.IDOption:
		return "BigInt(String(" + x + "))"
	case kind == descriptor.TimeOption:
		return "new Date(Number(" + x + "))"
	case kind == descriptor.StringOption:
		return "String(" + x + ")"
	case kind.HasRange():
		return "Number(" + x + ")"
	}
	return x + " as " + f.optionType(o)
}
