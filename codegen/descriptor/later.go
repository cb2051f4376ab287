package descriptor

import "slices"

// Holder is a type that the items of a carrier's list can have: the list's struct, or one variant
// of its union.
type Holder struct {
	Record *Record
	Form   *Form    // nil for a struct
	Has    []*Field // the later fields of Record that travel in the carrier
	Lacks  []*Field // the other fields of the carrier's element, which a decoder rejects for this type
}

// Field returns the holder's own field for a field of the carrier's element, or nil if it lacks it.
func (h Holder) Field(carried *Field) *Field { return named(h.Has, carried.Name) }

// Carriers returns one carrier for each capability that the later fields of a struct or union need.
func (r *Record) Carriers() (all []*Field) {
	for _, owner := range r.Domain.Records {
		for _, f := range owner.Fields {
			known := slices.ContainsFunc(all, func(other *Field) bool { return other.Needs == f.Needs })
			if f.Extends != nil && f.Extends.Elem.Record == r && !known {
				all = append(all, f)
			}
		}
	}
	return all
}

// Carried returns the later fields in a carrier's element, which follow its index.
func (f *Field) Carried() []*Field { return f.Elem.Record.Fields[1:] }

// Holders returns every type that the items of a carrier's list can have, including the variants
// that have none of its fields.
func (f *Field) Holders() (all []Holder) {
	item := f.Extends.Elem.Record
	if item.Part != UnionPart {
		return []Holder{f.holder(item, nil)}
	}
	for _, form := range item.Forms {
		all = append(all, f.holder(form.Record, form))
	}
	return all
}

// Extended returns the holders that have at least one of a carrier's fields.
func (f *Field) Extended() []Holder {
	return slices.DeleteFunc(f.Holders(), func(h Holder) bool { return len(h.Has) == 0 })
}

func (f *Field) holder(r *Record, form *Form) Holder {
	h := Holder{Record: r, Form: form}
	for _, carried := range f.Carried() {
		if own := named(r.Later, carried.Name); own != nil {
			h.Has = append(h.Has, own)
		} else {
			h.Lacks = append(h.Lacks, carried)
		}
	}
	return h
}
