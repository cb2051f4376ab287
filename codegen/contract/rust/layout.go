package rust

import (
	"slices"
	"strings"
)

// This file breaks long lines where rustfmt would. If a line is too long in every form, rustfmt
// leaves the item as it is, so any form passes.

// The default limits of rustfmt, in columns.
const (
	width          = 100 // max_width
	callWidth      = 60  // fn_call_width, for the arguments of a call
	attributeWidth = 70  // attr_fn_like_width, for those of an attribute
)

func indent(depth int) string { return strings.Repeat("    ", depth) }

// rustType is a type with its generic arguments.
type rustType struct {
	name string
	args []rustType
}

func generic(name string, args ...rustType) rustType { return rustType{name, args} }

// String returns the type on one line.
func (t rustType) String() string {
	if len(t.args) == 0 {
		return t.name
	}
	args := make([]string, len(t.args))
	for i, arg := range t.args {
		args[i] = arg.String()
	}
	return t.name + "<" + strings.Join(args, ", ") + ">"
}

// wrapped returns the type on one line if there is room, and otherwise with a line for each argument.
func (t rustType) wrapped(depth, room int) string {
	if line := t.String(); len(line) <= room || len(t.args) == 0 {
		return line
	}
	inner := indent(depth + 1)
	text := t.name + "<\n"
	for _, arg := range t.args {
		text += inner + arg.wrapped(depth+1, width-len(inner)-len(",")) + ",\n"
	}
	return text + indent(depth) + ">"
}

// field adds a struct's field. Its type moves to the next line if that saves lines.
func (f *file) field(name string, t rustType) {
	start := "    pub " + name + ":"
	room := width - len(start+" ,")
	beside, below := t.wrapped(1, room), t.wrapped(2, width-len(indent(2)+","))
	breaks := func(text string) int { return strings.Count(text, "\n") }
	if len(t.String()) > room && (len(t.name) > room || breaks(below) == 0 || breaks(beside) > breaks(below)+1) {
		f.P("%s\n%s%s,", start, indent(2), below)
	} else {
		f.P("%s %s,", start, beside)
	}
}

// call returns a call or a tuple variant, followed by end.
func call(depth int, callee, end string, args ...string) string {
	list := strings.Join(args, ", ")
	line := indent(depth) + callee + "(" + list + ")" + end
	if len(line) <= width && (len(args) == 1 || len(list) <= callWidth) {
		return line
	}
	inner := "\n" + indent(depth+1)
	return indent(depth) + callee + "(" + inner + strings.Join(args, ","+inner) + ",\n" + indent(depth) + ")" + end
}

// serde adds an attribute with the options, or one for each if they are too long together.
func (f *file) serde(depth int, options ...string) {
	if list := strings.Join(options, ", "); list != "" && len(list) <= attributeWidth {
		options = []string{list}
	}
	for _, option := range options {
		line := indent(depth) + "#[serde(" + option + ")]"
		if depth > 0 && len(line) == width {
			f.P("%s#[rustfmt::skip]", indent(depth)) // the editions disagree on whether it fits
		}
		if len(line) <= width {
			f.P("%s", line)
		} else {
			f.P("%[1]s#[serde(\n%[1]s    %[2]s\n%[1]s)]", indent(depth), option)
		}
	}
}

// open adds the start of a struct or enum, up to its brace.
func (f *file) open(start string) {
	if len(start+" {") <= width {
		f.P("%s {", start)
	} else {
		f.P("%s\n{", start)
	}
}

// implement adds the start of an implementation, up to its brace. Without a trait it is inherent.
func (f *file) implement(trait, name string) {
	start := "impl"
	if trait != "" {
		start, name = "impl "+trait, "for "+name
	}
	if line := start + " " + name + " {"; len(line) <= width {
		f.P("%s", line)
	} else {
		f.P("%s\n    %s\n{", start, name)
	}
}

// arm adds the arm of a method's match for a variant, whose content it calls v.
func (f *file) arm(variant, value string) {
	pattern := indent(3) + "Self::" + variant + "(v)"
	switch {
	case len(pattern+" => "+value+",") <= width:
		f.P("%s => %s,", pattern, value)
	case len(pattern+" => {") <= width:
		f.P("%s => {\n%s%s\n%s}", pattern, indent(4), value, indent(3))
	default:
		f.P("%[1]sSelf::%[2]s(\n%[1]s    v,\n%[1]s) => %[3]s,", indent(3), variant, value)
	}
}

// letRoute adds the statement that sets route to a literal, or to a macro's result for the literal.
func (f *file) letRoute(macro, literal string) {
	value := literal
	if macro != "" {
		value = macro + "(" + literal + ")"
	}
	fitsBelow := len(indent(3)+value+";") <= width
	switch {
	case len(indent(2)+"let route = "+value+";") <= width || macro == "" && !fitsBelow:
		f.P("        let route = %s;", value)
	case fitsBelow:
		f.P("        let route =\n            %s;", value)
	default:
		f.P("        let route = %s(\n            %s\n        );", macro, literal)
	}
}

// signature adds a method's lines up to its opening brace.
func (f *file) signature(name string, parameters []string, result rustType) {
	parameters = append([]string{"&self"}, parameters...)
	if line := "    pub fn " + name + "(" + strings.Join(parameters, ", ") + ") -> " + result.String() + " {"; len(line) <= width {
		f.P("%s", line)
		return
	}
	returned := result.wrapped(1, width-len("    -> "))
	if slices.ContainsFunc(strings.Split(returned, "\n"), func(line string) bool { return len(line) > width }) {
		f.P("    #[rustfmt::skip]") // it cannot fit the type, and would remove the space after it
	}
	f.P("    pub fn %s(", name)
	for _, p := range parameters {
		f.P("        %s,", p)
	}
	end := "    ) -> " + returned
	if !strings.Contains(end, "\n") && len(end+" {") > width-len(indent(1)) {
		f.P("%s\n    {", end)
	} else {
		f.P("%s {", end)
	}
}
