package golang

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// sdkFile returns a generated file of the Go SDK.
func sdkFile(t *testing.T, files []output.File, name string) string {
	t.Helper()
	return printedFile(t, files, "go/fitz/"+name)
}

func printedFile(t *testing.T, files []output.File, name string) string {
	t.Helper()
	i := slices.IndexFunc(files, func(f output.File) bool { return f.Path == name })
	if i < 0 {
		t.Fatalf("no file %s", name)
	}
	return string(files[i].Content)
}

// Every request of every domain has a function, which checks its route and is documented, without a change by hand.
func TestSDKHasEveryOperation(t *testing.T) {
	spec, list, err := load.FS(load.Disk(), "../../spec/fitz.yaml")
	if err != nil || len(list) > 0 || len(spec.Domains) != 10 {
		t.Fatalf("%v\n%v", err, list)
	}
	p := resolved(t, spec)
	files, err := operationFiles(p)
	if err != nil {
		t.Fatal(err)
	}
	var code strings.Builder
	for _, f := range files {
		code.Write(f.Content)
	}
	names := newNamer(spec)
	for _, d := range p.Domains {
		for _, op := range d.Operations {
			name := names.operationName(op)
			if !strings.Contains(code.String(), "\n// "+name+": ") || strings.Count(code.String(), "\nfunc "+name+"(ctx context.Context, c Caller, request *wire.") != 1 {
				t.Errorf("no function %s, or none with a description", name)
			}
		}
	}
	for _, want := range []string{
		"return c.Exchange(ctx, &NoticePublishOperation, request.Route, request, nil)", "func RPCResponse(", "route.Lease.ParseSelector(text)",
	} {
		if !strings.Contains(code.String(), want) {
			t.Errorf("the operations lack %s", want)
		}
	}
}

// A field that is added to lease_item is in the entries of the SDK, typed.
func TestSDKNewEntryField(t *testing.T) {
	spec := loadSpec(t)
	item := spec.Domain("lease").Struct("lease_item")
	added := func(name, typ string) *model.Field {
		return &model.Field{Named: model.Named{Name: name, Doc: "Something."}, Type: typ, Presence: model.Presence{Kind: model.Flagged}}
	}
	item.Fields = append(item.Fields, added("zone", "u16"), added("mark", "lease_cursor"))
	files, err := sdkFiles(resolved(t, spec))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(printedFile(t, files, "go/sdk/sdk.go")), " ")
	for _, want := range []string{"Zone uint16 // Something", "HasZone bool", "Mark wire.LeaseCursor // Something", "Zone: item.Zone,", "HasMark: item.HasMark,"} {
		if !strings.Contains(text, want) {
			t.Errorf("the SDK lacks %q", want)
		}
	}
}

// Every code and condition has a name and a variable, every reason a constant (errors.md sections 3 and 4).
func TestSDKCodes(t *testing.T) {
	spec := loadSpec(t)
	files, err := sdkFiles(resolved(t, spec))
	if err != nil {
		t.Fatal(err)
	}
	text := sdkFile(t, files, "names.go")
	names := newNamer(spec)
	var want []string
	for _, e := range spec.Errors {
		name := names.exported(strings.ToLower(e.Name))
		want = append(want, "sentinel(Code"+name+")", `"`+descriptor.Dotted(e.Name)+`"`)
	}
	for _, l := range spec.Local {
		want = append(want, "sentinel(Code"+names.exported(l.Name)+")", `"`+l.Name+`"`)
		for _, r := range l.Reasons {
			want = append(want, `= "`+r+`"`)
		}
	}
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("names.go lacks %s", w)
		}
	}
}

// Every class is a constant, and every code has one (errors.md section 3).
func TestSDKClasses(t *testing.T) {
	spec := loadSpec(t)
	files, err := sdkFiles(resolved(t, spec))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(sdkFile(t, files, "names.go")+printedFile(t, files, "go/sdk/sdk.go")), " ")
	names := newNamer(spec)
	var want []string
	for _, c := range spec.Classes {
		want = append(want, "Class"+c.Name+` Class = "`+c.Name+`"`)
	}
	for _, e := range spec.Errors {
		want = append(want, "Code"+names.exported(strings.ToLower(e.Name))+": Class"+e.Class+",")
	}
	for _, l := range spec.Local {
		want = append(want, "Code"+names.exported(l.Name)+": Class"+l.Class+",")
	}
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("the SDK lacks %s", w)
		}
	}
}

// Names of telemetry are constants, each different from the others of its kind, and the plain source types none by hand.
func TestSDKTelemetryNames(t *testing.T) {
	spec := loadSpec(t)
	files, err := sdkFiles(resolved(t, spec))
	if err != nil {
		t.Fatal(err)
	}
	names := newNamer(spec)
	text := strings.Join(strings.Fields(sdkFile(t, files, "names.go")), " ")
	typed := plainTexts(t)
	telemetry := &spec.SDK.Telemetry
	for prefix, list := range map[string][]*model.TelemetryName{
		"Op": telemetry.Operations, "Attribute": telemetry.Attributes, "Metric": telemetry.Metrics, "Event": telemetry.Events,
	} {
		seen := map[string]bool{}
		for _, n := range list {
			if want := prefix + names.exported(n.Name) + ` = "` + n.Text + `"`; !strings.Contains(text, want) {
				t.Errorf("names.go lacks %s", want)
			}
			if seen[n.Text] {
				t.Errorf("%s %s twice", prefix, n.Text)
			}
			seen[n.Text] = true
			if strings.Contains(n.Text, ".") && strings.Contains(typed, `"`+n.Text+`"`) {
				t.Errorf("the plain source has %q", n.Text)
			}
		}
	}
	conventional := []string{ // OpenTelemetry's own
		"messaging.client.operation.duration", "messaging.process.duration",
		"messaging.client.sent.messages", "messaging.client.consumed.messages",
	}
	for _, n := range slices.Concat(telemetry.Events, telemetry.Metrics) {
		if !strings.HasPrefix(n.Text, telemetry.System+".") && !slices.Contains(conventional, n.Text) {
			t.Errorf("%s is not a name of %s", n.Text, telemetry.System)
		}
	}
}

// Every name in operation_types is an operation, has one type, and is in the generated table.
func TestOperationTypesNameOperations(t *testing.T) {
	p := resolved(t, loadSpec(t))
	files, err := sdkFiles(p)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Join(strings.Fields(printedFile(t, files, "go/sdk/sdk.go")), " ")
	untyped := map[string]bool{}
	for _, n := range p.OperationNames() {
		untyped[n.Text] = true
	}
	types := p.SDK.Telemetry.OperationTypes
	if len(types) == 0 {
		t.Fatal("no operation has a type")
	}
	for _, typ := range types {
		if !untyped[typ.Key] {
			t.Errorf("%s is no operation, or has two types", typ.Key)
		}
		delete(untyped, typ.Key)
		if want := `"` + typ.Key + `": "` + typ.Value + `",`; !strings.Contains(text, want) {
			t.Errorf("sdk.go lacks %s", want)
		}
	}
}

// plainTexts is the plain source of the SDK.
func plainTexts(t *testing.T) string {
	t.Helper()
	names, err := filepath.Glob("../../sdk-templates/go/fitz/*.go")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	var all strings.Builder
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") || slices.Contains(BesideSource, "go/fitz/"+filepath.Base(name)) {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}

// A specification without what the shell needs is refused with its name.
func TestSDKMissingParts(t *testing.T) {
	spec := loadSpec(t)
	spec.Local = slices.DeleteFunc(spec.Local, func(l *model.LocalError) bool { return l.Name == "lease.lost" })
	if _, err := sdkFiles(resolved(t, spec)); err == nil || !strings.Contains(err.Error(), "lease.lost") {
		t.Errorf("%v", err)
	}
	lease := spec.Domain("lease")
	lease.Operations = slices.DeleteFunc(lease.Operations, func(o *model.Operation) bool { return o.Name == "renew" })
	if _, err := sdkFiles(resolved(t, spec)); err == nil || !strings.Contains(err.Error(), "lease.renew") {
		t.Errorf("%v", err)
	}
}
