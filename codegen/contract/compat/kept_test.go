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
queues:
  orders: {route: "queue://a/b/orders", job: Order}
  packing: {route: "queue://a/b/packing", job: Order}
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

func TestServicesThatWriteATypeAgainNeedAnOrderOnlyForWhatTheyReject(t *testing.T) {
	const services = `keys: {last: {route: kv://a/b/c, value: Order}}
services:
  s: {consumes: [orders], sends: [packing], writes: [last], publishes: [news]}
  t: {consumes: [packing], sends: [orders], writes: [last]}
`
	closed := strings.Replace(pipeline, "x-open: true, ", "", 1)
	field := strings.NewReplacer("{item:", "{to: {type: string}, item:")
	variant := strings.NewReplacer("#Iban", "Iban", `Card"}]`, `Card"}, {$ref: "#/types/Iban"}]`)
	for name, c := range map[string]struct {
		old    string
		change *strings.Replacer
		want   string
	}{
		"field":        {pipeline, field, " => [] []"},
		"open variant": {pipeline, variant, " => [] []"},
		"closed variant": {closed, variant,
			"orders job.pay [s]; packing job.pay [t]; last value.pay [s t]; news body.pay [] => [] [s t]"},
	} {
		report := compare(t, parse(t, c.old+services), parse(t, c.change.Replace(c.old)+services))
		if got := summary(report); got != c.want || report.Breaks() {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, c.want)
		}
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
