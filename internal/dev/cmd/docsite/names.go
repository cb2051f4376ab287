package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const apiPage = "docs/reference/api.md"

// namesNote is the link by which a page says that its prose uses Go's names.
const namesNote = "[Go's names]("

var (
	// sdkOrder is the order of the languages in the reference's tables, and in site.js.
	sdkOrder = []string{"Go", "TypeScript", "Python", "Rust", ".NET"}
	// memberName matches the first name in a cell of the reference, without its type.
	memberName = regexp.MustCompile("^`(?:\\w+\\.)*(\\w+)`")
	// proseName matches a code span, and before it the word that marks it as an option.
	proseName = regexp.MustCompile("(\\boption )?`([^`]*)`")
)

// sdkNames has the names of each option and method in all languages, by its name in Go.
type sdkNames struct{ options, methods map[string][]string }

// readNames reads the tables of the reference. An SDK that lacks a name gets Go's. Where several types have a method
// of one name, a call to the broker is preferred to a builder's method, whose name in .NET lacks the suffix Async.
func readNames(reference string) sdkNames {
	names := sdkNames{options: map[string][]string{}, methods: map[string][]string{}}
	var section map[string][]string
	for line := range strings.Lines(reference) {
		if strings.HasPrefix(line, "## ") {
			section = map[string]map[string][]string{"## Options\n": names.options, "## Methods\n": names.methods}[line]
		}
		cells := strings.Split(strings.TrimPrefix(line, "| "), " | ")
		if section == nil || len(cells) <= len(sdkOrder) || !memberName.MatchString(cells[0]) {
			continue
		}
		var row []string
		for _, cell := range cells[:len(sdkOrder)] {
			if !memberName.MatchString(cell) {
				cell = cells[0]
			}
			row = append(row, memberName.FindStringSubmatch(cell)[1])
		}
		if earlier := section[row[0]]; earlier == nil || isCall(row) && !isCall(earlier) {
			section[row[0]] = row
		}
	}
	return names
}

func isCall(row []string) bool { return strings.HasSuffix(row[len(row)-1], "Async") }

// translate adds the other languages' names to the prose of a page that says it uses Go's. The site's script then
// shows those of the chosen tab. A name that is both a call and an option means the call, except after the word
// "option".
func (n sdkNames) translate(parts []part) {
	if !slices.ContainsFunc(parts, func(p part) bool { return !p.code && strings.Contains(p.text, namesNote) }) {
		return
	}
	note := fmt.Sprintf(`[<span data-names="%s">Go</span>'s names](`, strings.Join(sdkOrder, " "))
	for i, p := range parts {
		if level, _ := p.heading(); !p.code && level == 0 {
			parts[i].text = strings.ReplaceAll(proseName.ReplaceAllStringFunc(p.text, n.span), namesNote, note)
		}
	}
}

func (n sdkNames) span(found string) string {
	match := proseName.FindStringSubmatch(found)
	before, name := match[1], match[2]
	row := n.methods[name]
	if option := n.options[name]; option != nil && (row == nil || !isCall(row) || before != "") {
		row = option
	}
	if row == nil {
		return found
	}
	return fmt.Sprintf(`%s<code data-names="%s">%s</code>`, before, strings.Join(row, " "), name)
}
