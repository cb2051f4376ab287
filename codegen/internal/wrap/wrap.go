// Package wrap breaks the comments of generated code into lines.
package wrap

import "strings"

// Words joins words into lines of at most width bytes. A longer word gets a line of its own.
func Words(words []string, width int) (lines []string) {
	for _, word := range words {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(" ")+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}

// Text breaks a text like Words, after it has passed each word through escape. It keeps the text's own line breaks, and
// one empty line between paragraphs. It drops indentation.
func Text(text string, width int, escape func(word string) string) (lines []string) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		words := strings.Fields(line)
		if len(words) == 0 && lines[len(lines)-1] != "" { // the first line has a word
			lines = append(lines, "")
		}
		for i, word := range words {
			words[i] = escape(word)
		}
		lines = append(lines, Words(words, width)...)
	}
	return lines
}

// Verbatim is the escape that changes nothing.
func Verbatim(word string) string { return word }
