package dotnet

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

// driverOptions writes how the conformance driver decodes the options of hand-written methods. The driver's project
// compiles this file, and the client's project leaves it out.
func (f *file) driverOptions() error {
	var names []string
	f.P("")
	f.P("internal sealed partial class OptionArguments")
	f.P("{")
	for _, t := range f.Options {
		if t.Command == "" {
			continue
		}
		f.summary("    ", "Returns the options of the command "+t.Command+".")
		f.P("    public %s To%[1]s()", source.Pascal(t.Name))
		f.P("    {")
		f.P("        var options = new %s();", source.Pascal(t.Name))
		f.P("        return options with")
		f.P("        {")
		for _, o := range t.In(Package.Language) {
			names = append(names, o.DriverName())
			switch name, argument := optionName(o), quoted(o.DriverName()); {
			case o.Kind == descriptor.KeyOption:
				return descriptor.Errorf(o.Pos, "%s: the .NET driver cannot decode a key among a command's options", o.Name)
			case o.Kind.IsDuration():
				f.P("            %s = Duration(%s) ?? options.%[1]s,", name, argument)
			case o.Kind == descriptor.TimeOption:
				f.P("            %s = Instant(%s),", name, argument)
			default:
				f.P("            %s = Value(%s, options.%[1]s),", name, argument)
			}
		}
		f.P("        };")
		f.P("    }")
		f.P("")
	}
	f.summary("    ", "The names of all arguments that are options.")
	f.P("    public static IReadOnlyList<string> Names { get; } =")
	f.P("    [")
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		f.P("        %s,", quoted(name))
	}
	f.P("    ];")
	f.P("}")
	return nil
}
