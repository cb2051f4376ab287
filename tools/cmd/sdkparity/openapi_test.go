package main

import (
	"strings"
	"testing"
)

const sampleDocument = `{
  "paths": {"/v1/job.send": {"post": {
    "operationId": "jobSend", "tags": ["job"],
    "parameters": [{"in": "query", "name": "wait", "required": false, "schema": {"type": "boolean"}}],
    "requestBody": {"content": {"application/json": {"schema": {"$ref": "#/components/schemas/Send"}}}},
    "responses": {"200": {"content": {"application/json": {"schema": {"type": "object", "required": ["id"],
      "properties": {"id": {"type": "integer", "format": "int64"}, "state": {"type": "string", "enum": ["ready", "dead"]}}}}}}}
  }}},
  "components": {"schemas": {"Send": {"type": "object", "required": ["route"], "properties": {
    "route": {"type": "string", "maxLength": 64}, "body": {"type": "string"}, "order": {"enum": ["a", "b"]},
    "children": {"type": "array", "items": {"$ref": "#/components/schemas/Send"}}}}}}
}`

func TestOnlyIncompatibleChangesOfTheHTTPDocumentAreFound(t *testing.T) {
	t.Chdir(t.TempDir())
	read := func(text string) ([]line, error) {
		writeFile(t, httpDocument, text)
		var s surface
		if err := s.httpAPI(); err != nil {
			return nil, err
		}
		return parse(programs, s.String())
	}
	recorded, err := read(sampleDocument)
	if err != nil {
		t.Fatal(err)
	}
	const body = `"body": {"type": "string"}`
	for _, c := range []struct{ old, new, want string }{
		{`/v1/job.send`, `/v1/job.put`, "removed: route\thttp POST /v1/job.send"},
		{`"jobSend"`, `"send"`, "changed: name\thttp POST /v1/job.send"},
		{`Send"`, `Put"`, "removed: name\thttp schema Send"},
		{`"required": false`, `"required": true`, "changed: route"},
		{`"boolean"`, `"integer"`, "changed: allows\thttp POST /v1/job.send query wait"},
		{`"body"`, `"text"`, "removed: allows\thttp POST /v1/job.send application/json $.body"},
		{`["route"]`, `["route", "body"]`, "changed: allows\thttp POST /v1/job.send application/json $\t"},
		{`"maxLength": 64`, `"maxLength": 8`, "$.route"},
		{body, `"body": {"type": "string", "maxLength": 100}`, "$.body"},
		{`["a", "b"]`, `["a"]`, "$.order"},
		{`"required": ["id"],`, ``, "$.id\trequired"},
		{`"int64"`, `"int32"`, "$.id\tinteger int64"},
		{`"dead"`, `"failed"`, "$.state"},
		{`"state"`, `"status"`, "removed: field\thttp POST /v1/job.send 200 application/json $.state"},

		{`"required": ["route"],`, ``, ""},
		{`"maxLength": 64`, `"maxLength": 128`, ""},
		{`, "maxLength": 64`, ``, ""},
		{body, body + `, "delay": {"type": "string"}`, ""},
		{body, `"body": {"type": ["string", "integer"]}`, ""},
		{body, `"body": {"oneOf": [{"type": "string"}, {"type": "object"}]}`, ""},
		{`["a", "b"]`, `["a", "b", "c"]`, ""},
		{`["id"]`, `["id", "state"]`, ""},
		{`, "enum": ["ready", "dead"]`, ``, ""},
	} {
		if !strings.Contains(sampleDocument, c.old) {
			t.Fatalf("the sample lacks %s", c.old)
		}
		lines, err := read(strings.ReplaceAll(sampleDocument, c.old, c.new))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(api{Name: programs, lines: lines}.broken(recorded, nil), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s to %s: want %q, got %q", c.old, c.new, c.want, got)
		}
	}
	if _, err := read(strings.Replace(sampleDocument, "maxLength", "multipleOf", 1)); err == nil {
		t.Error("an unknown keyword is ignored")
	}
}
