package wiretest

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const jobs = "queue://r/a/q"

func encoded(t *testing.T, m interface{ AppendValue([]byte) ([]byte, error) }) []byte {
	t.Helper()
	value, err := m.AppendValue(nil)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// A carrier's element may name only the later fields of its item's variant. Any other would be ignored.
func TestLaterFieldOfAnotherVariantIsRejected(t *testing.T) {
	send := wire.CommitPart{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: jobs}}
	complete := wire.CommitPart{Kind: wire.CommitPartKindComplete, Complete: wire.CommitPartComplete{Route: jobs}}
	grouped, withToken := send, complete
	grouped.Send.Group, grouped.Send.HasGroup = "g", true
	withToken.Complete.Token, withToken.Complete.HasToken = 7, true
	request := func(part wire.CommitPart) []byte {
		return encoded(t, &wire.CommitApplyRequest{Parts: []wire.CommitPart{part}})
	}
	for name, c := range map[string]struct{ plain, extended, other wire.CommitPart }{
		"the group of a completion": {send, grouped, complete},
		"the token of a send":       {complete, withToken, send},
	} {
		carrier, found := bytes.CutPrefix(request(c.extended), request(c.plain))
		if !found || len(carrier) == 0 {
			t.Fatalf("%s: the carrier does not follow the request", name)
		}
		var view wire.CommitApplyRequestView
		if err := view.DecodeValue(append(request(c.plain), carrier...)); err != nil {
			t.Errorf("%s, in its own variant: %v", name, err)
		}
		if view.DecodeValue(append(request(c.other), carrier...)) == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

// An outbox fills its requests by EntrySize, so one that is too small makes a batch that cannot be sent. The options are
// found by reflection, so that a new one is tested too.
func TestEntrySizeCoversEveryOption(t *testing.T) {
	size := func(entries ...wire.QueueEntry) int {
		return len(encoded(t, &wire.QueueEnqueueBatchRequest{Route: jobs, Entries: entries}))
	}
	var all wire.QueueEntry
	check := func(name string, e wire.QueueEntry) {
		if added := size(wire.QueueEntry{}, e) - size(wire.QueueEntry{}); added > sdk.EntrySize(&e) {
			t.Errorf("an entry with %s adds %d bytes, and its EntrySize is %d", name, added, sdk.EntrySize(&e))
		}
	}
	for _, flag := range reflect.VisibleFields(reflect.TypeOf(all)) {
		name, isFlag := strings.CutPrefix(flag.Name, "Has")
		if !isFlag {
			continue
		}
		var one wire.QueueEntry
		for _, e := range []*wire.QueueEntry{&one, &all} {
			entry := reflect.ValueOf(e).Elem()
			entry.FieldByName(flag.Name).SetBool(true)
			setSample(t, entry.FieldByName(name))
		}
		check(name, one)
		if sdk.EntryNeeds(&one) != 0 && sdk.EntrySize(&one) <= sdk.EntrySize(&wire.QueueEntry{}) {
			t.Errorf("EntrySize ignores %s", name)
		}
	}
	check("every option", all)
}

// setSample gives an option a value that is valid and not zero.
func setSample(t *testing.T, option reflect.Value) {
	text := strings.Repeat("x", 100)
	switch value := option.Addr().Interface().(type) {
	case *string:
		*value = text
	case *bool:
		*value = true
	case *int32:
		*value = 1
	case *uint32, *uint64:
		option.SetUint(1)
	case *[]wire.QueueHeader:
		*value = []wire.QueueHeader{{Key: "name", Value: text}}
	default:
		t.Fatalf("no sample of %s", option.Type())
	}
}
