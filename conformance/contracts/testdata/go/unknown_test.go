package main

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/.task/contracts/go/gen/probe"
)

// decode reads a body as a web handler does, inside a struct of the program's own.
func decode[T any](body string) (T, error) {
	var request struct{ Body T }
	err := json.NewDecoder(strings.NewReader(`{"Body":` + body + "}")).Decode(&request)
	return request.Body, err
}

func mustDecode[T any](t *testing.T, body string) T {
	t.Helper()
	value, err := decode[T](body)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func expectJSON(t *testing.T, value any, want string) {
	t.Helper()
	if got, err := json.Marshal(value); string(got) != want {
		t.Errorf("wrote %s, want %s: %v", got, want, err)
	}
}

func TestUnknownMembersSurviveAChangeThroughEncodingJSON(t *testing.T) {
	read := mustDecode[probe.All](t, `{"z": {"b": 1.10, "a": 2}, "from":"a", "tags":[], "id":"x", "pay":{"kind":"card","last4":"1","cvc":7}}`)
	changed := read
	card := changed.Pay.Value.(probe.Card)
	card.Last4 = "2"
	changed.From, changed.ID, changed.Pay = "b", nil, &probe.Pay{Value: &card}
	expectJSON(t, changed, `{"from":"b","tags":[],"pay":{"kind":"card","last4":"2","cvc":7},"z":{"b":1.10,"a":2}}`)
	changed.Unknown_, changed.Pay = "", nil
	expectJSON(t, changed, `{"from":"b","tags":[]}`)
}

func TestUnknownMembersNeverReplaceDeclaredOrRetiredOnes(t *testing.T) {
	expectJSON(t, probe.All{From: "a", Unknown_: `{"from":"b","id":"c","gone":1,"new":2}`}, `{"from":"a","tags":[],"new":2}`)
	expectJSON(t, probe.Cash{Unknown_: `{"kind":"card"}`}, `{"kind":"cash"}`)
}

func TestValuesWithoutUnknownMembersEqualTheirLiterals(t *testing.T) {
	if up := mustDecode[probe.Up](t, `{"type":"up","by":1}`); up != (probe.Up{By: 1}) {
		t.Errorf("read %+v", up)
	}
	if all := mustDecode[probe.All](t, `{"from":"a","tags":[],"id":null,"gone":1}`); !reflect.DeepEqual(all, probe.All{From: "a", Tags: []string{}}) {
		t.Errorf("read %+v", all)
	}
	if mustDecode[probe.Pay](t, `{"kind":"cash","a":1,"b":[2]}`) != mustDecode[probe.Pay](t, `{"b": [ 2 ], "kind":"cash","a":1}`) {
		t.Error("the order and spacing of unknown members matter")
	}
}

func TestEncodingJSONNeedsBase64AndTags(t *testing.T) {
	if all := mustDecode[probe.All](t, `{"from":"a","tags":[],"data":"AP8="}`); string(all.Data) != "\x00\xff" {
		t.Errorf("read %q", all.Data)
	}
	for _, member := range []string{`"data":"plain text"`, `"pay":{"last4":"1"}`, `"pay":{"kind":{}}`, `"cards":[{"kind":[],"last4":"1"}]`, `"move":{}`} {
		if _, err := decode[probe.All](`{"from":"a","tags":[],` + member + "}"); err == nil {
			t.Errorf("%s is accepted", member)
		}
	}
}
