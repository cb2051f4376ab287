// Package inputtest gives tests the forms in which editors and shells save a text.
package inputtest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Forms returns text, which has LF line ends, in each saved form, by the name of the form.
func Forms(text string) map[string]string {
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string]string{
		"UTF-8":           text,
		"CRLF":            crlf,
		"byte order mark": "\ufeff" + crlf,
		"UTF-16LE":        encode("\ufeff"+crlf, binary.LittleEndian),
		"UTF-16BE":        encode("\ufeff"+text, binary.BigEndian),
	}
}

func encode(text string, order binary.AppendByteOrder) string {
	var saved []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		saved = order.AppendUint16(saved, unit)
	}
	return string(saved)
}
