package descriptor

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

// addToSet adds a field to a set of the queue. The capability own is a user's, and has no format.
func addToSet(name, needs string) func(*model.Spec) {
	return func(spec *model.Spec) {
		spec.Wire.Capabilities = append(spec.Wire.Capabilities, &model.Capability{Named: model.Named{Name: "own"}, Bit: 48})
		sets := spec.Domain("queue").Sets
		set := sets[slices.IndexFunc(sets, func(s *model.FieldSet) bool { return s.Name == name })]
		set.Fields = append(set.Fields, &model.Field{
			Named: model.Named{Name: "extra"}, Type: "u32", Needs: needs, Presence: model.Presence{Kind: model.Flagged},
		})
	}
}

func TestOptionWithoutAFormatStaysOutOfTheRows(t *testing.T) {
	spec := project(t)
	addToSet("job_options", "own")(spec)
	p, err := New(spec)
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(p.StoredSet("job_options").Fields, func(f *Field) bool { return f.Name == "extra" }) {
		t.Error("a schedule would take the option for one that it stores")
	}
}

func TestFieldThatARowCouldNotKeepIsRejected(t *testing.T) {
	add := func(typ, needs, bound string) func(*model.Spec) {
		return func(spec *model.Spec) {
			job := spec.Domain("queue").StoredFields[0]
			job.Fields = append(job.Fields, &model.Field{
				Named: model.Named{Name: "extra"}, Type: typ, Needs: needs, Bound: bound,
				Presence: model.Presence{Kind: model.TailFlagged},
			})
		}
	}
	for want, change := range map[string]func(*model.Spec){
		"job_control has no format, so the broker would forget priority": func(spec *model.Spec) {
			spec.Capability("job_control").Format = 0
		},
		"stored_job has no place for extra":                   addToSet("job_options", "flows"),
		"stored_policy has no place for extra":                addToSet("policy_settings", ""),
		"own has no format, so the broker would forget extra": addToSet("policy_settings", "own"),
		"older nodes could not read the stored field extra":   add("u32", "lifecycle", ""),
		"a row cannot hold the type of extra":                 add("bytes", "flows", "queue_group_bytes_max"),
		"an operator could lower the limit of extra":          add("string", "flows", "queue_bytes_max"),
	} {
		spec := project(t)
		change(spec)
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
