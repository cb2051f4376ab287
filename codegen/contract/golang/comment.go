package golang

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

const commentWidth = 100

// directive matches a line that gofmt, go vet or staticcheck would take for a directive.
var directive = regexp.MustCompile(`^(\+build|go:|lint:)`)

// comment returns paragraphs of any text as line comments. It omits empty paragraphs.
func comment(paragraphs ...string) string {
	text := strings.Map(printable, strings.Join(paragraphs, "\n\n"))
	lines := wrap.Text(text, commentWidth-len("// "), wrap.Verbatim) // gofmt would turn indentation into a block
	for i, line := range lines {
		if directive.MatchString(line) {
			line = strconv.Quote(line)
		}
		lines[i] = strings.TrimSpace("// " + line)
	}
	return strings.Join(lines, "\n")
}

// printable replaces invisible characters, some of which Go rejects even in a comment.
func printable(r rune) rune {
	if r == '\n' || unicode.IsPrint(r) {
		return r
	}
	return ' '
}

// article matches the start of a description such as "A mail to send".
var article = regexp.MustCompile(`^(A|An|The|One) \pL`)

// typeComment starts with the type's name, as a doc comment does. It continues with the description
// if that fits, or else with the predicate and then the description.
func typeComment(name, predicate, description string) string {
	description = strings.TrimSpace(description)
	switch {
	case strings.HasPrefix(description, name+" "):
		return comment(description)
	case article.MatchString(description):
		return comment(name + " is " + strings.ToLower(description[:1]) + description[1:])
	}
	return comment(name+" "+predicate, description)
}

// addDoc starts a declaration with its comment. The comment is a statement of its own, which puts it
// in the first column: only there does gofmt format it as a doc comment.
func addDoc(f *jen.File, text string) {
	f.Line()
	f.Comment(text)
}
