package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// labels name the tabs, by the language of a fence. The theme links tabs that have equal labels.
var labels = map[string]string{"go": "Go", "ts": "TypeScript", "python": "Python", "rust": "Rust", "csharp": ".NET"}

var headingLine = regexp.MustCompile(`^(#+) (.+)$`)

// A tab is one language's version of an example: a fence, or a section whose heading is the label.
type tab struct {
	label   string
	level   int // of the heading; 0 for a fence
	content string
	length  int // in parts, including the blank lines after it
}

// makeTabs replaces each run of fences or sibling sections in two or more languages with a set of tabs.
func makeTabs(parts []part) (out []part) {
	for len(parts) > 0 {
		set := leadingTabs(parts)
		if len(set) < 2 {
			out, parts = append(out, parts[0]), parts[1:]
			continue
		}
		marker := "===!" // starts a new set, even directly after another
		for _, t := range set {
			out = append(out, part{text: fmt.Sprintf("%s %q\n\n%s\n", marker, t.label, indent(t.content, 4))})
			marker, parts = "===", parts[t.length:]
		}
	}
	return out
}

// leadingTabs returns the tabs with which parts begin, up to the first repeated language.
func leadingTabs(parts []part) (set []tab) {
	for len(parts) > 0 {
		next, ok := leadingTab(parts)
		if !ok || slices.ContainsFunc(set, func(t tab) bool { return t.label == next.label || t.level != next.level }) {
			break
		}
		set, parts = append(set, next), parts[next.length:]
	}
	return set
}

func leadingTab(parts []part) (tab, bool) {
	first := parts[0]
	if label := labels[first.language]; label != "" && first.margin() == 0 {
		return tab{label: label, content: first.text, length: lengthWhile(parts, part.blank)}, true
	}
	level, label := first.heading()
	if !slices.Contains(slices.Collect(maps.Values(labels)), label) {
		return tab{}, false
	}
	length := lengthWhile(parts, func(p part) bool {
		inner, _ := p.heading()
		return inner == 0 || inner > level
	})
	return tab{label, level, strings.Trim(join(parts[1:length]), "\n"), length}, true
}

// lengthWhile counts the first part and those after it that belong to it.
func lengthWhile(parts []part, belongs func(part) bool) int {
	n := 1
	for n < len(parts) && belongs(parts[n]) {
		n++
	}
	return n
}

// heading returns level 0 for a part that is no heading.
func (p part) heading() (level int, title string) {
	if match := headingLine.FindStringSubmatch(p.text); match != nil {
		return len(match[1]), match[2]
	}
	return 0, ""
}
