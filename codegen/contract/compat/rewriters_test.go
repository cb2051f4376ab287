package compat_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract/compat"
)

const pipeline = `contract: shop
format: 1
types:
  Card: {type: object, required: [kind], properties: {kind: {const: card}}}
  #Iban: {type: object, required: [kind], properties: {kind: {const: iban}}}
  Pay: {x-open: true, oneOf: [{$ref: "#/types/Card"}]}
  Order: {type: object, properties: {item: {type: string}, pay: {$ref: "#/types/Pay"}}}
  Batch: {type: object, properties: {orders: {type: array, items: {$ref: "#/types/Order"}}}}
  Note: {type: object}
queues:
  orders: {route: "queue://a/b/orders", job: Order}
  packing: {route: "queue://a/b/packing", job: Order}
  batches: {route: "queue://a/b/batches", job: Batch}
  notes: {route: "queue://a/b/notes", job: Note}
  quotes: {route: "queue://a/b/quotes", job: Order, result: Order}
streams: {log: {route: "stream://a/b/log", record: Order}}
calls: {place: {route: "rpc://a/place", request: Order, response: Note}}
notices: {news: {route: "notice://a/news", body: Order}}
`

func summary(r compat.Report) string {
	var lines []string
	for _, f := range r.Findings {
		lines = append(lines, fmt.Sprintf("%s %s%s %v", f.Entry, f.Part, f.Path, f.First))
	}
	stages, circular := r.Order()
	return fmt.Sprint(strings.Join(lines, "; "), " => ", stages, circular)
}

func TestServicesThatWriteATypeAgainAreDeployedFirst(t *testing.T) {
	field := strings.NewReplacer("{item:", "{to: {type: string}, item:")
	variant := strings.NewReplacer("#Iban", "Iban", `Card"}]`, `Card"}, {$ref: "#/types/Iban"}]`)
	const web, key, none = "services:\n  web: {sends: [orders]}\n  ", "keys: {last: {route: kv://a/b/c, value: Order}}\n", " => [] []"
	for name, c := range map[string]struct {
		change     *strings.Replacer
		rest, want string
	}{
		"field":          {field, web + "s: {consumes: [orders], sends: [packing]}", "orders job.to [s] => [[s] [web]] []"},
		"variant":        {variant, web + "s: {consumes: [orders], sends: [packing]}", "orders job.pay [s] => [[s] [web]] []"},
		"replaces":       {field, web + "s: {consumes: [orders], manages: [packing]}", "orders job.to [s] => [[s] [web]] []"},
		"finds a result": {field, "services: {s: {manages: [quotes], sends: [orders]}}", "quotes result.to [s] => [[s]] []"},
		"only reads":     {field, web + "s: {consumes: [orders]}", none},
		"another type":   {variant, web + "s: {consumes: [orders], sends: [notes]}", none},
		"chain": {field, web + "s: {consumes: [orders], sends: [packing]}\n  t: {consumes: [packing], appends: [log]}",
			"orders job.to [s]; packing job.to [t] => [[t] [s] [web]] []"},
		"into a list":   {field, web + "s: {consumes: [orders], sends: [batches]}", "orders job.to [s] => [[s] [web]] []"},
		"out of a list": {field, web + "s: {consumes: [batches], sends: [packing]}", "batches job.orders[].to [s] => [[s]] []"},
		"as the result": {field, "services: {web: {sends: [quotes], awaits: [quotes]}, s: {consumes: [quotes]}}",
			"quotes job.to [s] => [[s] [web]] []"},
		"from a call": {field, "services: {web: {calls: [place]}, s: {serves: [place], sends: [orders]}}",
			"place request.to [s] => [[s] [web]] []"},
		"field in a notice":   {field, web + "s: {consumes: [orders], publishes: [news]}", none},
		"variant in a notice": {variant, web + "s: {consumes: [orders], publishes: [news]}", "orders job.pay [s] => [[s] [web]] []"},
		"into a key": {field, key + web + "s: {consumes: [orders], writes: [last]}",
			"orders job.to [s]; last value.to [s] => [[s] [web]] []"},
		"variant in a key": {variant, key + "services: {s: {writes: [last]}, t: {writes: [last]}}", "last value.pay [s t] => [] [s t]"},
	} {
		t.Run(name, func(t *testing.T) {
			report := compare(t, parse(t, pipeline+c.rest), parse(t, c.change.Replace(pipeline)+c.rest))
			if got := summary(report); got != c.want || report.Breaks() {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestManyNewFieldsHideNoServiceThatWritesATypeAgain(t *testing.T) {
	const services = "services: {s: {consumes: [batches], sends: [batches]}, t: {consumes: [batches], sends: [packing]}}"
	var fields string
	for i := range 60 {
		fields += fmt.Sprintf("f%d: {type: string}, ", i)
	}
	now := strings.NewReplacer("{orders: {", "{"+fields+"orders: {", "{item:", "{to: {type: string}, item:").Replace(pipeline)
	report := compare(t, parse(t, pipeline+services), parse(t, now+services))
	if stages, _ := report.Order(); len(report.Findings) != 50 || fmt.Sprint(stages, report.Abridged) != "[[t] [s]] [batches]" {
		t.Errorf("%d findings, order %v, abridged %v", len(report.Findings), stages, report.Abridged)
	}
}

func TestChangeBetweenBytesAndAStringIsABreak(t *testing.T) {
	const bytes = "{type: string, contentEncoding: base64}"
	for _, entry := range []string{
		"keys: {e: {route: kv://a/b/c, value: T}}", "notices: {e: {route: notice://a/b, body: T}}",
	} {
		source := "contract: a\nformat: 1\ntypes: {E: {enum: [abcd]}, T: {type: object, properties: {f: %s}}}\n" + entry
		for _, text := range []string{"{type: string}", `{$ref: "#/types/E"}`} {
			for _, c := range [][2]string{{bytes, text}, {text, bytes}} {
				if !compare(t, parse(t, fmt.Sprintf(source, c[0])), parse(t, fmt.Sprintf(source, c[1]))).Breaks() {
					t.Errorf("%s to %s passes in %s", c[0], c[1], entry)
				}
			}
		}
	}
}
