package agreement

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// CL-20
func TestUpgradeIsNoDifferenceInProtectConnectors(t *testing.T) {
	digests := func(value string) Digests {
		d := Digests{}
		d.add(GroupFamilies, "families", "1")
		d.add(GroupAuthentication, "protect_connectors", value)
		return d
	}
	names := []string{"a", "b", "c"}
	node := func(name, value string) *Table {
		table := NewTable(name, clock.NewManual(time.Unix(1_800_000_000, 0)), time.Second, digests(value))
		table.Observe(names, names)
		return table
	}
	for _, before := range []string{"", "true"} { // as release 0.5.0 sends off and on
		for _, after := range []string{"false", "true"} {
			a, b := node("a", after), node("b", after)
			for _, table := range []*Table{a, b} {
				table.Hear("c", Report{Process: 3, Wall: a.Report().Wall, Settings: digests(before)})
			}
			a.Hear("b", b.Report())
			seenByOlder := map[string]Digests{"a": a.Report().Settings, "b": b.Report().Settings, "c": digests(before)}
			for name, d := range seenByOlder {
				if found := mostCommon(seenByOlder).differences(name, d); len(found) > 0 {
					t.Errorf("from %q to %q, the older node finds %+v", before, after, found)
				}
			}
			if found := a.Differences(); len(found) > 0 {
				t.Errorf("from %q to %q, an upgraded node finds %+v", before, after, found)
			}

			a.Hear("c", node("c", after).Report()) // b still repeats the older node's digest
			if found := a.Differences(); len(found) > 0 {
				t.Errorf("from %q to %q, after the upgrade: %+v", before, after, found)
			}
			a.Hear("c", node("c", "other").Report())
			if found := a.Differences(); len(found) != 1 || found[0].Node != "c" || found[0].Setting != "protect_connectors" {
				t.Errorf("from %q to %q, a real difference gives %+v", before, after, found)
			}
		}
	}
}
