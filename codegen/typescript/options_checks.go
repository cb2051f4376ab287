package typescript

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/source"
)

func hasDefault(o *descriptor.Option) bool {
	return o.Default != nil || o.DefaultTrue || o.DefaultWord != ""
}

// settings writes the type of checked options, and the function that checks them and fills in the defaults.
func (f *file) settings(t *descriptor.OptionsType) {
	options, settings, defaults := optionsOf(t), source.Pascal(stem(t.Name))+"Settings", ""
	f.P("")
	f.P("/** Options that are checked, with their defaults filled in. */")
	f.P("export interface %s {", settings)
	for _, o := range options {
		name, typ := optionName(o.Option), f.optionType(o)
		switch {
		case o.Kind == descriptor.KeyOption:
			typ = string(asOutput)
		case o.Kind == descriptor.IDOption && !o.is(checkedByHand):
			typ = "bigint"
		}
		if o.IsOptional() {
			name, typ = name+"?", typ+" | undefined"
		}
		f.P("  readonly %s: %s;", name, typ)
	}
	f.P("}")
	if slices.ContainsFunc(t.Options, hasDefault) { // the API reader prints this object
		defaults = source.Camel(stem(t.Name)) + "Defaults"
		f.P("")
		f.P("/** @internal */")
		f.P("export const %s: %s = {", defaults, settings)
		for _, o := range options {
			if !o.IsOptional() {
				f.P("  %s: %s,", optionName(o.Option), defaultOf(o))
			}
		}
		f.P("};")
	}
	f.P("")
	f.P("/** Throws `config.invalid` for an option that is out of its range. @internal */")
	f.P("export function check%s(options: %s): %s {", source.Pascal(t.Name), f.optionsType(t), settings)
	f.P("  return {")
	for _, o := range options {
		name, fallback := optionName(o.Option), defaultOf(o)
		if defaults != "" && !o.IsOptional() {
			fallback = defaults + "." + name
		}
		// Null does not select a zero, which would silently turn a limit or a condition off.
		if x := "options." + name; hasDefault(o.Option) || o.Kind == descriptor.BoolOption || o.Kind == descriptor.KeyOption {
			f.P("    %s: %s,", name, f.checkOption(o, x+" ?? "+fallback))
		} else {
			f.P("    %s: %s === undefined ? %s : %s,", name, x, fallback, f.checkOption(o, x))
		}
	}
	f.P("  };")
	f.P("}")
}

// defaultOf returns the value of an option that is not given.
func defaultOf(o option) string {
	switch {
	case o.IsOptional():
		return "undefined"
	case o.Kind == descriptor.BoolOption:
		return strconv.FormatBool(o.DefaultTrue)
	case o.Kind == descriptor.StringsOption:
		return "[]"
	case o.Kind == descriptor.KeyOption:
		return "new Uint8Array()"
	case o.Kind == descriptor.NumberOption || o.Kind == descriptor.IDOption:
		return amount(o.Default, 1, "0") + "n"
	case o.Kind.HasRange():
		return amount(o.Default, 1, "0")
	}
	return quoted(o.DefaultWord)
}

// amount writes an amount in a unit, or the text absent if there is none.
func amount(a *descriptor.Amount, unit float64, absent string) string {
	if a == nil {
		return absent
	}
	return strconv.FormatFloat(a.Value/unit, 'f', -1, 64)
}

// checkOption returns the expression that checks the value x of an option, and returns it.
func (f *file) checkOption(o option, x string) string {
	const safe = "Number.MAX_SAFE_INTEGER"
	name := quoted(optionName(o.Option))
	call := func(function string, more ...string) string {
		return f.use("../core/options.js", function) + "(" + strings.Join(append([]string{name, x}, more...), ", ") + ")"
	}
	switch kind := o.Kind; {
	case o.is(checkedByHand):
		return x
	case kind == descriptor.BoolOption:
		return "Boolean(" + x + ")"
	case kind == descriptor.KeyOption:
		return f.use("../core/method.js", "copyOf") + "(" + x + ", " + name + ")"
	case kind == descriptor.NumberOption:
		return f.bigintRange(o, f.use("../core/method.js", "bigintOf")+"("+name+", "+x+")")
	case kind == descriptor.IDOption:
		return f.bigintRange(o, f.use("../core/method.js", "encodeId")+"("+name+", "+x+")")
	case kind == descriptor.TimeOption:
		return call("checkInstant")
	case kind == descriptor.WordOption:
		return call("checkWord", "['"+strings.Join(o.Values, "', '")+"']")
	case !kind.HasRange():
		return x
	case kind == descriptor.SecondsOption && o.Min == nil && o.Max == nil:
		return call("units", "1000") + " * 1000"
	case kind == descriptor.SecondsOption:
		return call("checkSeconds", amount(o.Min, 1000, "0"), amount(o.Max, 1000, safe))
	case kind.IsWhole() && o.is(aboveZero):
		return call("checkNumber", amount(o.Min, 1, "1"), amount(o.Max, 1, safe))
	case kind.IsWhole() || o.is(wholeMs) || kind.IsDuration() && o.Min != nil:
		return call("checkNumber", amount(o.Min, 1, "0"), amount(o.Max, 1, safe))
	case o.is(aboveZero):
		return call("checkPositive", amount(o.Max, 1, "Infinity"))
	case o.Max != nil && o.Max.Bound != nil:
		return call("checkRange", amount(o.Min, 1, "0"), amount(o.Max, 1, ""), quoted(o.Max.Bound.Name))
	}
	return call("checkRange", amount(o.Min, 1, "0"), amount(o.Max, 1, "Infinity"))
}

// bigintRange adds the check of the declared range, if there is one, to the expression x for a number of 64 bits.
func (f *file) bigintRange(o option, x string) string {
	if o.Min == nil && o.Max == nil {
		return x
	}
	return fmt.Sprintf("%s(%s, %s, %sn, %sn)", f.use("../core/options.js", "checkRange"), quoted(optionName(o.Option)), x,
		amount(o.Min, 1, "0"), amount(o.Max, 1, "18446744073709551615"))
}
