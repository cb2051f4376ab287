// Package lines builds generated files line by line, and makes descriptions safe for comments.
package lines

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
)

// Buffer is the text of a file.
type Buffer struct{ bytes.Buffer }

// P adds a line.
func (b *Buffer) P(format string, args ...any) {
	fmt.Fprintf(b, format, args...)
	b.WriteByte('\n')
}

// Legible replaces each character that could end a comment or reorder its text with a space. It keeps line breaks.
func Legible(description string) string {
	return strings.Map(func(r rune) rune {
		// Joiners are invisible, but belong to the spelling of some scripts and emoji.
		if r == '\n' || unicode.IsGraphic(r) || unicode.Is(unicode.Join_Control, r) {
			return r
		}
		return ' '
	}, description)
}
