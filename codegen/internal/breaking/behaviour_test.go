package breaking

import (
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"
)

func TestChangedBehaviourIsFound(t *testing.T) {
	old := newPeer(t, release(t))
	for problem, test := range map[string]struct {
		edit   replace
		breaks Peers
	}{
		"read_only of enqueue changes from not set to true": {replace{queue, "message: 200\n", "message: 200\n    read_only: true\n"}, OldBroker},
		"read_only of query changes from true to not set":   {replace{lease, "    read_only: true\n", ""}, OldClient},
		"idempotent of acquire changes from [owner_id, route, session] to not set": {
			replace{lease, "    idempotent: {by: [session, route, owner_id]}\n", ""}, OldClient},
		"to [owner_id, route]":                      {replace{lease, "[session, route, owner_id]", "[route, owner_id]"}, Both},
		"deferred of acquire":                       {replace{lease, "    deferred: {", "    # {"}, Both},
		"from [already_queued, queued] to [queued]": {replace{lease, "[queued, already_queued]", "[queued]"}, Both},
		"deferred.cancellable of acquire":           {replace{lease, "cancellable: true", "cancellable: false"}, OldClient},
		"parks of enqueue":                          {replace{queue, "message: 200\n", "message: 200\n    parks: true\n"}, Both},
		"overflow of notify":                        {replace{lease, "overflow: end_registration", "overflow: count"}, Both},
		"format of acquired_at":                     {replace{lease, " format: rfc3339_ms,", ""}, Both},
		"format of body":                            {replace{queue, "name: body,", "name: body, format: json,"}, Both},
		"unit of delay changes from s to not set":   {replace{queue, "delay, type: u64, unit: s", "delay, type: u64"}, Both},
		`the reason "evicted"`:                      {replace{lease, "text: evicted", "text: dropped"}, OldClient},
	} {
		t.Run(problem, func(t *testing.T) {
			found := compareVersions(old.version, newPeer(t, edited(t, test.edit)).version)
			if len(found) != 1 {
				t.Fatalf("want one finding, got %v", found)
			}
			if f := found[0]; f.Rule != Meaning || f.Breaks != test.breaks || !strings.Contains(f.Problem, problem) || !f.Witness.differs() {
				t.Errorf("want a break of %s, got:\n%s", test.breaks, f)
			}
		})
	}
}

func TestKeptBehaviourPasses(t *testing.T) {
	current := edited(t, newCapability,
		// Keys that refer to a renamed value, operation, field or message.
		replace{lease, "      queued:", "      waiting:"}, replace{lease, "[queued, already_queued]", "[already_queued, waiting]"},
		replace{lease, "  acquire:", "  take:"}, replace{lease, "reply: acquire", "reply: take"},
		replace{lease, "name: kind,", "name: result,"}, replace{lease, "field: kind", "field: result"},
		replace{lease, "  notify:", "  hint:"}, replace{lease, "registers: notify", "registers: hint"},
		// Only a client that knows the new option can be parked.
		appendField(queue, enqueueDelay, "{name: wait, type: u8, presence: tail_flag, needs: fresh}"),
		replace{queue, "message: 200\n", "message: 200\n    parks: true\n"})
	for _, f := range compareVersions(newPeer(t, release(t)).version, newPeer(t, current).version) {
		t.Error(f)
	}
}

func TestRenamedFieldsPass(t *testing.T) {
	old := newPeer(t, release(t))
	e := &editor{t: t, files: sourcesOf(old.Spec), docs: map[string]*yaml.Node{}}
	for _, d := range old.Domains {
		e.domain = d.Name
		for _, list := range e.nodes(func(n *yaml.Node) bool { return n.Kind == yaml.SequenceNode }) {
			for i, field := range list.Content {
				if plain(field) {
					e.rename(list, i)
				}
			}
		}
	}
	cur := e.peer()
	if by := cur.Domain("notice").Operation("unsubscribe").Idempotent; !slices.Contains(by, "renamed_subscription_id") {
		t.Errorf("notice.unsubscribe is idempotent by %q, without the renamed field", by)
	}
	for _, f := range compareVersions(old.version, cur.version) {
		t.Error(f)
	}
}
