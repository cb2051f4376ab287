package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A part is one line of prose, or a whole fenced block. Its text has no final newline.
type part struct {
	text     string
	number   int // of its first line
	code     bool
	language string
}

func (p part) blank() bool { return strings.TrimSpace(p.text) == "" }

// margin returns the number of leading spaces.
func (p part) margin() int { return len(p.text) - len(strings.TrimLeft(p.text, " ")) }

var (
	openingFence = regexp.MustCompile("^( *)(```+)([^`\\s,]*)[^`]*$")
	listMarker   = regexp.MustCompile(`^ *(?:[-*]|\d+\.) `)
	codeSpan     = regexp.MustCompile("`[^`]*`")
)

// parse splits a page into parts. It drops the markers after a fence's language, such as the "run" of "go run".
func parse(text string) ([]part, error) {
	var parts []part
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	for i := 0; i < len(lines); i++ {
		p := part{text: lines[i], number: i + 1}
		if match := openingFence.FindStringSubmatch(p.text); match != nil {
			margin, fence, rest := match[1], match[2], lines[i+1:]
			end := slices.IndexFunc(rest, func(line string) bool { return strings.TrimSpace(line) == fence })
			if end < 0 {
				return nil, fmt.Errorf("the code block at line %d is not closed", p.number)
			}
			p.code, p.language = true, match[3]
			p.text = margin + fence + p.language + "\n" + strings.Join(rest[:end+1], "\n")
			i += end + 1
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// render translates a page from GitHub's dialect into that of Python-Markdown.
func render(parts []part) string {
	for i, p := range parts {
		if strings.HasPrefix(p.text, "|") { // in a table, Python-Markdown would show the backslash of `a\|b`
			parts[i].text = codeSpan.ReplaceAllStringFunc(p.text, strings.NewReplacer(`\|`, "|").Replace)
		}
	}
	return join(makeTabs(indentLists(parts)))
}

// indentLists gives each level of a list four spaces, and puts a blank line between a paragraph and a list item.
func indentLists(parts []part) (out []part) {
	var open []int // the column of the content of each enclosing item
	inParagraph, afterBlank := false, true
	for _, p := range parts {
		if p.blank() {
			out, afterBlank = append(out, p), true
			continue
		}
		for len(open) > 0 && p.margin() < open[len(open)-1] {
			open = open[:len(open)-1]
		}
		marker := listMarker.FindString(p.text)
		if inParagraph && !afterBlank && marker != "" {
			out = append(out, part{})
		}
		inParagraph, afterBlank = marker == "" && (afterBlank || inParagraph), false
		if len(open) > 0 {
			p.text = indent(p.text, max(0, 4*len(open)-open[len(open)-1]))
		}
		if marker != "" {
			open = append(open, len(marker))
		}
		out = append(out, p)
	}
	return out
}

func indent(text string, spaces int) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if line != "" {
			lines[i] = strings.Repeat(" ", spaces) + line
		}
	}
	return strings.Join(lines, "\n")
}

func join(parts []part) string {
	lines := make([]string, len(parts))
	for i, p := range parts {
		lines[i] = p.text
	}
	return strings.Join(lines, "\n")
}
