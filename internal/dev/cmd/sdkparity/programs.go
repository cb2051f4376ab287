package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// programs is the name of the surface that is no SDK: what scripts, configurations and dashboards depend on. It is read
// from the generated reference, so it needs no record, and the user docs show all of it.
const programs = "programs"

// referenceReaders has the function that reads a table's row, for each page of the generated reference.
var referenceReaders = map[string]func(*surface, tableRow){
	"docs/reference/commands/fitz.md":  (*surface).flag,
	"docs/reference/commands/fitzd.md": (*surface).flag,
	"generated/docs/settings.md":       (*surface).setting,
	"generated/docs/limits.md":         (*surface).limit,
	"generated/docs/metrics.md":        (*surface).metric,
	"generated/docs/telemetry.md":      (*surface).telemetry,
	"generated/docs/http.md":           (*surface).endpointMember,
}

var (
	commandHeading = regexp.MustCompile(`(?m)^#+ (fitzd?( .*)?)$`)
	endpointLine   = regexp.MustCompile("(?m)^`[A-Z]+ /v1/(\\S+)`$")
	variableName   = regexp.MustCompile(`\bFITZ_[A-Z0-9_]+`)
	codeSpan       = regexp.MustCompile("`([^`]+)`")
)

// surface collects the lines of the surface programs.
type surface struct{ lines []line }

// add adds a line whose name consists of words.
func (s *surface) add(kind, detail string, words ...string) {
	s.lines = append(s.lines, line{kind, strings.Join(words, " "), detail})
}

// comparePrograms reads the surface programs from a release's files and from today's.
func comparePrograms(released, today fs.FS) (comparison, error) {
	before, oldErr := readPrograms(released)
	after, err := readPrograms(today)
	return comparison{api{Name: programs, lines: withInheritedFlags(after)}, before}, errors.Join(oldErr, err)
}

func readPrograms(files fs.FS) ([]line, error) {
	var s surface
	for page, read := range referenceReaders {
		content, err := fs.ReadFile(files, page)
		if err != nil {
			return nil, err
		}
		text, before := string(content), len(s.lines)
		for _, row := range tableRows(text) {
			read(&s, row)
		}
		if len(s.lines) == before {
			return nil, fmt.Errorf("%s has no table that the guard can read", page)
		}
		for _, m := range commandHeading.FindAllStringSubmatch(text, -1) {
			s.add("command", "", m[1])
		}
		for _, m := range endpointLine.FindAllStringSubmatch(text, -1) {
			s.add("endpoint", "", "endpoint", m[1])
		}
		for _, name := range variableName.FindAllString(text, -1) {
			s.add("variable", "", name)
		}
	}
	err := s.admin(files)
	slices.SortFunc(s.lines, func(a, b line) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(s.lines), err
}

// withInheritedFlags gives each command the flags of its parents too, so that a flag may move up.
func withInheritedFlags(lines []line) []line {
	all := slices.Clone(lines)
	for _, flag := range lines {
		if flag.kind != "flag" {
			continue
		}
		parent, name, _ := strings.Cut(flag.name, " -")
		for _, command := range lines {
			if command.kind == "command" && strings.HasPrefix(command.name, parent+" ") {
				all = append(all, line{flag.kind, command.name + " -" + name, flag.detail})
			}
		}
	}
	return all
}

// tableRow is a row of a table in Markdown.
type tableRow struct {
	heading string            // of its section
	cells   map[string]string // by the title of their column
}

func tableRows(page string) (rows []tableRow) {
	var heading string
	var columns []string
	for text := range strings.Lines(page) {
		text = strings.TrimSpace(text)
		cells := strings.Split(strings.Trim(text, "|"), " | ")
		switch {
		case strings.HasPrefix(text, "#"):
			heading, columns = strings.TrimLeft(text, "# "), nil
		case !strings.HasPrefix(text, "|"):
			columns = nil
		case columns == nil:
			columns = cells
		case !strings.HasPrefix(text, "|---"):
			row := tableRow{heading, map[string]string{}}
			for i, cell := range cells[:min(len(cells), len(columns))] {
				row.cells[strings.TrimSpace(columns[i])] = strings.TrimSpace(cell)
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// names returns what a cell sets as code. A table without the column has none.
func (r tableRow) names(column string) (names []string) {
	for _, m := range codeSpan.FindAllStringSubmatch(r.cells[column], -1) {
		names = append(names, m[1])
	}
	return names
}

func (s *surface) flag(r tableRow) {
	for _, usage := range r.names("flag or argument") {
		spellings, _, hasValue := strings.Cut(usage, "=")
		form := "switch"
		if hasValue {
			form = "value"
		}
		for name := range strings.SplitSeq(spellings, ", ") {
			if strings.HasPrefix(name, "-") { // a caller does not use the name of an argument
				s.add("flag", form, r.heading, name)
			}
		}
	}
}

func (s *surface) setting(r tableRow) {
	for _, name := range r.names("name") {
		s.add("setting", "", "setting", name)
		s.add("default", "is "+r.cells["default"]+r.cells["default address"], "setting", name)
		for _, value := range r.names("type or values") {
			s.add("choice", "", "setting", name, value)
		}
	}
}

// limit adds a limit that users can set. sdkbehaviour compares the defaults.
func (s *surface) limit(r tableRow) {
	if !strings.HasSuffix(r.cells["name"], `\*`) {
		return
	}
	_, least, found := strings.Cut(r.cells["default"], "from ")
	if !found {
		least = "1"
	}
	s.add("minimum", strings.ReplaceAll(least, ",", ""), "limit", r.names("name")[0])
}

func (s *surface) metric(r tableRow) {
	for _, name := range r.names("name") {
		s.add("metric", r.cells["type"], "metric", name)
		for _, label := range r.names("labels") {
			s.add("label", "", "metric", name, label)
		}
	}
}

func (s *surface) telemetry(r tableRow) {
	for _, name := range r.names("name") {
		s.add("telemetry", strings.TrimSpace(r.cells["kind"]+r.cells["type"]+" "+r.cells["unit"]), "telemetry", name)
	}
}

// endpointMember adds a member of a request or reply of the HTTP API. fitzgen breaking compares the types.
func (s *surface) endpointMember(r tableRow) {
	for _, column := range []string{"request", "query", "reply"} {
		for _, name := range r.names(column) {
			s.add("field", "", "endpoint", r.heading, column, name)
		}
	}
}
