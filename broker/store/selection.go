package store

import (
	"bytes"
	"slices"
)

// span is the keys with low <= key < high.
type span struct{ low, high []byte }

func compareSpans(a, b span) int { return bytes.Compare(a.low, b.low) }

// counterTables each have one row for all families, under the key of family 1.
var counterTables = []Table{KVVersions, QueueIDs, LeaseTokens}

// holdsData reports whether a table's rows belong to their family, and are replaced with it. A lease horizon describes the
// clients of one broker. A revocation is exported, but must outlast a drop, or a restore would readmit a leaked JWT.
func (t Table) holdsData() bool {
	return t != LeaseHorizons && t != Revocations && t != FamilyStates && !slices.Contains(counterTables, t)
}

// spanOf returns a family's keys in a table.
func (t Table) spanOf(family uint32) span {
	if family+1 == 0 {
		return span{t.Key(family, "", nil), []byte{byte(t) + 1}}
	}
	return span{t.Key(family, "", nil), t.Key(family+1, "", nil)}
}

// dataSpans returns the keys of a family's data, in order.
func dataSpans(family uint32) (spans []span) {
	formats := Formats()
	for _, t := range formats.Tables(formats.Latest()) {
		if t.holdsData() {
			spans = append(spans, t.spanOf(family))
		}
	}
	slices.SortFunc(spans, compareSpans)
	return spans
}

// selection is a source whose scans show only the keys in some spans, which are in order.
type selection struct {
	Source
	spans []span
}

// without returns a source whose scans leave out the data of some families, and what their imports have staged.
func without(data Source, families []uint32) Source {
	if len(families) == 0 {
		return data
	}
	var hidden []span
	for _, family := range families {
		hidden = append(append(hidden, dataSpans(family)...), stagedSpan(family))
	}
	slices.SortFunc(hidden, compareSpans)
	shown, from := make([]span, 0, len(hidden)+1), []byte{0}
	for _, s := range hidden {
		shown, from = append(shown, span{from, s.low}), s.high
	}
	return selection{data, append(shown, span{from, []byte{lastByte}})}
}

func (x selection) Scan(low, high []byte, reverse bool, yield func(key, value []byte) bool) error {
	spans, more := slices.All(x.spans), true
	if reverse {
		spans = slices.Backward(x.spans)
	}
	for _, s := range spans {
		if bytes.Compare(low, s.low) > 0 {
			s.low = low
		}
		if bytes.Compare(high, s.high) < 0 {
			s.high = high
		}
		if bytes.Compare(s.low, s.high) >= 0 {
			continue
		}
		err := x.Source.Scan(s.low, s.high, reverse, func(key, value []byte) bool {
			more = yield(key, value)
			return more
		})
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// Shows reports whether the reader's scans show a family's data.
func (r Reader) Shows(family uint32) bool {
	x, selects := r.source.(selection)
	key := KVRows.Key(family, "", nil)
	return !selects || slices.ContainsFunc(x.spans, func(s span) bool {
		return bytes.Compare(s.low, key) <= 0 && bytes.Compare(key, s.high) < 0
	})
}

func suspended(f FamilyState) bool { return !f.Serves() }
func importing(f FamilyState) bool { return f.Importing }

// Serving returns a reader whose scans leave out the families that do not serve. A start loads from it.
func (s *Store) Serving() Reader {
	return Reader{without(s.source, s.FamilyStates().Where(suspended)), s, present}
}

// Rows returns a reader whose scans show only the family's data.
func (t Tenant) Rows() Reader {
	return Reader{selection{t.engine, dataSpans(t.family)}, t.Store, present}
}

// HideImports makes the store's own scans leave out unfinished imports, for a check of data that nothing else uses.
func (s *Store) HideImports() { s.source = without(s.engine, s.FamilyStates().Where(importing)) }

// FirstRow describes a row of the family's data for an operator. It returns the empty string if there is none.
func (t Tenant) FirstRow() (description string, err error) {
	for key := range t.Rows().Scan([]byte{1}, []byte{lastByte}, false, &err) {
		return Describe(key), nil
	}
	return "", err
}
