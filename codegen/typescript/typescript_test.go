package typescript

import (
	"bytes"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/source"
)

// project returns the specification of Fitz.
func project(t *testing.T) *model.Spec {
	t.Helper()
	spec, list, err := load.FS(load.Disk(), "../../spec/fitz.yaml")
	if err != nil || len(list) > 0 || len(spec.Domains) != 10 {
		t.Fatalf("%v\n%v", err, list)
	}
	return spec
}

// printed is everything that is made for a specification, with the names of the files in front.
func printed(t *testing.T, spec *model.Spec) (string, error) {
	t.Helper()
	p, err := descriptor.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	files, err := Print(p)
	var all strings.Builder
	for _, f := range files {
		all.Write(f.Content)
	}
	return all.String(), err
}

// Every request of every domain has a typed operation, without a change by hand.
func TestEveryRequestHasAnOperation(t *testing.T) {
	spec := project(t)
	text, err := printed(t, spec)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range spec.Domains {
		for _, op := range d.Operations {
			name := d.Name + "_" + op.Name
			want := "export const " + source.Camel(name) + ": Operation<" + source.Pascal(name) + "Request, " + source.Pascal(name) + "Reply> = {\n"
			if op.NoReply {
				want = "export const " + source.Camel(name) + ": OneWay<" + source.Pascal(name) + "Request> = {\n"
			}
			if strings.Count(text, want) != 1 {
				t.Errorf("there is no operation %s", want)
			}
		}
	}
}

func TestNames(t *testing.T) {
	for got, want := range map[string]string{
		source.Pascal("owner_id"): "OwnerId", source.Camel("owner_id"): "ownerId", variable("delete"): "delete_", source.Camel("delete"): "delete", className("LeaseHeld"): "LeaseHeldError",
		className("AuthError"): "AuthError", quoted(`it's \`): `'it\'s \\'`,
	} {
		if got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}

// A name that is reserved in TypeScript is still the name of the property.
func TestReservedName(t *testing.T) {
	spec := project(t)
	spec.Domain("lease").Struct("lease_cursor").Fields[0].Name = "new"
	text, err := printed(t, spec)
	if err != nil || !strings.Contains(text, "const $new = r.u64();") || !strings.Contains(text, "return { new: $new, offset: $offset };") {
		t.Errorf("%v", err)
	}
}

// A name that JavaScript or the generated file has taken gets an underscore.
func TestTakenNamesAreEscaped(t *testing.T) {
	spec := project(t)
	spec.Domain("lease").Unions[0].Variants[1].Fields[0].Name = "kind"
	spec.Domain("lease").Struct("lease_cursor").Fields[0].Name = "value_of"
	for _, op := range spec.Domain("queue").Operations {
		switch op.Name {
		case "remove":
			op.Name, op.SDKName, op.Request[1].Name = "routes", "then", "queue_enqueue"
		case "read_body":
			op.Name, op.Request[1].Doc = "feed", "Not @internal."
		}
	}
	text, err := printed(t, spec)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"readonly kind_: ",
		"readonly valueOf_: bigint;",
		"async then_(route: string, queueEnqueue_: bigint | string,",
		"import { queueRoutes as queueRoutes_1 } from './routes.js';",
		"export const queueFeed_: Operation<",
		"Not &#64;internal.",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// A method whose operation stores counts its write, so that a sync after a restart of the broker reports it.
func TestStoringMethodCountsItsWrite(t *testing.T) {
	spec := project(t)
	spec.Domain("queue").Operation("remove").Stores = true
	text, err := printed(t, spec)
	if err != nil || !strings.Contains(text, "stored(this.#engine, await ask(this.#engine, queueRemove,") {
		t.Errorf("the write is not counted: %v", err)
	}
}

// An option of a hand-written method needs no hand-written code to be declared, checked and read by the driver.
func TestDeclaredOptionIsGenerated(t *testing.T) {
	spec := project(t)
	consume := spec.Options[0]
	consume.Options = append(consume.Options,
		&model.Option{Named: model.Named{Name: "linger", Doc: "How long it lingers."}, Type: "seconds", Max: "8"},
		&model.Option{Named: model.Named{Name: "epoch", Doc: "The epoch."}, Type: "number", Max: "9"})
	text, err := printed(t, spec)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"How long it lingers.",
		"readonly lingerMs?: number | undefined;",
		"'lingerMs', 'epoch', 'signal'] as const;",
		"checkSeconds('lingerMs', options.lingerMs, 0, 8)",
		"checkRange('epoch', bigintOf('epoch', options.epoch), 0n, 9n)",
		"{ lingerMs: Number(v['linger_ms']) }",
		"  'linger_ms',\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
}

// The template and the git manifest export every generated client by a wildcard, and the package by name.
func TestPackageExportsGeneratedClients(t *testing.T) {
	spec := project(t)
	p, err := descriptor.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	manifest := func() (string, error) {
		files, err := Copies(p, os.DirFS("../../sdk-templates"))
		for _, f := range files {
			if f.Path == "typescript/package.json" {
				return string(f.Content), err
			}
		}
		return "", err
	}
	d := &descriptor.Domain{Named: model.Named{Name: "ledger"}, Client: &descriptor.Client{Client: &model.Client{}}}
	p.Domains = append(p.Domains, d)
	text, err := manifest()
	if err != nil || !json.Valid([]byte(text)) || strings.Contains(text, `"./*"`) ||
		!strings.Contains(text, `"./ledger": {`) || !strings.Contains(text, `"./dist/cjs/gen/ledger_client.js"`) {
		t.Errorf("%v\n%s", err, text)
	}
	d.Name = "testing"
	if _, err := manifest(); err == nil || !strings.Contains(err.Error(), "has a subpath testing already") {
		t.Errorf("a second subpath testing: %v", err)
	}
}

// npm runs only the script prepare when it installs a folder. TestOwnSDKsInstallFromTheirFolders runs npm itself.
func TestPackageIsBuiltWhenItsFolderIsInstalled(t *testing.T) {
	p, err := descriptor.New(project(t))
	if err != nil {
		t.Fatal(err)
	}
	files, err := Copies(p, os.DirFS("../../sdk-templates"))
	if err != nil {
		t.Fatal(err)
	}
	content := map[string][]byte{}
	for _, f := range files {
		content[f.Path] = f.Content
	}
	var manifest struct{ Scripts map[string]string }
	if err := json.Unmarshal(content["typescript/package.json"], &manifest); err != nil {
		t.Fatal(err)
	}
	script := strings.TrimPrefix(manifest.Scripts["prepare"], "node ")
	if content["typescript/"+script] == nil || manifest.Scripts["prepack"] != "" {
		t.Errorf("want one build, by a script of the package: %v", manifest.Scripts)
	}
}

// What TypeScript or the plain source cannot work with is a finding with its place.
func TestFindings(t *testing.T) {
	for want, change := range map[string]func(*model.Spec){
		"needs a condition lease.lost":        func(s *model.Spec) { s.LocalError("lease.lost").Name = "lease.gone" },
		"needs states observer":               func(s *model.Spec) { s.SDK.States = s.SDK.States[:1] },
		"needs a class LeaseLost":             func(s *model.Spec) { s.Class("LeaseLost").Name = "LeaseGone" },
		"ConnectionLost comes before its par": func(s *model.Spec) { s.Class("ConnectionError").Name = "Other" },
	} {
		spec := project(t)
		change(spec)
		if _, err := printed(t, spec); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), ".yaml:") {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// The package has the licence of the project.
func TestLicence(t *testing.T) {
	ours, err := os.ReadFile("../../LICENSE")
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := os.ReadFile("../../sdk-templates/typescript/LICENSE")
	if err != nil || !bytes.Equal(ours, theirs) {
		t.Errorf("another licence: %v", err)
	}
}
