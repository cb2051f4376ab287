package golang

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

// withOption returns the specification with one more option of consume.
func withOption(t *testing.T, o model.Option) *model.Spec {
	spec := loadSpec(t)
	o.Name, o.Doc = "extra", "Does more."
	for _, declared := range spec.Options {
		if declared.Name == "consume_options" {
			declared.Options = append(declared.Options, &o)
		}
	}
	return spec
}

func TestNewOptionIsDeclaredCheckedAndDecoded(t *testing.T) {
	for _, c := range []struct {
		option       model.Option
		sdk, decoded string
	}{
		{model.Option{Type: "count", Max: "8"}, `checkRange("Extra", all.Extra, 0, 8)`, `"extra"); ok { o.Extra = decodeNumber[int](p, x)`},
		{model.Option{Type: "bool", Default: "true"}, `"extra", which does more. The default is false. NoExtra bool`, "o.NoExtra = !decode[bool]"},
		{model.Option{Type: "duration", Nullable: true}, "Extra *time.Duration", `"extra_ms"); ok { o.Extra = new(decodeNumber[time.Duration]`},
	} {
		files, err := optionFiles(resolved(t, withOption(t, c.option)))
		if err != nil {
			t.Fatal(err)
		}
		for file, want := range map[string]string{"go/fitz/options.go": c.sdk, "go/fitz/cmd/fitz-driver/methods/options.go": c.decoded} {
			if !strings.Contains(strings.Join(strings.Fields(printedFile(t, files, file)), " "), want) {
				t.Errorf("%s lacks %s", file, want)
			}
		}
	}
}

func TestOptionThatTheDriverCannotDecodeIsReported(t *testing.T) {
	_, err := optionFiles(resolved(t, withOption(t, model.Option{Type: "key"})))
	if err == nil || !strings.Contains(err.Error(), "extra: the Go driver cannot decode") {
		t.Errorf("got %v", err)
	}
}
