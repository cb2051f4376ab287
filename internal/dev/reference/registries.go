package reference

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
)

// CursorMisuse is one row of the LC table (lease.md section 8.4).
type CursorMisuse struct {
	Source
	ID     string
	Misuse string
	Reason string // fixed text after "InvalidListCursor: "
}

// CursorMisuses returns the LC table in the order of the checks.
func (d *Docs) CursorMisuses() ([]CursorMisuse, error) {
	t, err := d.Table("lease.md", "8.4", "id", "misuse", "reason")
	return load(t, err, func(row Row) (v CursorMisuse, err error) {
		v = CursorMisuse{Source: row.Source, ID: row.ID(), Misuse: row.Cells[1]}
		spans, err := codeSpans(row.Cells[2])
		if err == nil && len(spans) != 1 {
			err = fmt.Errorf("%q does not hold one reason", row.Cells[2])
		}
		if err != nil {
			return v, err
		}
		v.Reason = spans[0]
		return v, nil
	})
}

// Vector is one row of a vector table: records or transport messages, byte for byte.
type Vector struct {
	Source
	ID    string
	What  string
	Hex   []string // as written, with spaces between the fields
	Bytes [][]byte // the same, decoded
}

// WireVectors returns the V table (fixtures/vectors.md).
func (d *Docs) WireVectors() ([]Vector, error) { return d.vectors("1") }

// LeaseVectors returns the LV table (fixtures/vectors.md).
func (d *Docs) LeaseVectors() ([]Vector, error) { return d.vectors("2") }

func (d *Docs) vectors(section string) ([]Vector, error) {
	t, err := d.Table(fixturePrefix+"vectors.md", section, "id", "what", "hex")
	return load(t, err, func(row Row) (v Vector, err error) {
		v = Vector{Source: row.Source, ID: row.ID(), What: row.Cells[1]}
		for part := range strings.SplitSeq(row.Cells[2], ", ") {
			text, err := code(part)
			if err != nil {
				return v, err
			}
			raw, err := hex.DecodeString(strings.ReplaceAll(text, " ", ""))
			if err != nil {
				return v, err
			}
			v.Hex = append(v.Hex, text)
			v.Bytes = append(v.Bytes, raw)
		}
		return v, nil
	})
}

// Rule is one rule of the reference: a table row whose first cell is a rule id such as "L-26", "AC-P01" or "OBS-001".
type Rule struct {
	Source
	ID      string
	Section string   // number of the section, "" in a file without sections
	Cells   []string // the other cells
}

// Prefix returns the id up to its last dash: "L" of "L-26".
func (r Rule) Prefix() string { return r.ID[:strings.LastIndexByte(r.ID, '-')] }

var ruleID = regexp.MustCompile(`^[A-Z][A-Z0-9]*-[A-Z]?[0-9]+$`)

// Rules returns every rule of every file, in the order of the files and lines. An id that is defined twice is an error.
func (d *Docs) Rules() ([]Rule, error) {
	files, err := d.Files()
	if err != nil {
		return nil, err
	}
	var out []Rule
	seen := make(map[string]Source)
	for _, file := range files {
		tables, err := d.Tables(file)
		if err != nil {
			return nil, err
		}
		for _, t := range tables {
			for _, row := range t.Rows {
				if !ruleID.MatchString(row.ID()) {
					continue
				}
				if first, twice := seen[row.ID()]; twice {
					return nil, row.errorf("%s is also defined at %s", row.ID(), first)
				}
				seen[row.ID()] = row.Source
				out = append(out, Rule{row.Source, row.ID(), t.Section, row.Cells[1:]})
			}
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("%s defines no rule", Dir)
	}
	return out, nil
}
