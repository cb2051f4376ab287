package agreement

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// CL-20: nodes of release 0.5.0 may have set limits that an upgraded node cannot set. That is reported until they are
// upgraded too, and stops nothing.
func TestRemovedLimitsOfOlderNodesAreOnlyReported(t *testing.T) {
	upgraded, older := Digests{}, Digests{}
	older.add(GroupLimits, "queue_finishing_bytes_max", "1000")
	older.add(GroupLimits, "queue_value_excess_bytes_max", "1000")
	names := []string{"a", "b", "c"}
	a := NewTable("a", clock.NewManual(time.Unix(1_800_000_000, 0)), time.Second, upgraded)
	a.Observe(names, names)
	hear := func(name string, d Digests) {
		a.Hear(name, Report{Process: uint64(name[0]), Wall: a.Report().Wall, Settings: d})
	}
	expect := func(differences int) {
		t.Helper()
		if found := a.Differences(); len(found) != differences || a.Outvoted() {
			t.Errorf("%+v, want %d differences; outvoted: %t", found, differences, a.Outvoted())
		}
	}
	hear("b", older)
	hear("c", older)
	expect(2)
	hear("b", upgraded)
	expect(2)
	hear("c", upgraded)
	expect(0)
}
