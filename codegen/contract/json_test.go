package contract

import (
	"strings"
	"testing"
)

const withFreeJSON = head + `types:
  Note:
    type: object
    required: [kind, body]
    properties:
      kind: {const: note}
      body: {x-json: true}
      more: {x-json: true}
      extras: {type: object, additionalProperties: {x-json: true}}
  Remark: {oneOf: [{$ref: "#/types/Note"}]}
queues: {q: {route: "queue://a/b/c", job: Remark}}
schedules:
  s: {route: "schedule://a/b/c/d", cron: "@daily", to: q, job: {kind: note, more: ~, extras: {a: ~}, body: BODY}}
`

func TestJobKeepsTheNullsDigitsAndOrderOfFreeJSON(t *testing.T) {
	c := parseValid(t, strings.Replace(withFreeJSON, "BODY", "{z: ~, a: [Null, True, 123456789012345678901234567890, 1.50], m: {b: }}", 1))
	want := `{"kind":"note","extras":{"a":null},"body":{"z":null,"a":[null,true,123456789012345678901234567890,1.50],"m":{"b":null}}}`
	if got := string(c.Schedules[0].Job); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if err := c.Type("Remark").Validate([]byte(want)); err != nil {
		t.Error(err)
	}
}

func TestJobWithInvalidFreeJSONIsRejected(t *testing.T) {
	for body, want := range map[string]string{
		"~":           "job.body: the required field is missing",
		"{a: [0x10]}": `job.body["a"][0]: the number is not a valid number`,
		".inf":        "job.body: the number is not a valid number",
	} {
		if _, found := Parse("f.yaml", []byte(strings.Replace(withFreeJSON, "BODY", body, 1))); !strings.Contains(found.String(), want) {
			t.Errorf("%s: got %q, want %q", body, found, want)
		}
	}
}
