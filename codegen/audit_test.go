package codegen

import "testing"

// This is a test and no rule of fitzgen check, because released specifications and users' own domains lack
// the key and must still load.
func TestEveryOperationAndAdminPathDeclaresItsAudit(t *testing.T) {
	spec := loadSpec(t)
	for _, d := range spec.Domains {
		if spec.UserRanges.Domains.Has(d.Number) {
			continue
		}
		for _, op := range d.Operations {
			if op.Audit == nil {
				t.Errorf("%v: %s.%s lacks the key audit; give it an event if it removes data or outlives its session, or else none",
					op.Pos, d.Name, op.Name)
			}
		}
	}
	for _, p := range spec.Admin.Paths {
		if p.Audit == "" {
			t.Errorf("%v: %s lacks the key audit", p.Pos, p.Path)
		}
	}
}
