package load

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// addCarriers takes the later fields out of a domain's structs and variants, whose released layouts cannot grow. Each
// list of such items gets a trailing carrier for each capability, which holds the values by the item's index.
func addCarriers(spec *model.Spec, d *model.Domain) {
	for _, s := range d.Structs {
		s.Fields, s.Later = splitLater(s.Fields)
	}
	for _, u := range d.Unions {
		for _, v := range u.Variants {
			v.Fields, v.Later = splitLater(v.Fields)
		}
	}
	for _, fields := range d.Layouts() {
		for _, list := range slices.Clone(*fields) {
			var carried []string
			for _, f := range d.LaterFields(list.Elem) {
				if !slices.Contains(carried, f.Needs) {
					carried = append(carried, f.Needs)
					*fields = insertByCapability(spec, *fields, carrier(spec, d, list, f.Needs))
				}
			}
		}
	}
}

func splitLater(all []*model.Field) (fields, later []*model.Field) {
	for _, f := range all {
		if f.Needs != "" && f.Presence.Kind == model.Flagged {
			later = append(later, f)
		} else {
			fields = append(fields, f)
		}
	}
	return fields, later
}

// carrier returns the field that holds those later fields of a list's items which need one capability.
func carrier(spec *model.Spec, d *model.Domain, list *model.Field, capability string) *model.Field {
	item := carrierItem(d, list.Elem, capability)
	return &model.Field{
		Named: model.Named{
			Name: list.Name + "_" + capability,
			Doc:  fmt.Sprintf("The later fields of %s, for each item that has any, by rising index.", list.Name),
			Pos:  list.Pos,
		},
		Type:     "list<" + item.Name + ">",
		Elem:     item.Name,
		Form:     "counted",
		Count:    "u32",
		Bound:    list.Bound,
		Bytes:    cmp.Or(list.Bytes, spec.Wire.Framing.LengthMax),
		Needs:    capability,
		Extends:  list.Name,
		Presence: model.Presence{Kind: model.TailFlagged},
	}
}

// carrierItem returns the struct of a carrier's items, and adds it to the domain the first time.
func carrierItem(d *model.Domain, owner, capability string) *model.Struct {
	name := owner + "_" + capability
	if i := slices.IndexFunc(d.Structs, func(s *model.Struct) bool { return s.Name == name && s.Carries == owner }); i >= 0 {
		return d.Structs[i]
	}
	item := &model.Struct{Carries: owner}
	for _, f := range d.LaterFields(owner) {
		same := func(other *model.Field) bool { return other.Name == f.Name }
		if f.Needs == capability && !slices.ContainsFunc(item.Fields, same) {
			own := *f
			own.Needs = ""
			item.Fields = append(item.Fields, &own)
		}
	}
	pos := item.Fields[0].Pos
	item.Named = model.Named{Name: name, Doc: fmt.Sprintf("The fields of one %s that need %s.", owner, capability), Pos: pos}
	index := &model.Field{Named: model.Named{Name: "index", Doc: "The item, from 0.", Pos: pos}, Type: "u32"}
	item.Fields = slices.Insert(item.Fields, 0, index)
	d.Structs = append(d.Structs, item)
	return item
}
