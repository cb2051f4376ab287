package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestRenamedDeclarationsAreFound(t *testing.T) {
	renames := map[string]struct{ old, want string }{
		"spec/metrics.yaml":           {"name: fitz_ready", "removed: metric fitz_ready gauge"},
		"spec/broker.yaml":            {"FITZ_JWT_JWKS_MAP", "removed: variable fitzd FITZ_JWT_JWKS_MAP"},
		"spec/bounds.yaml":            {"\n  connect_wait_ms", "removed: limit connect_wait_ms"},
		"spec/sdk.yaml":               {"FITZ_CA_FILE", "removed: variable clients FITZ_CA_FILE"},
		"generated/docs/openapi.json": {`"uptime_seconds`, "removed: field GET /v1/status 200 $.uptime_seconds"},
		httpDocument:                  {`"/v1/kv.get`, "removed: route http POST /v1/kv.get requires"},
		"Taskfile.yml":                {"\n  gen:notices", "removed: task gen:notices"},
		"tools/tasks/check.yml":       {"\n  check:drift", "removed: task check:drift"},
	}
	renamed := t.TempDir()
	t.Chdir("../../..")
	_, recorded, err := api{Name: programs}.readRecord()
	if err != nil {
		t.Fatal(err)
	}
	findings := func() string {
		var s surface
		if err := s.declarations(); err != nil {
			t.Fatal(err)
		}
		lines, err := parse(programs, s.String())
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(strings.Join(api{Name: programs, lines: lines}.broken(recorded, nil), "\n"), "\t", " ")
	}
	before := findings()
	if err := os.CopyFS(filepath.Join(renamed, "tools/tasks"), os.DirFS("tools/tasks")); err != nil {
		t.Fatal(err)
	}
	for file, rename := range renames {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(renamed, file), strings.ReplaceAll(string(text), rename.old, rename.old+"2"))
	}
	t.Chdir(renamed)
	after := findings()
	for file, rename := range renames {
		if strings.Contains(before, rename.want) || !strings.Contains(after, rename.want) {
			t.Errorf("%s: want %q after the rename, and only then", file, rename.want)
		}
	}
}

func TestChangedValuesAreFound(t *testing.T) {
	t.Chdir("../../..")
	_, recorded, err := api{Name: programs}.readRecord()
	if err != nil {
		t.Fatal(err)
	}
	changed := t.TempDir()
	edit := strings.NewReplacer("least: 1000,", "least: 1001,", "localhost:4191", "localhost:5191", "default: tid", "default: org",
		"name: fitz.reconnects", "name: fitz.sessions", `"x-least-role": "viewer"`, `"x-least-role": "operator"`)
	for _, file := range []string{"spec/bounds.yaml", "spec/broker.yaml", "spec/sdk.yaml", "generated/docs/openapi.json"} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(changed, file), edit.Replace(string(text)))
	}
	t.Chdir(changed)
	var s surface
	if err := errors.Join(s.settings(), s.limits(), s.telemetry(), s.admin()); err != nil {
		t.Fatal(err)
	}
	lines, err := parse(programs, s.String())
	if err != nil {
		t.Fatal(err)
	}
	findings := strings.Join(api{Name: programs, lines: lines}.broken(recorded, nil), "\n")
	for _, want := range []string{
		"changed: minimum\tconnect_wait_ms\t1000", "changed: default\ttcp\t", "changed: default\tfamily_claim\ttid",
		"changed: role\tGET /v1/leases\tviewer", "removed: telemetry\tmetric fitz.reconnects\t",
	} {
		if !strings.Contains(findings, want) {
			t.Errorf("no finding for %q", want)
		}
	}
}

func TestFieldsAndExitCodesAreReadFromSource(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "main.go"), `package main
const exitLost = 75
type item struct { ID int "json:\"id,omitempty\"" }
type getCmd struct{}
func show(any) {}
func withBytes(object map[string]any, name string) {}
func other() { show(map[string]any{"unreachable": 1}) }
func environment() string { return "FITZ_ROUTE=" }
func (getCmd) Run() int {
	object := map[string]any{"route": environment(), "items": []item{}}
	object["ok"] = true
	withBytes(object, "body")
	return exitLost
}`)
	p := goPackage{ImportPath: rootModule + "/tools/cmd/fitz", Name: "main", Dir: dir, GoFiles: []string{"main.go"}}
	code, err := loadSource([]goPackage{p})
	if err != nil {
		t.Fatal(err)
	}
	var s surface
	code.describe(&s, "fitz get", []string{"(*" + p.ImportPath + ".getCmd).Run"}, nil)
	lines, err := parse(programs, s.String())
	var got []string
	for _, l := range lines {
		got = append(got, strings.ReplaceAll(strings.TrimPrefix(l.String(), "json\tfitz get "), "\t", " "))
	}
	const want = "exit fitz 75 exitLost, body, body_base64, id, items, ok, route, variable fitz FITZ_ROUTE"
	if strings.Join(got, ", ") != want {
		t.Errorf("%q, %v", got, err)
	}
}

func writeFile(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestSurfaceHasTheRowsThatADomainFileDeclares(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS("spec", fstest.MapFS{
		"bounds.yaml":    {Data: []byte("bounds: {shared_max: {default: 1}}")},
		"domains/a.yaml": {Data: []byte("declares: {bounds: {own_max: {default: 2}}}")},
		"domains/b.yaml": {Data: []byte("domain: b")},
	})
	if err != nil {
		t.Fatal(err)
	}
	var rows struct {
		Bounds map[string]struct{ Default int }
	}
	if err := readRows("spec/bounds.yaml", &rows); err != nil || fmt.Sprint(rows.Bounds) != "map[own_max:{2} shared_max:{1}]" {
		t.Errorf("%v, %v", rows.Bounds, err)
	}
}
