// Package plainjson makes JSON safe to look at: routes, owners and reasons are data of peers, and must not be able to change what a
// terminal or an editor shows around them (L-10).
package plainjson

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Escape returns JSON text with everything escaped that encoding/json writes as it is although it is not visible as itself: DEL, C1 controls,
// bidirectional controls and other format characters, unusual spaces. The values stay the same.
func Escape(text []byte) []byte {
	at := bytes.IndexFunc(text, hidden)
	if at < 0 {
		return text
	}
	escaped := bytes.Clone(text[:at])
	for _, r := range string(text[at:]) { // outside of strings JSON has only ASCII, and no such character follows a backslash
		if !hidden(r) {
			escaped = utf8.AppendRune(escaped, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
	}
	return escaped
}

// hidden leaves out what is below the space: encoding/json escapes it in strings, and line breaks outside of them stay.
func hidden(r rune) bool { return r > '~' && !unicode.IsPrint(r) }

// Writer escapes what it writes to W. Each Write must be whole JSON text, as a record of slog is.
type Writer struct{ W io.Writer }

// Write is part of io.Writer.
func (w Writer) Write(text []byte) (int, error) {
	if _, err := w.W.Write(Escape(text)); err != nil {
		return 0, err
	}
	return len(text), nil
}
