package main

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"gopkg.in/yaml.v3"
)

//go:embed exceptions.yaml
var exceptionsFile []byte

// exception is an entry of exceptions.yaml, which describes the fields.
type exception struct {
	Why     string
	Only    map[string][]string
	Spelled map[string]map[string]string
}

// The sections of the matrix.
const (
	operations = "types, operations and fields"
	options    = "options"
	defaults   = "defaults (times in seconds)"
	words      = "codes, classes, retry classes, states and reasons"
	meanings   = "errors (number, class, retry, outcome)"
)

var sections = []string{operations, options, defaults, words, meanings}

// sectionOf has every kind of line. One without a section is not in the matrix.
var sectionOf = map[string]string{
	"type": operations, "member": operations, "default": defaults, "constant": defaults,
	"value": words, "class": words, "error": meanings, "other": "",
}

type key struct{ section, name string }

type row struct {
	cells   map[string]string // by language
	lines   map[string][]line // by language, as it names them
	note    int               // number of its exception, or 0
	differs bool
}

type matrix struct {
	languages  []string
	exceptions []exception
	declared   declaredOptions
	rows       map[key]*row
	keywords   map[string]bool // Python's keyword arguments, as type.method(keyword) in snake case
	findings   []string
}

// compare makes the matrix. Only if it is complete, with all languages, does it show that an exception is not needed.
func compare(apis []api, exceptions []byte, declared declaredOptions, complete bool) (*matrix, error) {
	m := &matrix{declared: declared, rows: map[key]*row{}, keywords: map[string]bool{}}
	decoder := yaml.NewDecoder(bytes.NewReader(exceptions))
	decoder.KnownFields(true)
	if err := decoder.Decode(&m.exceptions); err != nil {
		return nil, fmt.Errorf("exceptions.yaml: %w", err)
	}
	if len(declared) > 0 {
		m.exceptions = append(m.exceptions, declared.exceptions()...)
	}
	used := map[[2]string]bool{} // languages and name, as an exception has them
	for _, a := range apis {
		m.languages = append(m.languages, a.Name)
		for _, l := range a.lines {
			m.add(a.Name, l, used)
			if a.Name == python && strings.HasSuffix(l.name, ")") {
				m.keywords[snake(l.name)] = true
			}
		}
	}
	for _, k := range m.keys() {
		if k.section == defaults && declared.isNegatedInGo(k) {
			delete(m.rows, k) // Go's default is the opposite
			continue
		}
		m.judge(k, used)
	}
	for _, e := range m.exceptions {
		check := func(who string, names []string) {
			for _, name := range names {
				if complete && !used[[2]string{who, name}] {
					m.findings = append(m.findings, fmt.Sprintf("%s: the exception for %s does not apply", name, who))
				}
			}
		}
		for who, names := range e.Only {
			check(who, names)
		}
		for who, names := range e.Spelled {
			check(who, slices.Collect(maps.Keys(names)))
		}
	}
	slices.Sort(m.findings)
	return m, nil
}

// add puts a line into its row.
func (m *matrix) add(language string, l line, used map[[2]string]bool) {
	k, value, note := key{sectionOf[l.kind], fold(language, l)}, cell(language, l), 0
	if k.section == "" || k.name == "" || value == "" {
		return
	}
	owner, _, _ := strings.Cut(k.name, ".")
	for i, e := range m.exceptions {
		for _, own := range []string{k.name, owner} {
			if common, ok := e.Spelled[language][own]; ok && note == 0 && k.section != meanings {
				k.name, note, used[[2]string{language, own}] = common+k.name[len(own):], i+1, true
			}
		}
	}
	if k.section == operations && strings.Contains(k.name, "_options.") {
		k.section = options
	}
	if m.rows[k] == nil {
		m.rows[k] = &row{cells: map[string]string{}, lines: map[string][]line{}}
	}
	r := m.rows[k]
	r.lines[language] = append(r.lines[language], l)
	if before := r.cells[language]; before != "" && before != value {
		value = before + " or " + value // two methods with one option
	}
	r.cells[language], r.note = value, max(r.note, note)
}

// only returns the number of the exception that gives a row to some languages only, those languages, and the name
// that it lists. Without an exception it returns 0 and all languages.
func (m *matrix) only(k key) (note int, who, entry string) {
	owner, _, _ := strings.Cut(k.name, ".")
	for _, entry := range []string{k.name, owner, owner + ".*"} {
		for i, e := range m.exceptions {
			for who, names := range e.Only {
				if slices.Contains(names, entry) && k.section != meanings { // lease.lost is a member and a code
					return i + 1, who, entry
				}
			}
		}
	}
	return 0, strings.Join(m.languages, " "), ""
}

// judge compares the cells of a row. Members follow the exception of their type.
func (m *matrix) judge(k key, used map[[2]string]bool) {
	r := m.rows[k]
	note, who, entry := m.only(k)
	if strings.HasSuffix(entry, ".*") && strings.Contains(k.name, ".") {
		delete(m.rows, k)
		return
	}
	r.note, r.differs = max(r.note, note), len(r.values()) > 1
	var cells []string
	for _, language := range m.languages {
		if slices.Contains(strings.Fields(who), language) != (r.cells[language] != "") {
			r.differs = true
		}
		cells = append(cells, language+" "+cmp.Or(r.cells[language], "-"))
	}
	if r.differs {
		m.findings = append(m.findings, k.name+": "+strings.Join(cells, ", "))
	} else if len(r.cells) < len(m.languages) {
		used[[2]string{who, entry}] = true
	}
}

// values returns the different cells of the row.
func (r *row) values() []string { return slices.Compact(slices.Sorted(maps.Values(r.cells))) }

// keys returns those of the rows in their order.
func (m *matrix) keys() []key {
	return slices.SortedFunc(maps.Keys(m.rows), func(a, b key) int {
		return cmp.Or(slices.Index(sections, a.section)-slices.Index(sections, b.section), cmp.Compare(a.name, b.name))
	})
}

// print writes the matrix. A value that all languages share is printed once, behind their cells.
func (m *matrix) print(out io.Writer) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	section := ""
	for _, k := range m.keys() {
		if k.section != section {
			section = k.section
			fmt.Fprintf(table, "\n%s\t%s\t\n", strings.ToUpper(section), strings.Join(m.languages, "\t"))
		}
		r := m.rows[k]
		fmt.Fprint(table, k.name, "\t")
		for _, language := range m.languages {
			value := r.cells[language]
			if value != "" && !r.differs {
				value = present
			}
			fmt.Fprint(table, cmp.Or(value, "-"), "\t")
		}
		var remarks []string
		if r.differs {
			remarks = append(remarks, "DIFFERS")
		} else if value := r.values()[0]; value != present {
			remarks = append(remarks, value)
		}
		if r.note != 0 {
			remarks = append(remarks, fmt.Sprintf("[%d]", r.note))
		}
		fmt.Fprintln(table, strings.Join(remarks, " "))
	}
	fmt.Fprintln(table, "\nEXCEPTIONS")
	for i, e := range m.exceptions {
		fmt.Fprintf(table, "[%d] %s\n", i+1, e.Why)
		for _, language := range m.languages {
			for _, own := range slices.Sorted(maps.Keys(e.Spelled[language])) {
				fmt.Fprintf(table, "    %s is %s in %s\n", e.Spelled[language][own], own, language)
			}
		}
	}
	fmt.Fprintln(table)
	_ = table.Flush() // as everything that is printed
}

func (m *matrix) summary() string {
	var excepted, different int
	for _, r := range m.rows {
		if r.differs {
			different++
		} else if r.note != 0 {
			excepted++
		}
	}
	return fmt.Sprintf("parity of %s: %d rows equal, %d with an exception, %d different",
		strings.Join(m.languages, ", "), len(m.rows)-excepted-different, excepted, different)
}
