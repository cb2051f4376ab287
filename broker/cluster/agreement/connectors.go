package agreement

import (
	"maps"
	"slices"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// The default of protect_connectors is off in release 0.5.0, and on after it. An upgrade is no difference, so the setting
// is compared only among later releases (CL-20). They send it in Report.Connectors, which 0.5.0 does not read.

var connectorsKey = GroupAuthentication + "/" + settings.SettingProtectConnectors.Name

// reportedSettings returns this node's digests, with an earlier node's protect_connectors in place of its own, so that
// that node finds no difference either. The lock is held.
func (t *Table) reportedSettings() Digests {
	reported := maps.Clone(t.settings)
	delete(reported, connectorsKey)
	for _, name := range slices.Sorted(maps.Keys(t.peers)) {
		if p := t.peers[name]; reported != nil && !p.comparesConnectors && p.settings[connectorsKey] != "" {
			reported[connectorsKey] = p.settings[connectorsKey]
			break
		}
	}
	return reported
}

// ownSettings returns the digests of the report's sender, without what it repeats for an earlier node.
func (r Report) ownSettings() Digests {
	if r.Connectors == "" {
		return r.Settings
	}
	own := Digests{}
	maps.Copy(own, r.Settings)
	own[connectorsKey] = r.Connectors
	return own
}
