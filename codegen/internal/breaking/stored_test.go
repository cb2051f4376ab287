package breaking

import (
	"strings"
	"testing"
)

func TestStoredStructGainsOnlyTrailingOptionalFields(t *testing.T) {
	const (
		key     = "stored: {struct: kept, bound: route_segments_max}\n"
		size    = "{name: kept_size, type: u32}"
		count   = "{name: kept_count, type: f64, max: 1.5}"
		label   = "{name: kept_label, type: string, bound: route_bytes_max}"
		inner   = "{name: kept_inner, type: u8}"
		color   = "red: {value: 1}"
		tail    = ", {name: more, type: u8, presence: tail_flag}"
		structs = "structs:\n  part: {fields: [" + inner + ", {name: color, type: color}]}\n" +
			"  kept: {fields: [" + size + ", " + count + ", {name: part, type: part}, " + label + "]}\n"
	)
	stored := []replace{
		{lease, "\nstructs:\n", "\n" + key + structs},
		{lease, "\nenums:\n", "\nenums:\n  color: {type: u8, closed: true, values: {" + color + "}}\n"},
	}
	released := edited(t, stored...)
	for name, c := range map[string]struct{ from, to, want string }{
		"optional field":  {label, label + tail, ""},
		"renamed field":   {"kept_size", "kept_permits", ""},
		"limit on routes": {key, strings.Replace(key, "segments", "bytes", 1), ""},
		"required field":  {label, label + ", {name: more, type: u8}", "more is missing from stored values"},
		"flagged field":   {label, label + ", {name: more, type: u8, presence: flag}", "more is missing"},
		"nested field":    {"type: color}", "type: color}" + tail, "more is missing"},
		"removed field":   {", " + label, "", "kept_label is removed"},
		"swapped fields":  {size + ", " + count, count + ", " + size, "kept_count takes the place of kept_size"},
		"wider number":    {inner, "{name: kept_inner, type: u16}", "kept_inner changes"},
		"lower limit":     {label, strings.Replace(label, "bytes", "segments", 1), "kept_label changes"},
		"higher maximum":  {"max: 1.5", "max: 1.75", "kept_count changes"},
		"renumbered":      {color, "red: {value: 2}", "enumeration color change"},
		"closed grows":    {color, color + ", blue: {value: 2}", "enumeration color change"},
		"no key":          {key, "", "no longer has the key stored"},
	} {
		found, err := Compare(released, edited(t, stored[0], stored[1], replace{lease, c.from, c.to}))
		reported := len(found) == 1 && found[0].Rule == Stored && strings.Contains(found[0].Problem, c.want)
		if err != nil || c.want == "" && len(found) > 0 || c.want != "" && !reported {
			t.Errorf("%s: got %v, %v, want %q", name, found, err, c.want)
		}
	}
}

func TestStoredFieldsOfARowOnlyGrow(t *testing.T) {
	const (
		size  = "{name: kept_size, type: u32, presence: tail_flag}"
		count = "{name: kept_count, type: u64, presence: tail_flag}"
		key   = "\nstored_fields:\n  kept: {fields: [" + size + "]}\n"
	)
	stored := replace{lease, "\nstructs:\n", key + "structs:\n"}
	released := edited(t, stored)
	for name, c := range map[string]struct{ from, to, want string }{
		"appended field": {size, size + ", " + count, ""},
		"inserted field": {size, count + ", " + size, "kept_count takes the place of kept_size"},
		"wider number":   {"kept_size, type: u32", "kept_size, type: u64", "kept_size changes"},
		"removed struct": {key, "\n", "kept_size is removed"},
	} {
		found, err := Compare(released, edited(t, stored, replace{lease, c.from, c.to}))
		reported := len(found) == 1 && found[0].Rule == Stored && strings.Contains(found[0].Problem, c.want)
		if err != nil || c.want == "" && len(found) > 0 || c.want != "" && !reported {
			t.Errorf("%s: got %v, %v, want %q", name, found, err, c.want)
		}
	}
}
