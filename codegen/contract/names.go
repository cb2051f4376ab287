package contract

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/codegen/findings"
)

// Words splits a name into lower-case words of ASCII letters and digits. Any other character
// separates words, and so does a change of case: sentAt, sent-at and SENT_AT are "sent", "at", and
// HTTPServer2 is "http", "server2".
func Words(name string) []string {
	var words []string
	start := 0
	cut := func(end, next int) {
		if end > start {
			words = append(words, strings.ToLower(name[start:end]))
		}
		start = next
	}
	for i := range len(name) {
		switch c := name[i]; {
		case !isLetter(c) && !isDigit(c):
			cut(i, i+1)
		case isUpper(c) && i > start && (!isUpper(name[i-1]) || i+1 < len(name) && isLower(name[i+1])):
			cut(i, i)
		}
	}
	cut(len(name), 0)
	return words
}

func isUpper(c byte) bool  { return 'A' <= c && c <= 'Z' }
func isLower(c byte) bool  { return 'a' <= c && c <= 'z' }
func isLetter(c byte) bool { return isUpper(c) || isLower(c) }
func isDigit(c byte) bool  { return '0' <= c && c <= '9' }

// Snake converts sentAt to sent_at.
func Snake(name string) string { return strings.Join(Words(name), "_") }

// Pascal converts sent_at to SentAt.
func Pascal(name string) string {
	var b strings.Builder
	for _, word := range Words(name) {
		b.WriteString(strings.ToUpper(word[:1]))
		b.WriteString(word[1:])
	}
	return b.String()
}

// Camel converts sent_at to sentAt.
func Camel(name string) string {
	name = Pascal(name)
	if name == "" {
		return ""
	}
	return strings.ToLower(name[:1]) + name[1:]
}

// Scope is one namespace of generated code, such as a module or the members of a class. It reports
// identifiers that are declared twice.
type Scope struct {
	language string
	found    *findings.List
	owners   map[string]string
}

// NewScope returns a scope that adds to found. The language is as a message shows it: "Go", ".NET".
// The generated code itself uses the reserved identifiers.
func NewScope(language string, found *findings.List, reserved ...string) *Scope {
	s := &Scope{language, found, make(map[string]string, len(reserved))}
	for _, identifier := range reserved {
		s.owners[identifier] = "a name that the generated code needs"
	}
	return s
}

// Declare adds the identifier that something in the contract becomes. What describes that thing, as
// in `field "sentAt"`.
func (s *Scope) Declare(identifier, what string, pos Pos) {
	if owner, taken := s.owners[identifier]; taken {
		problem := fmt.Sprintf("%s becomes %s in %s, and so does %s", what, identifier, s.language, owner)
		s.found.Add(pos, "NAME_COLLISION", problem,
			"rename it, which x-name and x-names do for a field and a value without changing the JSON")
		return
	}
	s.owners[identifier] = what
}
