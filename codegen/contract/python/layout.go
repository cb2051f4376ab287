package python

import (
	"strings"

	"github.com/fitzwire/fitz/codegen/contract/internal/script"
	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

// The formatter leaves the file unchanged at its default line length and at any greater one. A list
// either fits that default, or has the trailing comma that keeps one item a line. The formatter is
// told to skip the rare statement that is still too wide.
const (
	width  = 88
	step   = "    "
	skip   = "  # fmt: skip"
	astral = `\U%08x`
)

// line returns a statement that has no list to break.
func line(statement string) string {
	if script.Widest(statement) > width {
		return statement + skip
	}
	return statement
}

// list returns a statement that ends with a list in brackets.
func list(indent, opening string, items []string, closing string) string {
	if flat := script.Flat(indent, opening, items, closing); len(flat) <= width {
		return flat
	}
	return line(script.Expanded(indent, step, opening, items, closing))
}

// alternatives returns an assignment of A | B.
func alternatives(target string, members []string) string {
	if flat := target + " = " + strings.Join(members, " | "); len(flat) <= width || len(members) == 1 {
		return line(flat)
	}
	return target + " = (\n" + step + strings.Join(members, "\n"+step+"| ") + "\n)" + skip
}

func quote(text string) string { return script.Quote(text, `"`, `'`, astral) }

// docstring returns the lines of a docstring with these paragraphs, or none if they are empty.
func docstring(indent string, paragraphs ...string) []string {
	const quotes = `"""`
	lines := wrap.Text(strings.Join(paragraphs, "\n\n"), width-len(indent)-2*len(quotes), func(word string) string {
		return script.Visible(strings.ReplaceAll(strings.ReplaceAll(word, `\`, `\\`), `""`, `\"\"`), astral)
	})
	if len(lines) == 0 {
		return nil
	}
	if strings.HasPrefix(lines[0], `"`) {
		lines[0] = `\` + lines[0]
	}
	switch {
	case len(lines) > 1:
		lines = append(lines, quotes)
	case strings.HasSuffix(lines[0], `"`) && !strings.HasSuffix(strings.ReplaceAll(lines[0], `\\`, "_"), `\"`):
		lines[0] += " " + quotes
	default:
		lines[0] += quotes
	}
	lines[0] = quotes + lines[0]
	for i, text := range lines {
		if text != "" {
			lines[i] = indent + text
		}
	}
	return lines
}

// block joins lines, or groups of lines.
func block(lines ...string) string { return strings.Join(lines, "\n") }
