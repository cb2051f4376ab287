package breaking

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
)

func TestEndpointsKeepWhatHTTPClientsUse(t *testing.T) {
	const (
		request = "request: {defaults: {delay: 1s}}"
		send    = "    send: {operation: enqueue, custom: true, reply: {}, " + request + "}\n"
		follow  = "    follow: {streams: events, request: {add: {id: {type: string, bound: route_bytes_max}}}}\n"
	)
	api := replace{queue, "\noperations:\n", "\nhttp:\n  endpoints:\n" + send + follow + "operations:\n"}
	released := edited(t, api)
	// Independent edits share a comparison. Each has its finding as its key, and an addition has none.
	for _, changes := range []map[string]replace{{
		"queue.send is removed":      {queue, "send: {operation", "post: {operation"},
		"changes how it streams":     {queue, "streams: events", "streams: upload"},
		"changes its name or status": {"errors.yaml", "code: 1006,", "code: 1006, http_status: 409,"},
		"id changes its type":        {queue, "id: {type: string", "id: {type: long"},
	}, {
		"body is removed":           {queue, "{defaults:", "{hide: [body], defaults:"},
		"delay changes its default": {queue, "delay: 1s", "delay: 2s"},
		"message_id is removed":     {queue, "reply: {},", "reply: {rename: {message_id: id}},"},
		"more is new and required":  {queue, "add: {id:", "add: {more: {type: long, required: true}, also: {type: long}, id:"},
	}, {
		"message_id may be absent": {queue, "reply: {},", "reply: {optional: [message_id]},"},
		"delay becomes required":   {queue, request, "request: {require: [delay]}"},
		"id gets a tighter limit":  {queue, "route_bytes_max}}}}", "route_segments_max}}}}"},
	}} {
		found, err := Compare(released, edited(t, slices.AppendSeq([]replace{api}, maps.Values(changes))...))
		if err != nil || len(found) != len(changes) {
			t.Errorf("got %v, %v, want %d findings", found, err, len(changes))
		}
		for want := range changes {
			if !slices.ContainsFunc(found, func(f Finding) bool { return f.Rule == HTTP && strings.Contains(f.Problem, want) }) {
				t.Errorf("no finding says %q", want)
			}
		}
	}
}

func TestOnlyAnOpenEnumerationOfAReplyGainsValues(t *testing.T) {
	for _, closed := range []bool{true, false} {
		var specs [2]*model.Spec
		for i := range specs {
			spec, _, err := load.Load("../../../spec/fitz.yaml")
			if err != nil {
				t.Fatal(err)
			}
			if !closed {
				spec.Domain("queue").HTTP.ClosedEnums = nil
			}
			specs[i] = spec
		}
		gate := find(specs[1].Domain("queue").Enums, func(e *model.Enum) bool { return e.Name == "gate" })
		added := *gate.Values[0]
		added.Name, added.Value = "later", 99
		gate.Values = append(gate.Values, &added)

		found, err := Compare(specs[0], specs[1])
		rejected := slices.ContainsFunc(found, func(f Finding) bool { return f.Rule == HTTP && strings.Contains(f.Problem, "gate.later") })
		if err != nil || rejected != closed {
			t.Errorf("closed %v: got %v, %v", closed, found, err)
		}
		api, err := resolveAPI(specs[1])
		if err != nil {
			t.Fatal(err)
		}
		if document, err := api.OpenAPI(); err != nil || strings.Contains(string(document), `"later"`) != closed {
			t.Errorf("closed %v: the document differs (%v)", closed, err)
		}
	}
}
