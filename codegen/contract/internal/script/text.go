package script

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape appends an underscore to a name that is one of the words of taken, or in one of the lists.
func Escape(name, taken string, lists ...[]string) string {
	for word := range strings.FieldsSeq(taken) {
		if word == name {
			return name + "_"
		}
	}
	if slices.ContainsFunc(lists, func(list []string) bool { return slices.Contains(list, name) }) {
		return name + "_"
	}
	return name
}

// Visible replaces each character that an editor would not show, or would take for a line break, by
// an escape sequence. The format astral is for those beyond U+FFFF.
func Visible(text, astral string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case unicode.IsPrint(r):
			b.WriteRune(r)
		case r <= 0xffff:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			fmt.Fprintf(&b, astral, r)
		}
	}
	return b.String()
}

// Quote returns a string literal. Like the formatters of both languages, it uses the other quote
// only if that saves escapes.
func Quote(text, usual, other, astral string) string {
	if strings.Count(text, usual) > strings.Count(text, other) {
		usual = other
	}
	text = strings.ReplaceAll(strings.ReplaceAll(text, `\`, `\\`), usual, `\`+usual)
	return usual + Visible(text, astral) + usual
}

// IsASCII reports whether a text has only ASCII characters.
func IsASCII(text string) bool { return utf8.RuneCountInString(text) == len(text) }

// Widest returns the length in bytes of the longest line.
func Widest(text string) int {
	widest := 0
	for line := range strings.SplitSeq(text, "\n") {
		widest = max(widest, len(line))
	}
	return widest
}

// Flat returns a list on one line, between its opening and its closing text.
func Flat(indent, opening string, items []string, closing string) string {
	return indent + opening + strings.Join(items, ", ") + closing
}

// Expanded returns a list with one item a line, each indented by a further step and followed by a comma.
func Expanded(indent, step, opening string, items []string, closing string) string {
	var b strings.Builder
	b.WriteString(indent + opening + "\n")
	for _, item := range items {
		b.WriteString(indent + step + item + ",\n")
	}
	return b.String() + indent + closing
}

// Each returns what format makes of each item.
func Each[T any](items []T, format func(T) string) []string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = format(item)
	}
	return texts
}
