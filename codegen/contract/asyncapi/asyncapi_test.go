package asyncapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract"
)

// awkward has what the other contracts lack: names that resemble added ones, and text that resembles references.
const awkward = `
contract: awkward
format: 1
description: "See #/types/Node"
types:
  Node:
    type: object
    x-retired: [old]
    properties:
      children: {type: array, items: {$ref: "#/types/Node"}}
      $ref: {type: string}
      free: {x-json: true, description: Anything}
      size: {$ref: "#/types/Size", description: How large}
  Size: {type: string, enum: [s, m]}
queues:
  a: {route: "queue://x/{size}/{free}", parameters: {size: Size}, job: Node, result: Node}
  a_reply: {route: "queue://y/b?/c#%3F", job: Size}
streams: {log: {route: "stream://x/b/c", record: Size}}
consumers: {fed: {route: "queue://z/b/c", of: log}}
schedules:
  s: {route: "schedule://x/b/c/d", cron: "@daily", to: a, parameters: {size: s, free: f}, job: {$ref: missing.json}}
services:
  schedules: {sends: [a], awaits: [a, a_reply], consumes: [a, a_reply], manages: [a, fed]}
  idle: {}
`

func documents(t *testing.T) (all []map[string]any) {
	t.Helper()
	sources := []string{awkward, "contract: empty\nformat: 1\n"}
	for _, name := range []string{"shop", "probe"} {
		source, err := os.ReadFile("../testdata/" + name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		sources = append(sources, string(source))
	}
	for _, source := range sources {
		c, found := contract.Parse("test.yaml", []byte(source))
		if found != nil {
			t.Fatal(found)
		}
		all = append(all, Document(c, "1"))
		for _, s := range c.Services {
			all = append(all, ServiceDocument(s, "1"))
		}
	}
	return all
}

func TestDocumentDescribesTheContract(t *testing.T) {
	text, err := json.Marshal(documents(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`"description":"See #/types/Node"`,
		`"size":{"allOf":[{"$ref":"#/components/schemas/Size"}],"description":"How large"}`,
		`"parameters":{"free":{},"size":{"enum":["s","m"]}}`,
		`"web.awaits.mail":{"action":"receive","channel":{"$ref":"#/channels/mail.reply"}`,
		`"web.calls.reserve":{"action":"send","channel":{"$ref":"#/channels/reserve"},"reply":`,
		`"billing.consumes.invoices":{"action":"receive"`,
		`"kind":{"const":"placed","type":"string"}},"required":["kind","items"]`,
		`"messageId":{"format":"int64","type":"integer"}`,
		`"attachment":{"contentEncoding":"base64","format":"byte","type":"string"}`,
		`"address":"queue://y/b%3F/c%23%253F"`,
		`"x-fitz-route":"queue://y/b?/c#%3F"`,
		`"schedules.manages.a":{"action":"send","channel":{"$ref":"#/channels/a"},"tags"`,
		`"schedules.manages.fed":{"action":"send","channel":{"$ref":"#/channels/fed"},"messages":[]`,
		`"free":{"description":"Anything","x-json":true}`,
		`"cron":"0 7 * * *"`,
		`"job":"{\"$ref\":\"missing.json\"}"`,
		`"patternProperties":{"^\\$ref$":{"type":"string"}}`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the documents lack %s", want)
		}
	}
}

func TestDocumentOfAServiceHasOnlyWhatItUses(t *testing.T) {
	want := map[any]string{
		"mailer": "[receive mailer.consumes.mail] [mail mail.reply] [Mail Receipt]",
		"billing": "[receive billing.consumes.invoices send billing.publishes.low_stock receive billing.serves.reserve " +
			"send billing.writes.stock] [invoices low_stock reserve reserve.reply stock] [Cancelled OrderEvent Placed Stock]",
		"idle": "[] [] []",
	}
	names := func(o any) []string { return slices.Sorted(maps.Keys(o.(object))) }
	for _, d := range documents(t) {
		title := d["info"].(object)["title"]
		var operations []any
		for _, name := range names(d["operations"]) {
			operations = append(operations, d["operations"].(object)[name].(object)["action"], name)
		}
		got := fmt.Sprint(operations, names(d["channels"]), names(d["components"].(object)["schemas"]))
		if expected, ok := want[title]; ok && got != expected {
			t.Errorf("%s:\ngot  %s\nwant %s", title, got, expected)
		}
		delete(want, title)
	}
	if len(want) > 0 {
		t.Errorf("no documents for %v", want)
	}
}
