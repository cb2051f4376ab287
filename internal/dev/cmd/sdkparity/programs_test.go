package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// table returns a table in Markdown, whose rows have quotes for backticks.
func table(columns string, rows ...string) string {
	return strings.ReplaceAll("\n| "+columns+" |\n|---|\n| "+strings.Join(rows, " |\n| ")+" |\n\n", "'", "`")
}

// sampleReference is a generated reference with one name of each kind.
var sampleReference = map[string]string{
	"docs/reference/commands/fitz.md": "# fitz\nSee FITZ_TOKEN." + table("flag or argument", "'--help, -h'") +
		"## fitz kv" + table("flag or argument", "'--ttl=DURATION'", "'key'"),
	"docs/reference/commands/fitzd.md": "# fitzd" + table("flag or argument", "'--tcp=HOST'"),
	"generated/docs/settings.md":       table("name | type or values | default", "'auth' | 'open', 'token' | 'open'"),
	"generated/docs/limits.md":         table("name | default", `'a_max' \* | 9,000, from 1,000`, "'fixed_max' | 1"),
	"generated/docs/metrics.md":        table("name | type | labels", "'fitz_jobs' | gauge | 'state'"),
	"generated/docs/telemetry.md":      table("name | kind", "'fitz.send' | producer"),
	"generated/docs/http.md":           "### kv.get\n`POST /v1/kv.get`" + table("reply | type", "'value' | bytes"),
	adminDocument: `{"paths": {"/v1/status": {"get": {"x-least-role": "viewer", "parameters": [{"name": "family"}],
		"responses": {"200": {"content": {"json": {"schema": {"properties": {"ready": {"type": "boolean"}}}}}}}}}}}`,
}

// editReference writes the sample reference with pairs of replacements.
func editReference(t *testing.T, pairs ...string) {
	t.Helper()
	for file, text := range sampleReference {
		writeFile(t, file, strings.NewReplacer(pairs...).Replace(text))
	}
}

func TestNameOfTheReleasedReferenceMustStay(t *testing.T) {
	tree(t)
	c := command{only: programs}
	for _, change := range []struct{ old, new, want string }{
		{"fitz kv", "fitz keys", "removed: command fitz kv"},
		{"--ttl", "--lifetime", "removed: flag fitz kv --ttl"},
		{"=DURATION", "", "changed: flag fitz kv --ttl value is: switch"},
		{", -h", "", "removed: flag fitz -h"},
		{"--tcp", "--listen", "removed: flag fitzd --tcp"},
		{"FITZ_TOKEN", "FITZ_JWT", "removed: variable FITZ_TOKEN"},
		{"`auth`", "`access`", "removed: setting setting auth"},
		{"`token`", "`jwt`", "removed: choice setting auth token"},
		{"| `open` |", "| `token` |", "changed: default setting auth"},
		{`\*`, "", "no table that the guard can read"},
		{"a_max", "b_max", "removed: minimum limit a_max"},
		{"1,000", "1,001", "changed: minimum limit a_max"},
		{"gauge", "counter", "changed: metric metric fitz_jobs"},
		{"`state`", "", "removed: label metric fitz_jobs state"},
		{"fitz.send", "fitz.put", "removed: telemetry telemetry fitz.send"},
		{"/v1/kv.get", "/v1/kv.read", "removed: endpoint endpoint kv.get"},
		{"`value`", "`body`", "removed: field endpoint kv.get reply value"},
		{"/v1/status", "/v1/state", "removed: route GET /v1/status"},
		{"viewer", "admin", "changed: role GET /v1/status"},
		{`"family"`, `"family", "required": true`, "changed: route GET /v1/status"},
		{`"ready"`, `"up"`, "removed: field GET /v1/status 200 $.ready"},
	} {
		editReference(t, change.old, change.new)
		expect(t, c, "", "", false, change.want)
	}
	for _, pairs := range [][]string{
		{"`key`", "`name`"}, {"fixed_max", "other_max"}, {"1,000", "999"},
		{"`--ttl=DURATION`", "", "`--help, -h`", "`--help, -h` `--ttl=DURATION`"},
	} {
		editReference(t, pairs...)
		expect(t, c, "", "", true, "0 removed or changed")
	}
	editReference(t, "fitz kv", "fitz keys")
	writeFile(t, releases.BreaksFile, "[{step: is gone, programs: [fitz kv]}]")
	expect(t, c, "", "", true, "2 removed or changed as allowed")
}

// A change of a page's layout must not make the guard miss its names.
func TestProjectsReferenceIsRead(t *testing.T) {
	lines, err := readPrograms(os.DirFS("../../../.."))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []line{
		{"flag", "fitz lease acquire --ttl", "value"}, {"flag", "fitzd --config", "value"}, {"variable", "FITZ_URL", ""},
		{"default", "setting storage", "is `local`"}, {"default", "setting tcp", "is `localhost:4191`"},
		{"choice", "setting storage memory", ""}, {"minimum", "limit queue_depth_max", "1"},
		{"metric", "metric fitz_ready", "gauge"}, {"label", "metric fitz_build_info version", ""},
		{"telemetry", "telemetry fitz.rpc.process", "server"}, {"endpoint", "endpoint kv.get", ""},
		{"field", "endpoint kv.get request route", ""}, {"route", "GET /healthz", "requires"},
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("missing: %v", want)
		}
	}
}
