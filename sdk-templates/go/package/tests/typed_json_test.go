package tests

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"math"
	"net/netip"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz/typed"
)

const payloadVectors = "../../../../conformance/vectors/testdata/payloads/"

// sample is the type of the payload vectors.
type sample struct {
	Text     string    `json:"text"`
	Signed   int64     `json:"signed"`
	Unsigned uint64    `json:"unsigned"`
	At       time.Time `json:"at"`
	Data     []byte    `json:"data"`
	Note     *string   `json:"note"`
	Real     float64   `json:"real"`
}

// sampleSpec is how cases.json describes a sample.
type sampleSpec struct {
	Text, Hex string
	Signed    int64   `json:",string"`
	Unsigned  uint64  `json:",string"`
	UnixMs    int64   `json:"unix_ms,string"`
	Real      float64 `json:",string"`
	Note      *string
}

func (s sampleSpec) sample(t *testing.T) sample {
	data, err := hex.DecodeString(s.Hex)
	must(t, err)
	return sample{s.Text, s.Signed, s.Unsigned, time.UnixMilli(s.UnixMs).UTC(), data, s.Note, s.Real}
}

type payloadCase struct {
	Why, JSON, Field string
	Value            sampleSpec
}

func payloadCases(t *testing.T) (cases struct {
	Values             []sampleSpec
	Accepted, Rejected []payloadCase
}) {
	text, err := os.ReadFile(payloadVectors + "cases.json")
	must(t, err)
	must(t, json.Unmarshal(text, &cases))
	if len(cases.Values) == 0 || len(cases.Accepted) == 0 || len(cases.Rejected) == 0 {
		t.Fatalf("cases are missing: %+v", cases)
	}
	return cases
}

func payloadLines(t *testing.T, language string, count int) []string {
	text, err := os.ReadFile(payloadVectors + language + ".jsonl")
	must(t, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if len(lines) != count {
		t.Fatalf("%s has %d lines, want %d", language, len(lines), count)
	}
	return lines
}

// PL-02: Go writes its own vectors.
func TestJSONWritesItsVectors(t *testing.T) {
	values := payloadCases(t).Values
	for i, want := range payloadLines(t, "go", len(values)) {
		if got, err := (typed.JSON[sample]{}).Encode(values[i].sample(t)); err != nil || string(got) != want {
			t.Errorf("wrote %s, want %s: %v", got, want, err)
		}
	}
}

// PL-02, PL-03: Go reads what all five SDKs write.
func TestJSONReadsTheVectorsOfEverySDK(t *testing.T) {
	cases := payloadCases(t)
	for _, language := range []string{"go", "typescript", "python", "rust", "dotnet"} {
		for i, line := range payloadLines(t, language, len(cases.Values)) {
			cases.Accepted = append(cases.Accepted, payloadCase{Why: language, JSON: line, Value: cases.Values[i]})
		}
	}
	for _, c := range cases.Accepted {
		got, err := typed.JSON[sample]{}.Decode([]byte(c.JSON))
		got.At = time.UnixMilli(got.At.UnixMilli()).UTC()
		if want := c.Value.sample(t); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: read %+v, want %+v: %v", c.Why, got, want, err)
		}
	}
}

// PL-04
func TestJSONRejectsTheVectorsAndNamesTheField(t *testing.T) {
	for _, c := range payloadCases(t).Rejected {
		want := `field "` + c.Field + `": `
		if c.Field == "" {
			want = "the body is not JSON"
		}
		if _, err := (typed.JSON[sample]{}).Decode([]byte(c.JSON)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, want %s", c.Why, err, want)
		}
	}
}

type stamp struct {
	At   time.Time `json:"at"`
	Tags []string  `json:"tags"`
}

// Extra is exported because encoding/json cannot allocate an embedded pointer otherwise.
type Extra struct {
	Hint string `json:"hint"`
}

type basketLine struct {
	Count uint8   `json:"count"`
	Price float64 `json:"price,omitempty"`
}

type basket struct {
	stamp
	*Extra
	Lines  []basketLine          `json:"lines"`
	ByName map[string]basketLine `json:"by_name"`
	Next   *basket               `json:"next"`
	Point  [2]int                `json:"point,omitzero"`
	Host   netip.Addr            `json:"host,omitzero"`
	Serial int64                 `json:"serial,string,omitempty"`
	Notes  []string              `json:"notes,omitzero"`
	Data   []byte                `json:"data"`
	Any    any                   `json:"any,omitempty"`
	Hidden chan int              `json:"-"`
}

// PL-03, PL-04: an error has the whole path, and none of the payload's values.
func TestJSONNamesThePathOfWhatDoesNotDecode(t *testing.T) {
	const at = `{"at":"2030-01-01T00:00:00Z",`
	for body, want := range map[string]string{
		`{"AT":"2030-01-01T00:00:00Z"}`:             "",
		at + `"lines":[{"count":1,"price":null}]}`:  "",
		at + `"serial":"7","hint":"h","any":1e300}`: "",
		`{}`:                                         `field "at": is missing`,
		`{"at":null}`:                                `field "at": must not be null`,
		`{"at":"2030-01-01T00:00:00"}`:               `field "at": expected an RFC 3339 time with a zone`,
		at + `"lines":[{"count":1},{}]}`:             `field "lines[1].count": is missing`,
		at + `"lines":[null]}`:                       `field "lines[0]": must not be null`,
		at + `"lines":[{"count":256}]}`:              `field "lines[0].count": expected uint8, got a number that does not fit`,
		at + `"by_name":{"a\n":{"count":"secret"}}}`: `field "by_name.a\n.count": expected uint8, got a string`,
		at + `"next":` + at + `"data":"secret?"}}`:   `field "next.data": expected bytes in base64`,
		at + `"point":[1,2,3]}`:                      `field "point": expected 2 items, got 3`,
		at + `"serial":"7","host":"x"}`:              `field "host": ParseAddr("x"): unable to parse IP`,
		at + `"hint":7}`:                             `field "hint": expected string, got a number`,
		at + `"hint":"` + "\xff" + `"}`:              "the body is not UTF-8",
		`null`:                                       "must not be null",
		`[]`:                                         "expected tests.basket, got a list",
	} {
		got := ""
		if _, err := (typed.JSON[basket]{}).Decode([]byte(body)); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", body, got, want)
		}
	}
}

// PL-03: an any holds numbers as float64.
func TestJSONDoesNotRoundAnIntegerInAnAny(t *testing.T) {
	var codec typed.JSON[map[string]any]
	_, err := codec.Decode([]byte(`{"order":{"ids":[1,9007199254740993]}}`))
	if want := `field "order.ids[1]": a float64 would round`; err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
	_, err = codec.Decode([]byte(`{"reals":[123456789012345670000,-1152921504606846976,0.12345678901234567,null]}`))
	must(t, err)
}

// A field that another one hides is not required.
func TestJSONDoesNotRequireHiddenFields(t *testing.T) {
	type left struct{ Name, Tied string }
	type right struct{ Tied string }
	type outer struct {
		left
		right
		Name *string
	}
	if _, err := (typed.JSON[outer]{}).Decode([]byte(`{}`)); err != nil {
		t.Error(err)
	}
}

type private struct{ item string }

// PL-02: omitempty leaves no struct out.
func TestJSONWritesNilCollectionsInAZeroStruct(t *testing.T) {
	type tagged struct{ Tags []string }
	type outer struct {
		private
		Kept  tagged `json:",omitempty"`
		Gone  tagged `json:",omitzero"`
		Empty struct{}
	}
	body, err := typed.JSON[outer]{}.Encode(outer{private: private{"tea"}})
	if want := `{"Kept":{"Tags":[]},"Empty":{}}`; err != nil || string(body) != want {
		t.Errorf("wrote %s, %v, want %s", body, err, want)
	}
}

// PL-04
func TestJSONNamesThePathOfWhatDoesNotEncode(t *testing.T) {
	cycle := &basket{}
	cycle.Next = cycle
	for want, value := range map[string]basket{
		`field "lines[1].price": is not a finite number`: {Lines: []basketLine{{}, {Price: math.NaN()}}},
		`field "by_name.tea.price": is not a finite`:     {ByName: map[string]basketLine{"tea": {Price: math.Inf(1)}}},
		`field "by_name": has a key that is not UTF-8`:   {ByName: map[string]basketLine{"\xff": {}}},
		`field "hint": is not UTF-8`:                     {Extra: &Extra{"\xff"}},
		`field "any[0]": JSON has no form for func()`:    {Any: []any{func() {}}},
		`field "next.at": `:                              {Next: &basket{stamp: stamp{At: time.Unix(1<<40, 0)}}},
		`field "any": tests.private has no exported`:     {Any: private{"tea"}},
		"contains itself":                                *cycle,
	} {
		if _, err := (typed.JSON[basket]{}).Encode(value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// PL-02: other SDKs do not read null as a list.
func TestJSONWritesNilCollectionsAsEmptyWithoutChangingTheValue(t *testing.T) {
	inner := &basket{}
	body, err := typed.JSON[basket]{}.Encode(basket{Next: inner, Hidden: make(chan int)})
	must(t, err)
	const head = `{"at":"0001-01-01T00:00:00Z","tags":[],"lines":[],"by_name":{},"next":`
	if want := head + head + `null,"data":""},"data":""}`; !bytes.Equal(body, []byte(want)) {
		t.Errorf("wrote %s, want %s", body, want)
	}
	if !reflect.DeepEqual(inner, &basket{}) {
		t.Errorf("the caller's value became %#v", inner)
	}
}

// PL-03: a member that differs from a field in case is an unknown field if another member has the exact name.
func TestExactFieldNameWins(t *testing.T) {
	type item struct {
		ID int `json:"id"`
	}
	type order struct {
		item
		Lines []*item         `json:"lines,omitempty"`
		ByKey map[string]item `json:"by_key,omitempty"`
		Raw   json.RawMessage `json:"raw,omitempty"`
		Upper int             `json:"N,omitempty"`
		Lower int             `json:"n,omitempty"`
	}
	for body, want := range map[string]string{
		`{"id":1,"ID":2}`:                      `{"id":1}`,
		`{ "ID" : "x" , "id":1, "\u0049d":[]}`: `{"id":1}`,
		`{"ID":2}`:                             `{"id":2}`,
		`{"id":1,"n":2,"N":3}`:                 `{"id":1,"N":3,"n":2}`,
		`{"id":1,"LINES":[{"id":2,"Id":3},null,{"ID":4}]}`:     `{"id":1,"lines":[{"id":2},null,{"id":4}]}`,
		`{"id":1,"by_key":{"a":{"id":2,"ID":3},"A":{"id":4}}}`: `{"id":1,"by_key":{"A":{"id":4},"a":{"id":2}}}`,
		`{"id":1,"ID":2,"raw":{"id":1e400,"ID":4}}`:            `{"id":1,"raw":{"id":1e400,"ID":4}}`,
	} {
		value, err := typed.JSON[order]{}.Decode([]byte(body))
		if got, _ := json.Marshal(value); err != nil || string(got) != want {
			t.Errorf("%s: %s, %v, want %s", body, got, err, want)
		}
	}
}
