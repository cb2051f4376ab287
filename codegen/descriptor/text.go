package descriptor

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Sentence ends text with a full stop and begins it in upper case.
func Sentence(text string) string {
	text = strings.TrimSpace(text)
	if text == "" {
		return ""
	}
	if !strings.ContainsAny(text[len(text)-1:], ".!?") {
		text += "."
	}
	return Capital(text)
}

// Lower begins text in lower case, unless its first word is an abbreviation.
func Lower(text string) string {
	text = strings.TrimSuffix(strings.TrimSpace(text), ".")
	first, size := utf8.DecodeRuneInString(text)
	second, _ := utf8.DecodeRuneInString(text[size:])
	if unicode.IsUpper(second) || second == '_' || second == '-' {
		return text
	}
	return string(unicode.ToLower(first)) + text[size:]
}

// Capital begins text in upper case.
func Capital(text string) string {
	if text == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// unitWords are units as a comment writes them.
var unitWords = map[string]string{"s": "seconds", "ms": "milliseconds"}

// Facts returns what a comment says about the values of a field: unit and bounds.
func (f *Field) Facts() []string {
	var facts []string
	if f.Unit != "" {
		facts = append(facts, "in "+cmp.Or(unitWords[f.Unit], f.Unit))
	}
	switch {
	case f.Above == "clamp" && f.Max != nil:
		facts = append(facts, "more than "+f.Max.String()+" counts as that")
	case f.Min != nil && f.Max != nil:
		facts = append(facts, f.Min.String()+" to "+f.Max.String())
	case f.Max != nil:
		facts = append(facts, "at most "+f.Max.String())
	case f.Min != nil:
		facts = append(facts, "at least "+f.Min.String())
	}
	unit := " bytes"
	if f.Kind == List {
		unit = " items"
	}
	if f.Bound != nil {
		facts = append(facts, "at most "+f.Bound.Name+unit)
	}
	if f.Bytes != nil {
		facts = append(facts, "at most "+f.Bytes.Name+" bytes")
	}
	if f.Above == "cut" {
		facts = append(facts, "longer text is cut when it is sent")
	}
	if f.Nonzero {
		facts = append(facts, "not 0")
	}
	return facts
}

// Comment returns the description of a field with its facts.
func (f *Field) Comment() string {
	text := Sentence(f.Doc)
	if facts := f.Facts(); len(facts) > 0 {
		text = strings.TrimSuffix(text, ".") + "; " + strings.Join(facts, ", ") + "."
	}
	return text
}

// Rules returns a sentence that names clauses, or nothing.
func Rules(clauses []string) string {
	if len(clauses) == 0 {
		return ""
	}
	return "Rules: " + strings.Join(clauses, ", ") + "."
}

// Refusals returns a sentence that names the codes of an operation, or nothing.
func (op *Operation) Refusals() string {
	var codes []string
	for _, e := range op.Errors {
		codes = append(codes, Dotted(e.Name))
	}
	if len(codes) == 0 {
		return ""
	}
	return "The broker may reject it with " + strings.Join(codes, ", ") + "."
}
