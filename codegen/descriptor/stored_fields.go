package descriptor

import (
	"slices"

	"github.com/fitzwire/fitz/codegen/model"
)

// StoredSet is a field set that the broker stores, such as the options of a job.
type StoredSet struct {
	*model.FieldSet
	// Fields are those that a row can hold, as the set declares them.
	Fields []*Field
	// Records include the set, or its fields from some data format on.
	Records []*Record
}

// Request returns the first request that includes the set, or nil.
func (s *StoredSet) Request() *Record {
	if i := slices.IndexFunc(s.Records, func(r *Record) bool { return r.Part == RequestPart }); i >= 0 {
		return s.Records[i]
	}
	return nil
}

// StoredSet returns the stored set with a name, or nil.
func (p *Protocol) StoredSet(name string) *StoredSet {
	if i := slices.IndexFunc(p.StoredSets, func(s *StoredSet) bool { return s.Name == name }); i >= 0 {
		return p.StoredSets[i]
	}
	return nil
}

// Scalar reports whether a field is one number, flag or string, and so can be compared and shared.
func (f *Field) Scalar() bool {
	return slices.Contains([]Kind{Number, Real, Boolean, Text, Enumeration}, f.Kind)
}

// resolveStoredFields resolves the generated parts of the broker's rows, and the sets that they include.
func (p *Protocol) resolveStoredFields() error {
	records, stored := slices.Collect(p.All()), map[string]bool{}
	for i, d := range p.Domains {
		for _, s := range p.Spec.Domains[i].StoredFields {
			r := &Record{
				Part: StructPart, Domain: d, Name: s.Name, Path: d.Name + "." + s.Name, Doc: s.Doc, Pos: s.Pos, source: s.Fields,
			}
			if err := p.fillStored(r); err != nil {
				return err
			}
			d.StoredFields, records, stored[r.Path] = append(d.StoredFields, r), append(records, r), true
		}
	}
	for i, d := range p.Domains {
		for _, set := range p.Spec.Domains[i].Sets {
			if !slices.ContainsFunc(set.IncludedBy, func(path string) bool { return stored[path] }) {
				continue
			}
			includers := slices.DeleteFunc(slices.Clone(records), func(r *Record) bool {
				return !slices.Contains(set.IncludedBy, r.Path)
			})
			if err := p.addStoredSet(d, set, includers); err != nil {
				return err
			}
		}
	}
	return nil
}

// fillStored resolves a struct of stored fields. It rejects a field that a row could not gain without a migration.
func (p *Protocol) fillStored(r *Record) error {
	if err := p.fill(r); err != nil {
		return err
	}
	for _, f := range r.Fields {
		switch k := p.Capability(f.Needs); {
		case k == nil || k.Format == 0 || f.Presence.Kind != model.TailFlagged:
			return Remedyf(f.Pos, "give it presence: tail_flag, and a capability with a format",
				"older nodes could not read the stored field %s", f.Name)
		case !f.Scalar():
			return Remedyf(f.Pos, "use a number, a bool, a string or an enumeration", "a row cannot hold the type of %s", f.Name)
		case f.Adjustable():
			return Remedyf(f.Pos, "give it a limit without operator_may_change",
				"an operator could lower the limit of %s below its stored values", f.Name)
		}
	}
	return nil
}

// addStoredSet rejects a field that the broker would accept and then forget. A field under a user's own capability
// may go without a format, because that user's code may handle it.
func (p *Protocol) addStoredSet(d *Domain, set *model.FieldSet, includers []*Record) error {
	s, owner := &StoredSet{FieldSet: set, Records: includers}, &Record{Domain: d, Part: StructPart}
	for _, declared := range set.Fields {
		k := p.Capability(declared.Needs)
		if k != nil && k.Format == 0 && (p.UserRanges == nil || !p.UserRanges.Capabilities.Has(k.Bit)) {
			return Remedyf(k.Pos, "give it the format in which "+declared.Name+" is stored",
				"the capability %s has no format, so the broker would forget %s", k.Name, declared.Name)
		}
		f, err := p.field(owner, declared)
		if err != nil {
			return err
		}
		if f.Scalar() {
			s.Fields, owner.Fields = append(s.Fields, f), append(owner.Fields, f)
		}
	}
	p.StoredSets = append(p.StoredSets, s)
	return nil
}
