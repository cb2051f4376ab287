package codec

import (
	"encoding/hex"
	"strings"
	"testing"
)

// carried is a list of a union, whose second form has the later field rank, and its carrier.
var carried = &Layout{Value: &Field{Name: "value"}, Fields: []LayoutField{
	{Name: "items", Field: &Field{Name: "items"}, Type: TypeList, List: ListShape{Most: 9, MostBytes: 99}, Elem: &LayoutField{
		Type: TypeChoice, Width: 1, Choice: &Field{},
		Forms: []Form{{Number: 0, Layout: &Layout{}}, {Number: 1, Layout: &Layout{}, Later: []string{"rank"}}},
	}},
	{
		Name: "later", Field: &Field{Name: "later"}, Type: TypeList, Presence: TailFlagged, Carrier: true,
		List: ListShape{Most: 9, MostBytes: 99},
		Elem: &LayoutField{Type: TypePart, Part: &Layout{Fields: []LayoutField{
			{Name: "index", Field: &Field{Name: "index"}, Type: TypeU32},
			{
				Name: "rank", Field: &Field{Name: "rank"}, Type: TypeU32, Presence: Flagged,
				Signed: true, Ranged: true, Least: ^uint64(2), Most: 3,
			},
		}}},
	},
}}

func TestCarriersAreCheckedAgainstTheirItems(t *testing.T) {
	const items, misfit = "00000003 01 00 01", "later: names an item that is missing, out of order, or without such a field"
	for name, c := range map[string]struct{ carrier, want string }{
		"absent":              {"", ""},
		"rising":              {"01 00000002 00000000 01 fffffffd 00000002 01 00000003", ""},
		"no field is set":     {"01 00000001 00000001 00", ""},
		"beyond the items":    {"01 00000001 00000003 00", misfit},
		"repeated":            {"01 00000002 00000002 00 00000002 00", misfit},
		"falling":             {"01 00000002 00000002 00 00000000 00", misfit},
		"not in that variant": {"01 00000001 00000001 01 00000001", misfit},
		"below the range":     {"01 00000001 00000000 01 fffffffc", "rank: must be from -3 to 3"},
	} {
		value, err := hex.DecodeString(strings.ReplaceAll(items+c.carrier, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		if _, mistake := Annotate(carried, value); mistake != nil {
			got = mistake.Error()
		}
		if got != c.want {
			t.Errorf("%s: %q, not %q", name, got, c.want)
		}
	}
}

func TestSignedNumbersAreInTwosComplement(t *testing.T) {
	f := &Field{Name: "n"}
	w := NewWriter(nil, 0)
	w.I32(-2)
	w.I64(-1 << 63)
	value, err := w.Finish(f)
	if got := hex.EncodeToString(value); err != nil || got != "fffffffe8000000000000000" {
		t.Fatalf("%s, %v", got, err)
	}
	r := NewReader(value, 0)
	if small, large := r.I32(f), r.I64(f); small != -2 || large != -1<<63 {
		t.Errorf("%d and %d", small, large)
	}
	w.SignedRange(f, -1<<63, -5, -1)
	if _, err := w.Finish(f); err == nil || err.Error() != "n: must be from -5 to -1" {
		t.Error(err)
	}
}
