package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"text/template"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const (
	referencePage = "docs/reference/api.md"
	goSDKFolder   = "generated/go/fitz"

	// connectGroup is the heading of the options of Connect, which have no struct in Go.
	connectGroup = "ConnectOptions"
	absent       = "–"
	python       = "python"
)

//go:embed reference.md.tmpl
var referenceTemplate string

// group is one table of the reference: the methods or the options of a Go type.
type group struct {
	Name    string
	TakenBy []string // the methods that take these options
	Rows    [][]string
}

// checkReference compares the reference page with the SDKs, or writes it. That needs all of them.
func (c *command) checkReference(m *matrix) (findings []string, err error) {
	if len(m.languages) < len(languages.Table) {
		if c.writeReference {
			return nil, fmt.Errorf("%s needs every SDK, and only %v were read", referencePage, m.languages)
		}
		fmt.Fprintln(c.out, "left out:", referencePage+", which needs every SDK")
		return nil, nil
	}
	comments, err := fieldComments(goSDKFolder)
	if err != nil {
		return nil, err
	}
	want, err := m.reference(comments)
	if err != nil {
		return nil, err
	}
	if c.writeReference {
		fmt.Fprintln(c.out, "wrote", referencePage)
		return nil, os.WriteFile(referencePage, []byte(want), 0o644)
	}
	got, err := os.ReadFile(referencePage)
	if err != nil || string(got) == want {
		return nil, err
	}
	findings = []string{referencePage + " is stale; run ./task gen:reference"}
	onlyIn := func(text, other, what string) {
		others := slices.Collect(strings.Lines(other))
		for l := range strings.Lines(text) {
			if !slices.Contains(others, l) {
				findings = append(findings, what+strings.TrimSpace(l))
			}
		}
	}
	onlyIn(string(got), want, "  no longer true: ")
	onlyIn(want, string(got), "  missing: ")
	return findings, nil
}

// reference returns the page. It is ordered by Go's names, because the guides use those.
func (m *matrix) reference(comments map[string]string) (string, error) {
	methods, optionGroups := map[string]*group{}, map[string]*group{}
	groupOf := func(groups map[string]*group, name string) *group {
		if groups[name] == nil {
			groups[name] = &group{Name: name}
		}
		return groups[name]
	}
	for _, k := range m.keys() {
		if k.section != options {
			continue
		}
		for _, name := range m.optionTypes(k) {
			g := groupOf(optionGroups, name)
			g.Rows = append(g.Rows, append(m.names(k, name), m.describeOption(k, name, comments)...))
		}
	}
	for _, k := range m.keys() {
		r := m.rows[k]
		if k.section != operations || len(r.cells) == 1 {
			continue
		}
		for _, l := range r.lines[languages.Go] {
			if l.kind != "member" || !strings.HasPrefix(l.detail, "func") {
				continue
			}
			owner, _ := splitName(l.name)
			link := ""
			if taken := optionGroups[optionsTaken(l)]; taken != nil {
				taken.TakenBy = append(taken.TakenBy, code(l.name))
				link = fmt.Sprintf("[%s](#%s)", taken.Name, strings.ToLower(taken.Name))
			}
			g := groupOf(methods, cmp.Or(owner, "Functions"))
			g.Rows = append(g.Rows, append(m.names(k, owner), arguments(r), link))
		}
	}
	sorted := func(groups map[string]*group) []*group {
		return slices.SortedFunc(maps.Values(groups), func(a, b *group) int {
			return cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
		})
	}
	page, err := template.New("").Funcs(template.FuncMap{"join": strings.Join}).Parse(referenceTemplate)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	err = page.Execute(&text, map[string][]*group{"Methods": sorted(methods), "Options": sorted(optionGroups)})
	return text.String(), err
}

// splitName returns the type of a member, which a function lacks, and its own name.
func splitName(name string) (owner, member string) {
	dot := strings.LastIndex(name, ".")
	return name[:max(dot, 0)], name[dot+1:]
}

func code(text string) string { return "`" + text + "`" }

// optionTypes returns the groups that show an option. The matrix has one row for the same option of several methods.
func (m *matrix) optionTypes(k key) (types []string) {
	folded, _ := splitName(k.name)
	if folded == snake(connectGroup) {
		return []string{connectGroup}
	}
	for _, l := range m.rows[k].lines[languages.Go] {
		owner, _ := splitName(l.name)
		types = append(types, owner)
	}
	if len(types) > 0 {
		return types
	}
	// An option that Go lacks is shown with the Go type of the same name.
	for _, r := range m.rows {
		for _, l := range r.lines[languages.Go] {
			if owner, _ := splitName(l.name); snake(owner) == folded {
				return []string{owner}
			}
		}
	}
	return nil
}

// linesIn returns a row's lines in one language: those of a type, or all of them if that type has none.
func (r *row) linesIn(language, goType string) (lines []line, sameType bool) {
	for _, l := range r.lines[language] {
		if owner, _ := splitName(l.name); strings.EqualFold(owner, goType) {
			lines = append(lines, l)
		}
	}
	if len(lines) == 0 {
		return r.lines[language], false
	}
	return lines, true
}

// names returns a row's name in each language. A name includes its type where that is not named as in Go.
func (m *matrix) names(k key, goType string) (cells []string) {
	for _, language := range m.languages {
		lines, sameType := m.rows[k].linesIn(language, goType)
		keywords := language == python && k.section == options // which have no type
		var names []string
		for _, l := range lines {
			name := l.name
			if sameType || keywords {
				_, name = splitName(name)
			}
			names = append(names, code(name))
		}
		if keywords && len(names) == 0 {
			names = m.sharedKeyword(k)
		}
		slices.Sort(names)
		cells = append(cells, cmp.Or(strings.Join(slices.Compact(names), ", "), absent))
	}
	return cells
}

// sharedKeyword finds an option that the matrix shows for another Python method of the same name, as it does those of
// Commit.insert for KvClient.insert.
func (m *matrix) sharedKeyword(k key) []string {
	folded, option := splitName(k.name)
	method := strings.Replace(strings.TrimSuffix(folded, "_options"), "_", ".", 1)
	if m.keywords[method+"("+option+")"] {
		return []string{code(option)}
	}
	return nil
}

var (
	optionsParameter = re(`\*fitz\.(\w+Options)\b`)
	pythonParameter  = re(`(?:\(|, )(\*?\w+): '`)
)

// optionsTaken returns the group of options that a Go method takes, if any.
func optionsTaken(l line) string {
	if strings.Contains(l.detail, "...fitz.Option)") {
		return connectGroup
	}
	if found := optionsParameter.FindStringSubmatch(l.detail); found != nil {
		return found[1]
	}
	return ""
}

// arguments returns the names of a method's arguments. They are Python's, whose signatures have them without options
// and without a parameter for cancellation.
func arguments(r *row) string {
	var names []string
	if lines := r.lines[python]; len(lines) > 0 {
		for _, found := range pythonParameter.FindAllStringSubmatch(lines[0].detail, -1) {
			names = append(names, strings.ReplaceAll(found[1], "*", `\*`))
		}
	}
	return strings.Join(names, ", ")
}
