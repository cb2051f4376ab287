package typescript

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract/internal/script"
	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

// The file is laid out as Biome does with the SDK's settings. The formatter is told to skip the rare
// declaration that is still too wide.
const (
	width  = 120
	step   = "  "
	astral = `\u{%x}`
)

// list returns a list in brackets: on one line if it fits, and otherwise with one item a line.
func list(indent, opening string, items []string, closing string) string {
	if flat := script.Flat(indent, opening, items, closing); len(flat) <= width || len(items) == 0 {
		return flat
	}
	return script.Expanded(indent, step, opening, items, closing)
}

// documented returns a declaration after its comment.
func documented(indent, code string, paragraphs ...string) string {
	// Lines are measured in bytes, so a list with other than ASCII may have been broken too early.
	if script.Widest(code) > width || !script.IsASCII(code) && strings.Contains(code, "\n") {
		code = indent + "// biome-ignore format: generated from long names\n" + code
	}
	return comment(indent, paragraphs...) + code
}

// comment returns a doc comment with its line break, or nothing if the paragraphs are empty.
func comment(indent string, paragraphs ...string) string {
	lines := wrap.Text(strings.Join(paragraphs, "\n\n"), width-len(indent)-len("/**  */"), escapeWord)
	switch len(lines) {
	case 0:
		return ""
	case 1:
		return indent + "/** " + lines[0] + " */\n"
	}
	var b strings.Builder
	b.WriteString(indent + "/**\n")
	for _, line := range lines {
		b.WriteString(strings.TrimRight(indent+" * "+line, " ") + "\n")
	}
	return b.String() + indent + " */\n"
}

// escapeWord keeps a word of a description from closing its comment, and from being a tag or a
// directive. Editors show the comment as Markdown, in which the escapes read as the original text.
func escapeWord(word string) string {
	word = strings.ReplaceAll(script.Visible(word, astral), "*/", `*\/`)
	word = strings.ReplaceAll(word, "biome-ignore", `biome\-ignore`)
	if before, _, found := strings.Cut(word, "@"); found && (strings.Trim(before, "/*{") == "" ||
		strings.Contains(word, "@internal") || strings.Contains(word, "@jsx")) {
		word = strings.ReplaceAll(word, "@", "&#64;")
	}
	if strings.HasSuffix(word, "*") { // linters take it for a stray asterisk at the start or end of a line
		word = strings.TrimSuffix(word, "*") + "&#42;"
	}
	if strings.HasPrefix(word, "*") {
		word = "&#42;" + word[1:]
	}
	return word
}

// quote returns a string literal. Linters take ${ in one for a mistaken template.
func quote(text string) string {
	return strings.ReplaceAll(script.Quote(text, `'`, `"`, astral), "${", `$\u007b`)
}
