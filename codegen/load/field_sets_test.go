package load

import (
	"slices"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

// A set that gains a field in a later release leaves in place what an earlier release has sent.
func TestLaterAdditionsFollowTheCapabilityBits(t *testing.T) {
	field := func(name, needs string, kind model.PresenceKind) *model.Field {
		return &model.Field{Named: model.Named{Name: name}, Type: "u8", Needs: needs, Presence: model.Presence{Kind: kind}}
	}
	items := &model.Field{Named: model.Named{Name: "items"}, Type: "list<item>", Elem: "item"}
	op := &model.Operation{Request: []*model.Field{
		{Set: "options"}, items, field("own_old", "old", model.TailFlagged), field("own_new", "new", model.TailFlagged),
	}}
	d := &model.Domain{
		Sets: []*model.FieldSet{{Named: model.Named{Name: "options"}, Fields: []*model.Field{
			field("set_new", "new", model.Flagged), field("plain", "", model.Always), field("set_old", "old", model.Flagged),
		}}},
		Structs:    []*model.Struct{{Named: model.Named{Name: "item"}, Fields: []*model.Field{{Set: "options"}}}},
		Operations: []*model.Operation{op},
	}
	spec := &model.Spec{Domains: []*model.Domain{d}, Wire: model.Wire{Capabilities: []*model.Capability{
		{Named: model.Named{Name: "new"}, Bit: 40}, {Named: model.Named{Name: "old"}, Bit: 20},
	}}}
	var l loader
	l.expandSets(spec)
	addCarriers(spec, d)

	expect := func(fields []*model.Field, want ...string) {
		t.Helper()
		var got []string
		for _, f := range fields {
			got = append(got, f.Name)
		}
		if !slices.Equal(got, want) || len(l.list) > 0 {
			t.Errorf("got %q, want %q; findings: %v", got, want, l.list)
		}
	}
	expect(op.Request, "plain", "items", "own_old", "set_old", "items_old", "own_new", "set_new", "items_new")
	expect(d.Struct("item").Fields, "plain")
	expect(d.Struct("item").Later, "set_old", "set_new")
	expect(d.Struct("item_new").Fields, "index", "set_new")
}
