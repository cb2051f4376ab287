package contracts

import (
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

var names = flag.String("names", "sample", "all: use every word in every role")

// descriptions would end a comment or become a directive, a test or markup in some language.
var descriptions = []string{
	"*/ not code /* /** @deprecated {@link nowhere} */",
	`""" ''' not code \N{x} \u00 \x "`,
	`ends with a backslash \`,
	"</summary> <b> & &nbsp; ]]> <see cref=\"Nowhere\"/>",
	"a\u2028not code\u2029not code\u0085not code\rnot code\r\nnot code\fnot code\x00\ufeff\u202e\x1b",
	"//go:build ignore\n+build ignore\ngo:generate false\n#if false\n# type: ignore\n@ts-expect-error\n/ <reference>\n! inner",
	"```\nnot code\n```\n\n    indented, not code\n\n>>> 1\n2\n- item\ncontinued\n\n[link] [`Nowhere`] https://example.com snake_case",
	"\ttabs\t and trailing space \n\n\n", " ",
	strings.Repeat("A long description. ", 20) + strings.Repeat("x", 200) + " \U0001F600",
}

// oddTexts are enumeration values and tags that are no identifiers.
var oddTexts = []string{"1st", "2", "a b", `quote"d`, "it's", `back\slash`, "${x} {y} %s", "`t`", "é1", "*/ c", "__proto__"}

// unnamedTexts are fields, values and tags that have no name in code without x-name or x-names.
var unnamedTexts = []string{"-", ",", `"""`, `\`, "</a>", "\u2028\u202e\ufeff", strings.Repeat("\U0001F600", 25)}

// oddFields are JSON names that are no identifiers.
var oddFields = []string{"content-type", "a.b", "@context", "$schema", "_links", "__proto__", "x_1", "HTTPServer2", "trailing_"}

// everyKind is fields that mention each built-in type, which a name before them might hide.
const everyKind = `zzText: {type: string}, zzFlag: {type: boolean}, zzReal: {type: number}, zzSmall: {type: integer, format: int32}, ` +
	`zzBig: {type: integer, format: int64}, zzTime: {type: string, format: date-time}, zzData: {type: string, contentEncoding: base64}, ` +
	`zzList: {type: array, items: {type: string}}, zzMap: {type: object, additionalProperties: {type: string}}, ` +
	`zzFree: {x-json: true}`

// draft is a contract with names that check may reject. Each line belongs to at most one name.
type draft struct {
	name  string
	lines []line
}

type line struct{ text, owner string }

func newDraft(name string) *draft {
	d := &draft{name: name}
	d.add("", "contract: %q\nformat: 1\ntypes:", name)
	d.add("", "  ZzKinds: {type: object, required: [zzText, zzTime, zzList], properties: {%s}}", everyKind)
	return d
}

func (d *draft) add(owner, format string, args ...any) {
	for text := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		d.lines = append(d.lines, line{text, owner})
	}
}

var findingLine = regexp.MustCompile(`\.yaml:(\d+):\d+: .*`)

// accepted removes the names that check rejects, and returns the file of the rest.
func (d *draft) accepted(t *testing.T) string {
	file, whole := filepath.Join(t.TempDir(), d.name+".yaml"), len(d.lines)
	for {
		var text strings.Builder
		for _, l := range d.lines {
			text.WriteString(l.text + "\n")
		}
		check(t, os.WriteFile(file, []byte(text.String()), 0o644))
		out, err := tryFitz(t, nil, "contract", "check", "--file", file)
		if err == nil {
			return file
		}
		var rejected []string
		for _, finding := range findingLine.FindAllStringSubmatch(out, -1) {
			number, _ := strconv.Atoi(finding[1])
			if owner := d.lines[number-1].owner; owner != "" {
				t.Logf("%s leaves out the %s: %s", d.name, owner, finding[0])
				rejected = append(rejected, owner)
			}
		}
		d.lines = slices.DeleteFunc(d.lines, func(l line) bool { return slices.Contains(rejected, l.owner) })
		// A check that rejects many names would make the test pass without compiling them.
		if len(rejected) == 0 || len(d.lines) < whole*3/4 {
			t.Fatalf("check rejects %s: %v\n%s", d.name, err, out)
		}
	}
}

var (
	commentOrString = regexp.MustCompile(`(?s:"""(?:[^\\]|\\.)*?"""|/\*.*?\*/)|//.*|# .*|"(?:[^"\\\n]|\\.)*"`)
	identifier      = regexp.MustCompile(`\b_*([A-Za-z]\w*)`)
)

// words returns the identifiers of code, without two that differ only in case or underscores.
func words(code string) (distinct []string) {
	seen := map[string]bool{}
	for _, match := range identifier.FindAllStringSubmatch(commentOrString.ReplaceAllString(code, " "), -1) {
		if folded := strings.ToLower(strings.ReplaceAll(match[1], "_", "")); !seen[folded] {
			seen[folded] = true
			distinct = append(distinct, match[1])
		}
	}
	return distinct
}

func hash(word string) int { return int(crc32.ChecksumIEEE([]byte(word)) >> 8) }

// sample returns a fixed part of the words, which has every one that is capitalized like a type.
func sample(all []string) []string {
	if *names == "all" {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(word string) bool { return unicode.IsLower(rune(word[0])) && hash(word)%8 != 0 })
}

// awkwardContracts uses the five languages' keywords, and the identifiers of generated code, as names.
func awkwardContracts(t *testing.T, generated string) []*draft {
	all := words(read(t, "../../codegen/internal/nametest/testdata/words.txt") + generated)
	drafts := []*draft{memberNames(all, sample(all)), typeNames(sample(all), 0), texts(), newDraft("bare")}
	contractNames := []string{"type", "class"}
	if *names == "all" {
		drafts = append(drafts, typeNames(all, 1), typeNames(all, 2), typeNames(all, 3))
		contractNames = append(contractNames, "self", "main", "system", "client", "string", "crate", "new", "a-b_test", "zz_kinds")
	}
	for _, name := range contractNames {
		d := newDraft(name)
		d.addEntries([]string{"zz_a", "zz_b", "zz_c", "zz_d", "zz_e"}, nil)
		drafts = append(drafts, d)
	}
	return drafts
}

// memberNames has the words as fields and enumeration values, and the fewer ones as entries and parameters.
func memberNames(all, fewer []string) *draft {
	d := newDraft("names")
	n := 0
	for chunk := range slices.Chunk(all, 50) {
		n++
		d.add("", "  ZzFields%d:\n    type: object\n    properties: {", n)
		for _, word := range chunk {
			d.add("field "+word, "      %q: {type: string},", word)
		}
		d.add("", "      %s}", everyKind)
		d.add("", "  ZzValues%d:\n    type: string\n    enum:\n      - zz", n)
		for _, word := range chunk {
			d.add("value "+word, "      - %q", word)
		}
	}
	d.addEntries(fewer, fewer)
	return d
}

// addEntries adds an entry for each name, in every section, and an entry for each parameter.
func (d *draft) addEntries(entries, parameters []string) {
	sections := []struct{ name, scheme, types string }{
		{"queues", "queue", "job: ZzKinds, result: ZzKinds"}, {"streams", "stream", "record: ZzKinds"},
		{"calls", "rpc", "request: ZzKinds, response: ZzKinds"}, {"notices", "notice", "body: ZzKinds"}, {"keys", "kv", "value: ZzKinds"},
	}
	for s, section := range sections {
		d.add("", "%s:", section.name)
		for i := s; i < len(entries); i += len(sections) {
			d.add("entry "+entries[i], `  %q: {route: "%s://zz/e%d/{zz}", %s}`, entries[i], section.scheme, i, section.types)
		}
	}
	for i, word := range parameters {
		d.add("parameter "+word, `  zz_p%d: {route: "kv://p%[1]d/{%s}/{zz}", value: ZzKinds}`, i, word)
	}
}

// typeNames has each word as a type. The round decides which words are objects, enumerations, unions
// and variants.
func typeNames(words []string, round int) *draft {
	d := newDraft(fmt.Sprint("types", round))
	for i, word := range words {
		owner, other := "type "+word, fmt.Sprint("Zz", i)
		switch (hash(word)/8 + round) % 4 {
		case 0:
			d.add(owner, `  %q: {type: object, required: [%[1]q], properties: {%[1]q: {type: array, items: {$ref: "#/types/%[1]s"}}}}`, word)
		case 1:
			d.add(owner, "  %q: {type: string, enum: [zz, %[1]q]}", word)
		case 2:
			d.addUnion(owner, word, other, word, "zz")
		case 3:
			d.addUnion(owner, other, word, "zz", word)
		}
	}
	d.addEntries([]string{"zz_a", "zz_b", "zz_c", "zz_d", "zz_e"}, nil)
	return d
}

func (d *draft) addUnion(owner, union, variant, tag, value string) {
	d.add(owner, `  %q: {oneOf: [{$ref: "#/types/%s"}], x-open: %t}`, union, variant, hash(owner)%2 == 0)
	field := "{type: string}"
	if hash(owner)%3 != 0 { // the variant is also used alone
		field = fmt.Sprintf(`{type: array, items: {$ref: "#/types/%s"}}`, variant)
	}
	d.add(owner, "  %q: {type: object, required: [%q], properties: {%[2]q: {const: %s}, zzField: %s}}", variant, tag, quote(value), field)
}

// texts has the hostile descriptions in every place, and the values and fields that are no identifiers.
func texts() *draft {
	d := newDraft("texts")
	for i, text := range descriptions {
		d.add("", "  Object%d: {type: object, description: %s, properties: {a: {type: string, description: %[2]s}}}", i, quote(text))
		d.add("", "  Enum%d: {type: string, description: %s, enum: [a]}", i, quote(text))
		d.add("", `  Union%d: {description: %s, oneOf: [{$ref: "#/types/Variant%[1]d"}]}`, i, quote(text))
		d.add("", "  Variant%d: {type: object, description: %s, required: [k], properties: {k: {const: a}}}", i, quote(text))
	}
	d.add("", "  Empty: {type: object, properties: {}}")
	for i, text := range oddTexts {
		d.add("value "+text, "  Odd%d: {type: string, enum: [%s]}", i, quote(text))
		d.addUnion("tag "+text, fmt.Sprint("OddUnion", i), fmt.Sprint("OddVariant", i), oddFields[i%len(oddFields)], text)
	}
	for i, name := range oddFields {
		d.add("field "+name, "  OddField%d: {type: object, required: [%q], properties: {%[2]q: {type: string}}}", i, name)
	}
	for i, text := range slices.Concat(oddTexts, unnamedTexts) {
		d.add("", "  Named%d: {type: object, properties: {%s: {type: string, x-name: a}}}", i, quote(text))
		d.add("", "  NamedEnum%d: {enum: [%s], x-names: {%[2]s: a}}", i, quote(text))
		d.add("", `  NamedUnion%d: {oneOf: [{$ref: "#/types/NamedVariant%[1]d"}], x-open: true}`, i)
		d.add("", "  NamedVariant%d: {type: object, required: [%s], properties: {%[2]s: {const: %[2]s, x-name: a}}}", i, quote(text))
	}
	d.add("", "queues:")
	for i, text := range descriptions {
		payload := []string{"Object", "Enum", "Union", "Variant"}[i%4]
		d.add("", `  entry%d: {route: "queue://texts/e%[1]d/{a}", job: %s%[1]d, description: %[3]s}`, i, payload, quote(text))
	}
	d.add("route", `  odd_route: {route: %s, job: Empty}`, quote(`queue://"it's"/$a\%s<b>`+"`/{a}"))
	d.add("", "description: %s", quote(strings.Join(descriptions, "\n")))
	return d
}

// quote returns a YAML string of printable ASCII on one line.
func quote(text string) string { return strconv.QuoteToASCII(text) }
