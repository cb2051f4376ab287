package agreement

import (
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// The groups of what the nodes compare.
const (
	GroupClock          = "clock"
	GroupAuthentication = "authentication"
	GroupFamilies       = "families"
	GroupRetention      = "retention"
	GroupQuotas         = "quotas"
	GroupLimits         = "limits"
	GroupZoneData       = "zone_data"
	GroupDomains        = "domains"
	GroupListeners      = "listeners"
)

// Digests has a digest of each setting, by "group/setting". A setting that is empty or has its
// default may be missing. A map is not changed once a Table has it.
type Digests map[string]string

// add records the digest of a value, unless that is empty.
func (d Digests) add(group, setting, value string) {
	if value == "" {
		return
	}
	size := 8
	if group == GroupAuthentication { // so short that countless secrets share it, and it confirms no guess
		size = 2
	}
	sum := sha256.Sum256([]byte(setting + "\x00" + value))
	d[group+"/"+setting] = hex.EncodeToString(sum[:size])
}

// settingKey matches the keys that are compared. A peer's key reaches logs and metric labels.
var settingKey = regexp.MustCompile(`^[a-z_]{1,32}/[a-z0-9_]{1,64}$`)

// mostCommon returns for each setting the digest that most nodes have, which is empty if they lack
// it. A tie goes to the node with the first name, so that all nodes name the same difference.
func mostCommon(byNode map[string]Digests) Digests {
	names, usual := slices.Sorted(maps.Keys(byNode)), Digests{}
	for _, digests := range byNode {
		for key := range digests {
			if _, done := usual[key]; done {
				continue
			}
			votes := map[string]int{}
			for _, name := range names {
				votes[byNode[name][key]]++
			}
			winner := slices.MaxFunc(names, func(a, b string) int { return votes[byNode[a][key]] - votes[byNode[b][key]] })
			usual[key] = byNode[winner][key]
		}
	}
	return usual
}

// differences lists the settings in which a node's digests are not the usual ones.
func (d Digests) differences(node string, other Digests) (all []Difference) {
	for _, key := range slices.Sorted(maps.Keys(d)) {
		if other[key] != d[key] && settingKey.MatchString(key) {
			group, setting, _ := strings.Cut(key, "/")
			all = append(all, Difference{Node: node, Group: group, Setting: setting})
		}
	}
	return all
}

// sharingRetention counts the peers that have this node's retention rules. The lock is held.
func (t *Table) sharingRetention(peers []*peer) (count int) {
	for _, p := range peers {
		if p.settings[retentionKey] == t.settings[retentionKey] {
			count++
		}
	}
	return count
}

// Outvoted reports whether no majority is known to have this node's retention rules (CL-23).
func (t *Table) Outvoted() bool { return t.verdict.Load().outvoted }
