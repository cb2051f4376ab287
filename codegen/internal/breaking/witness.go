package breaking

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/conformance/oracle"
)

// Witness is a frame and what each version makes of it.
type Witness struct {
	What              string // which frame it is, and who sends it
	Dir               oracle.Direction
	Bytes             []byte // header and value; nil if no single record shows the change
	Released, Current string
}

// witness decodes records of a frame with both versions. It returns the first record that they read differently, or else
// the first one.
func (c *comparison) witness(f *frame, records ...[]byte) Witness {
	age, peer := "released", "client"
	if f.version == c.cur {
		age = "current"
	}
	if f.dir == oracle.Down {
		peer = "broker"
	}
	var first Witness
	for _, record := range append(records, f.sample()) {
		if record == nil || !f.version.accepts(f.dir, record) {
			continue
		}
		w := Witness{fmt.Sprintf("%s from a %s %s", f, age, peer), f.dir, record,
			c.old.read(f.dir, record), c.cur.read(f.dir, record)}
		if w.differs() {
			return w
		}
		if first.Bytes == nil {
			first = w
		}
	}
	return first
}

// either returns the witness of a released frame if it shows the change, and otherwise that of a current frame.
func either(released, current Witness) Witness {
	if !released.differs() && current.differs() {
		return current
	}
	return released
}

func (w Witness) differs() bool { return w.Released != w.Current }

// meaning adds what the decoded values stand for in each version.
func (w Witness) meaning(released, current string) Witness {
	w.Released += "; " + released
	w.Current += "; " + current
	return w
}

// read describes what a receiver of this version makes of a record.
func (v *version) read(dir oracle.Direction, record []byte) string {
	rec, mistake := v.codec.DecodeHeld(dir, record)
	switch {
	case mistake != nil:
		return "rejected: " + mistake.Error()
	case rec.Message == "":
		return fmt.Sprintf("ignored: unknown message type %d", rec.Type)
	}
	return rec.Message + " " + show(rec.Value)
}

// accepts reports whether a receiver of this version decodes a record without error.
func (v *version) accepts(dir oracle.Direction, record []byte) bool {
	_, mistake := v.codec.DecodeHeld(dir, record)
	return mistake == nil
}

// How much of a long value a witness shows.
const (
	shownBytes = 128
	shownText  = 48
	shownItems = 2
)

func show(value any) string {
	var parts []string
	switch v := value.(type) {
	case oracle.Value:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, name+": "+show(v[name]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case []any:
		for _, item := range v[:min(len(v), shownItems)] {
			parts = append(parts, show(item))
		}
		if len(v) > shownItems {
			parts = append(parts, fmt.Sprintf("... (%d items)", len(v)))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case []byte:
		return show(string(v))
	case string:
		if len(v) > shownText {
			return fmt.Sprintf("%q... (%d bytes)", v[:shownText], len(v))
		}
		return fmt.Sprintf("%q", v)
	}
	return fmt.Sprint(value)
}

func showBytes(record []byte) string {
	if len(record) > shownBytes {
		return fmt.Sprintf("%x... (%d bytes)", record[:shownBytes], len(record))
	}
	return fmt.Sprintf("%x", record)
}
