package golang

import (
	"slices"
	"strings"
	"unicode"

	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

// docWidth is the width to which comments are wrapped, "// " included.
const docWidth = 120

// doc is a comment: the paragraphs are wrapped, separated by an empty line and literal, so that no text of the specification can end the
// comment or be taken for a directive.
func doc(paragraphs ...string) jen.Code {
	var lines []string
	for _, p := range paragraphs {
		words := strings.Fields(commentText(p))
		if len(words) == 0 {
			continue
		}
		if len(lines) > 0 {
			lines = append(lines, "//")
		}
		for _, line := range wrap.Words(words, docWidth-len("// ")) {
			lines = append(lines, "// "+line)
		}
	}
	return jen.Comment(strings.Join(lines, "\n"))
}

// remark is a comment at the end of a line, literal too.
func remark(text string) string { return "// " + strings.Join(strings.Fields(commentText(text)), " ") }

// commentText removes what Go rejects in a comment, and disarms the word that makes a comment line a build constraint.
func commentText(text string) string {
	text = strings.ReplaceAll(text, "+build", "`+build`")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\ufeff' {
			return ' '
		}
		return r
	}, text)
}

// clauses is the list of rule ids as a comment shows it.
func clauses(ids ...string) string {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == "" })
	if len(ids) == 0 {
		return ""
	}
	return "(" + strings.Join(ids, ", ") + ")"
}

// article is "a" or "an" for a word.
func article(word string) string {
	if word != "" && strings.ContainsAny(strings.ToLower(word[:1]), "aeio") {
		return "an"
	}
	return "a"
}
