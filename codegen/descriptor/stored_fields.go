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

// byPosition has the fields of each set that the broker's own encoders store. They date from formats 1 to 13, so the
// lists never grow.
var byPosition = map[string][]string{
	"job_options": {"priority", "group", "unique", "replace", "keep_finished", "default_keep_finished"},
	"policy_settings": {
		"paused", "concurrency", "rate", "rate_period", "burst", "group_concurrency", "max_attempts", "first_backoff",
		"longest_backoff", "keep_finished", "keep_dead", "group_rate", "group_rate_period", "hold_on_dead", "endings",
	},
}

// addStoredSet rejects a field that the broker would accept and then forget. A job's option under a user's own
// capability may go without a format, because that user's code may handle it. It stays out of the set: a schedule with
// only that option would get an empty row, which counts as corrupt.
func (p *Protocol) addStoredSet(d *Domain, set *model.FieldSet, includers []*Record) error {
	s, owner := &StoredSet{FieldSet: set, Records: includers}, &Record{Domain: d, Part: StructPart}
	for _, declared := range set.Fields {
		if k := p.Capability(declared.Needs); k != nil && k.Format == 0 {
			if set.Name == "job_options" && p.UserRanges != nil && p.UserRanges.Capabilities.Has(k.Bit) {
				continue
			}
			return Remedyf(k.Pos, "give it the format in which "+declared.Name+" is stored",
				"the capability %s has no format, so the broker would forget %s", k.Name, declared.Name)
		}
		lacksIt := func(r *Record) bool {
			return slices.Contains(r.Domain.StoredFields, r) && r.Value(declared.Name) == nil
		}
		if i := slices.IndexFunc(includers, lacksIt); i >= 0 && !slices.Contains(byPosition[set.Name], declared.Name) {
			return Remedyf(declared.Pos, "give it a capability whose format is at least the from_format of "+includers[i].Name,
				"%s has no place for %s, so the broker would forget it", includers[i].Name, declared.Name)
		}
		f, err := p.field(owner, declared)
		if err != nil {
			return err
		}
		s.Fields, owner.Fields = append(s.Fields, f), append(owner.Fields, f)
	}
	p.StoredSets = append(p.StoredSets, s)
	return nil
}
