package compat_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/compat"
	"github.com/fitzwire/fitz/codegen/contract/compat/compattest"
)

var seeds = flag.Uint64("seeds", 150, "the number of random edits")

func parse(t testing.TB, source string) *contract.Contract {
	t.Helper()
	c, found := contract.Parse("test.yaml", []byte(source))
	if found != nil {
		t.Fatal(found)
	}
	return c
}

func compare(t testing.TB, old, now *contract.Contract) compat.Report {
	t.Helper()
	report, err := compat.Compare(old, now)
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func TestVerdictsOfEachKindOfChange(t *testing.T) {
	source, err := os.ReadFile("../testdata/shop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	type edits = []string // pairs of what to replace and with what
	retire := edits{"      attachment: {type: string, contentEncoding: base64}\n", "    x-retired: [attachment]\n"}
	closed := edits{"    x-open: true\n", ""}
	oneVariant := edits{`, {$ref: "#/types/Cancelled"}`, "", `  Cancelled:
    type: object
    required: [kind]
    properties: {kind: {const: cancelled}, reason: {type: string}}
`, ""}
	retireVariant := append(edits{"x-open: true", "x-open: true\n    x-retired: [cancelled]"}, oneVariant...)
	notInKey := edits{"value: Stock", "value: Region", "response: Stock", "response: Region"}
	with := func(more ...string) edits { return append(more, notInKey...) }
	for name, c := range map[string]struct {
		old, now edits
		want     string
	}{
		"nothing":          {},
		"renamed names":    {now: edits{"Mail", "Letter", "low_stock", "shortage", "{order}", "{id}"}},
		"names in code":    {now: edits{"from: {", "from: {x-name: sender, ", "[eu, us]", "[eu, us], x-names: {eu: europe}", "{const:", "{x-name: type, const:"}},
		"optional field":   {now: edits{"      from: {", "      cc: {type: string}\n      from: {"}},
		"new open variant": {old: oneVariant},
		"retired field":    {now: retire},
		"retired variant":  {now: retireVariant},
		"new result":       {old: edits{"    result: Receipt\n", ""}},
		"renamed field":    {now: edits{"attachment:", "file:"}, want: "break mail job.attachment []"},
		"required field": {now: edits{"[from, to]", "[from, to, attachment]", "schedules:", "x-schedules:"},
			want: "break mail job.attachment []"},
		"now optional":    {now: edits{"[from, to]", "[from]"}, want: "readers first mail job.to [mailer]"},
		"wider result":    {old: edits{"format: int64", "format: int32"}, want: "readers first mail result.messageId [web]"},
		"narrower result": {now: edits{"format: int64", "format: int32"}, want: "break mail result.messageId []"},
		"lost result":     {now: edits{"    result: Receipt\n", ""}, want: "break mail result []"},
		"name returns":    {old: retire, want: "break mail job.attachment []"},
		"name forgotten":  {old: retire, now: edits{retire[0], ""}, want: "break mail job []"},
		"lost variant":    {now: oneVariant, want: "break orders record []; break invoices job []"},
		"closed on retired": {old: retireVariant, now: append(edits{"x-open: true", "x-retired: [cancelled]"}, oneVariant...),
			want: "break orders record []; break invoices job []"},
		"new closed variant": {old: slices.Concat(closed, oneVariant), now: closed,
			want: "readers first orders record [billing]; readers first invoices job [billing]"},
		"field of a key": {now: edits{"{item: {", "{note: {type: string}, item: {"}},
		"closed":         {now: closed, want: "break orders record []; break invoices job []"},
		"opened":         {old: closed, want: "readers first orders record [billing]; readers first invoices job [billing]"},
		"required in a call": {old: with("[item, count]", "[item]"), now: notInKey,
			want: "writers first reserve request.count [web]; writers first low_stock body.count [billing]"},
		"both in a call": {old: notInKey, now: with("item: {type: string}", "item: {type: boolean}", "body: Stock",
			"body: Region"),
			want: "break reserve request.item []; break reserve request.item []; break low_stock body []; break low_stock body []"},
		"route":      {now: edits{"rpc://shop/reserve", "rpc://shop/book"}, want: "break reserve route []"},
		"stream":     {now: edits{"shop/orders/", "shop/sales/"}, want: "break orders route []; break invoices route []"},
		"lost value": {now: edits{"[eu, us]", "[eu]"}, want: "break mail route []"},
		"new value":  {old: edits{"[eu, us]", "[eu]"}, want: "readers first mail route [mailer]"},
		"lost entry": {now: edits{"notices:", "x-notices:", ", low_stock]", "]", ", publishes: [low_stock]", ""},
			want: "break low_stock route []"},
		"swapped parameters": {old: edits{"shop/orders/{order}", "shop/{year}/{order}"},
			now: edits{"shop/orders/{order}", "shop/{order}/{year}"}, want: "break orders route []"},
		"name moves to a new route": {want: "break old_mail route []", now: edits{"queues:\n  mail:",
			"queues:\n  mail: {route: \"queue://shop/mail2/{region}\", job: Mail}\n  old_mail:"}},
		"lost server":     {now: edits{"serves: [reserve], ", ""}, want: "break reserve route []"},
		"renamed service": {now: edits{"mailer:", "postman:"}},
		"no services":     {now: edits{"services:", "x-services:"}},
		"new entry":       {old: edits{"notices:", "x-notices:", ", low_stock]", "]", ", publishes: [low_stock]", ""}},
	} {
		t.Run(name, func(t *testing.T) {
			version := func(e edits) *contract.Contract { return parse(t, strings.NewReplacer(e...).Replace(string(source))) }
			var got []string
			for _, f := range compare(t, version(c.old), version(c.now)).Findings {
				got = append(got, fmt.Sprintf("%s %s %s%s %v", f.Verdict, f.Entry, f.Part, f.Path, f.First))
			}
			if strings.Join(got, "; ") != c.want {
				t.Errorf("got  %s\nwant %s", strings.Join(got, "; "), c.want)
			}
		})
	}
}

func TestChangeToANamedTypeIsReportedAtItsField(t *testing.T) {
	const fieldLine = 9
	const source = `contract: a
format: 1
types:
  E: {enum: [a]}
  O: {type: object}
  T:
    type: object
    properties:
      f: %s
notices: {n: {route: "notice://a/b", body: T}}`
	const text, enum, object = `{type: string}`, `{$ref: "#/types/E"}`, `{$ref: "#/types/O"}`
	list := func(items string) string { return "{type: array, items: " + items + "}" }
	elsewhere := func(f compat.Finding) bool { return f.Pos.Line != fieldLine }
	for _, c := range [][2]string{{text, enum}, {enum, object}, {object, enum}, {list(text), list(object)}} {
		found := compare(t, parse(t, fmt.Sprintf(source, c[0])), parse(t, fmt.Sprintf(source, c[1]))).Findings
		if len(found) == 0 || slices.ContainsFunc(found, elsewhere) {
			t.Errorf("%s to %s: %+v", c[0], c[1], found)
		}
	}
}

func TestVerdictsOfChangesWithFreeJSON(t *testing.T) {
	const source = `contract: a
format: 1
types:
  O: {type: object, properties: {a: {type: string}}}
  T: {type: object, properties: {f: %s}}
queues: {q: {route: "queue://a/b/c", job: T}}`
	const free, object, data = `{x-json: true}`, `{$ref: "#/types/O"}`, `{type: string, contentEncoding: base64}`
	const freeMap = `{type: object, additionalProperties: {x-json: true}}`
	for _, c := range []struct{ old, now, want string }{
		{free, free, ""},
		{`{type: string}`, free, `readers first {"f":true}`},
		{object, free, `readers first {"f":true}`},
		{freeMap, free, `readers first {"f":true}`},
		{`{type: object, additionalProperties: {type: boolean}}`, freeMap, `readers first {"f":{"key":"?"}}`},
		{free, object, `break {"f":true}`},
		{free, `{type: boolean}`, `break {"f":"?"}`},
		{data, free, `break {"f":"AQ=="}`},
	} {
		var got []string
		for _, f := range compare(t, parse(t, fmt.Sprintf(source, c.old)), parse(t, fmt.Sprintf(source, c.now))).Findings {
			if f.Part != compat.StepPart {
				got = append(got, fmt.Sprintf("%s %s", f.Verdict, f.Witness))
			}
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s to %s: got %q, want %q", c.old, c.now, got, c.want)
		}
	}
}

func TestOrderNamesServicesThatWaitForEachOther(t *testing.T) {
	before := func(first, then string) compat.Finding {
		return compat.Finding{First: []string{first}, Then: []string{then}}
	}
	stages, circular := compat.Report{Findings: []compat.Finding{before("b", "c"), before("a", "b"), before("x", "y"),
		before("y", "x")}}.Order()
	if got := fmt.Sprint(stages, circular); got != "[[a] [b] [c]] [x y]" {
		t.Error(got)
	}
}

// rewrite returns what a reader keeps of a valid value.
func rewrite(value any, t *contract.Type) any {
	members, _ := value.(map[string]any)
	switch t.Kind {
	case contract.Number:
		n, _ := value.(json.Number).Float64()
		return n
	case contract.List:
		items := value.([]any)
		for i, item := range items {
			items[i] = rewrite(item, t.Elem)
		}
	case contract.Union:
		if variant := t.Variant(members[t.Tag].(string)); variant != nil {
			return rewrite(value, variant)
		}
	case contract.Map, contract.Object:
		for name, member := range members {
			if f := t.Field(name); f != nil {
				members[name] = rewrite(member, f.Type)
			} else if t.Elem != nil {
				members[name] = rewrite(member, t.Elem)
			} else if t.HasRetired(name) {
				delete(members, name)
			}
		}
	}
	return value
}

func TestWitnessesOfRandomEditsAreRealAndNoneIsMissed(t *testing.T) {
	read := func(c *contract.Contract, payload []byte) []byte {
		if c.Type("Root").Validate(payload) != nil {
			return nil
		}
		text, _ := json.Marshal(rewrite(compattest.Decode(payload), c.Type("Root")))
		return text
	}
	verdicts := map[compat.Verdict]int{}
	for seed := range *seeds {
		old, now := compattest.Versions(seed)
		for _, f := range compattest.Check(t, old, now, read) {
			verdicts[f.Verdict]++
		}
	}
	if len(verdicts) != 3 {
		t.Errorf("the edits lead only to %v", verdicts)
	}
}

// web returns a contract in which every type contains every other, on more paths than can be listed.
// Every tenth type is an entry's, and the first has one field with the given schema.
func web(t testing.TB, types int, schema string) *contract.Contract {
	var b strings.Builder
	b.WriteString("contract: web\nformat: 1\ntypes:\n")
	for i := range types {
		fmt.Fprintf(&b, "  T%d: {type: object, properties: {v: %s", i, schema)
		for j := range 3 {
			fmt.Fprintf(&b, `, f%d: {type: array, items: {$ref: "#/types/T%d"}}`, j, (2*i+j)%types)
		}
		b.WriteString("}}\n")
		schema = "{type: string}"
	}
	b.WriteString("queues:\n")
	for i := 0; i < types; i += 10 {
		fmt.Fprintf(&b, "  q%d: {route: \"queue://r/a/q%d\", job: T%d}\n", i, i, i)
	}
	return parse(t, b.String())
}

func TestCostIsLinearInRecursiveTypes(t *testing.T) {
	cost := func(types int) float64 {
		old, now := web(t, types, "{type: string}"), web(t, types, "{type: boolean}")
		return testing.AllocsPerRun(1, func() {
			if report := compare(t, old, now); len(report.Findings) != types/10 {
				t.Errorf("%d findings for %d entries", len(report.Findings), types/10)
			}
		})
	}
	if small, large := cost(50), cost(500); large > 12*small {
		t.Errorf("%v allocations, and %v for ten times the types", small, large)
	}
}

func BenchmarkCompare(b *testing.B) {
	for _, types := range []int{500, 5000} {
		old, now := web(b, types, "{type: string}"), web(b, types, "{type: boolean}")
		b.Run(fmt.Sprint(types), func(b *testing.B) {
			for b.Loop() {
				compare(b, old, now)
			}
		})
	}
}

func TestLimitsShortenTheReportButKeepTheVerdict(t *testing.T) {
	version := func(schema string) *contract.Contract {
		var fields, names []string
		for i := range 700 {
			name := fmt.Sprintf("f%099d", i)
			fields, names = append(fields, name+": "+schema), append(names, name)
		}
		return parse(t, fmt.Sprintf("contract: c\nformat: 1\ntypes: {T: {type: object, required: [%s], properties: {%s}}}\n"+
			`queues: {q: {route: "queue://r/a/q", job: T}}`, strings.Join(names, ","), strings.Join(fields, ",")))
	}
	report := compare(t, version("{type: string}"), version("{type: boolean}"))
	if !report.Breaks() || len(report.Findings) != 50 || fmt.Sprint(report.Abridged) != "[q]" || !report.Findings[0].TooLarge {
		t.Errorf("%d findings, abridged: %v", len(report.Findings), report.Abridged)
	}
}
