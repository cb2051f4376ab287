// Package shell writes command lines that a POSIX shell reads back unchanged.
package shell

import (
	"regexp"
	"strings"
)

// Quote returns a string as one word in single quotes.
func Quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

var literal = regexp.MustCompile(`^[\w./=,:-]+$`)

// Join returns a command line, with quotes only around the words that need them. A leading NAME=value whose value needs
// no quotes remains an assignment.
func Join(words []string) string {
	line := make([]string, len(words))
	for i, word := range words {
		if !literal.MatchString(word) {
			word = Quote(word)
		}
		line[i] = word
	}
	return strings.Join(line, " ")
}
