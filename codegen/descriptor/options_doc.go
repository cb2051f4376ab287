package descriptor

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/codegen/model"
)

// optionReference matches the name of an option in a text, such as {page_size}.
var optionReference = regexp.MustCompile(`\{[a-z][a-z0-9_]*\}`)

// Documentation describes the type to the users of one language. spell returns an option's name in that language.
func (t *OptionsType) Documentation(language string, spell func(*Option) string) string {
	return t.spelled(spell, t.Doc, note(t.Notes, language))
}

// Describe returns the documentation of one of the type's options: its meaning, its range and its default.
func (t *OptionsType) Describe(o *Option, language string, spell func(*Option) string) string {
	if o.Value != nil {
		return o.Value.Documentation()
	}
	return t.spelled(spell, o.Doc, note(o.Notes, language), o.rangeDoc(), o.defaultDoc())
}

// spelled joins sentences, and replaces each reference to an option with its name.
func (t *OptionsType) spelled(spell func(*Option) string, sentences ...string) string {
	text := strings.Join(strings.Fields(strings.Join(sentences, " ")), " ")
	return optionReference.ReplaceAllStringFunc(text, func(reference string) string {
		return spell(t.Option(strings.Trim(reference, "{}")))
	})
}

func note(notes []model.KeyValue, language string) string {
	for _, n := range notes {
		if n.Key == language {
			return n.Value
		}
	}
	return ""
}

func (o *Option) rangeDoc() (text string) {
	switch {
	case o.Min != nil && o.Max != nil:
		text = "The range is " + o.AmountText(o.Min) + " to " + o.AmountText(o.Max) + "."
	case o.Max != nil:
		text = "The maximum is " + o.AmountText(o.Max) + "."
	case o.Min != nil:
		text = "The minimum is " + o.AmountText(o.Min) + "."
	}
	if o.Kind == SecondsOption {
		return "It must be whole seconds. " + text
	}
	return text
}

func (o *Option) defaultDoc() string {
	switch text := o.DefaultText(); {
	case text == "empty" || text == "unset":
		return ""
	case o.Unset != "" && !o.IsOptional():
		return "The default, which zero also selects, is " + text + "."
	default:
		return "The default is " + text + "."
	}
}

// DefaultText returns the option's default in words, such as "30 s" or "no limit".
func (o *Option) DefaultText() string {
	switch {
	case o.Default != nil:
		return o.AmountText(o.Default)
	case o.Unset != "" || o.DefaultWord != "":
		return cmp.Or(o.Unset, o.DefaultWord)
	case o.Kind == BoolOption:
		return strconv.FormatBool(o.DefaultTrue)
	case o.IsOptional():
		return "unset"
	case o.Kind.HasRange():
		return "0"
	}
	return "empty"
}

// AmountText writes an amount of the option with its unit, and with the name of its limit if it has one.
func (o *Option) AmountText(a *Amount) string {
	value, unit := a.Value, ""
	if o.Kind.IsDuration() {
		unit = " ms"
		for _, larger := range largerUnits {
			if int64(a.Value)%larger.ms == 0 && (a.Value > float64(larger.ms) || larger.name == " s") {
				value, unit = a.Value/float64(larger.ms), larger.name
			}
		}
	}
	text := strconv.FormatFloat(value, 'f', -1, 64) + unit
	if a.Bound != nil {
		text += " (" + a.Bound.Name + ")"
	}
	return text
}

// largerUnits are the units in which a duration is written if it is a multiple of one, in ascending order.
var largerUnits = []struct {
	name string
	ms   int64
}{{" s", 1000}, {" minutes", 60_000}, {" hours", 3_600_000}, {" days", 86_400_000}}
