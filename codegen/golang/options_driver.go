package golang

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
)

// takeOptions writes the function by which the driver decodes the options among a command's arguments.
func (g *lines) takeOptions() error {
	g.P("")
	g.comment("TakeOptions removes the options of a command from its arguments, and returns a pointer to their struct. " +
		"It returns nil for a command that has no options.")
	g.P("func TakeOptions(command string, arguments map[string]%s) (any, error) {", g.use("encoding/json", "RawMessage"))
	g.P("p := &parser{}")
	g.P("switch command {")
	for _, t := range g.Options {
		if t.Command == "" {
			continue
		}
		g.P("case %q:", t.Command)
		g.P("o := &%s{}", g.use(sdkPath, g.exported(t.Name)))
		for _, o := range t.In(language) {
			if o.Kind == descriptor.KeyOption || o.Kind == descriptor.ObjectOption {
				return descriptor.Errorf(o.Pos, "%s: the Go driver cannot decode an option of the type %s", o.Name, o.Kind)
			}
			g.P("if x, ok := take(arguments, %q); ok {\no.%s = %s\n}", o.DriverName(), g.optionName(o), g.decodeOption(t, o))
		}
		g.P("return o, p.err")
	}
	g.P("}")
	g.P("return nil, nil\n}")
	return nil
}

// decodeOption returns the expression that reads an option from its JSON text x.
func (g *lines) decodeOption(t *descriptor.OptionsType, o *descriptor.Option) string {
	typ, isPointer := strings.CutPrefix(g.optionType(t, o), "*")
	value := fmt.Sprintf("decode[%s](p, x)", typ)
	switch {
	case o.DefaultTrue:
		value = "!" + value
	case o.Kind.IsDuration():
		value = fmt.Sprintf("decodeNumber[%s](p, x) * time.Millisecond", typ)
	case o.Kind == descriptor.TimeOption:
		value = "time.UnixMilli(decodeNumber[int64](p, x))"
	case o.Kind.IsWhole():
		value = fmt.Sprintf("decodeNumber[%s](p, x)", typ)
	}
	if isPointer {
		return "new(" + value + ")"
	}
	return value
}
