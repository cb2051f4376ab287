package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

func TestDeclaredOptionsNeedNoExceptionAndAreDescribedByTheSpec(t *testing.T) {
	declared := declaredOptions{{OptionsType: &model.OptionsType{Name: "consume_options"}}}
	declared[0].Options = []*descriptor.Option{
		{Option: &model.Option{Name: "traces"}, Kind: descriptor.BoolOption, DefaultTrue: true},
		{Option: &model.Option{Name: "wait", SDKs: []string{"go"}, Unset: "forever"}, Kind: descriptor.DurationOption,
			Max: &descriptor.Amount{Value: 2000}},
	}
	goLines := []line{{"member", "ConsumeOptions.NoTraces", "bool"}, {"member", "ConsumeOptions.Wait", "time.Duration"}}
	rustLines := []line{{"member", "ConsumeOptions.traces", ""}, {"default", "ConsumeOptions.traces", "true"}}
	m, err := compare([]api{{Name: "go", lines: goLines}, {Name: "rust", lines: rustLines}}, []byte("[]"), declared, true)
	if err != nil || len(m.findings) > 0 {
		t.Fatal(err, m.findings)
	}
	page, err := m.reference(nil)
	for _, want := range []string{
		"| `NoTraces` | `traces` | boolean | true; `NoTraces` is the opposite |",
		"| `Wait` | – | duration, at most 2 s | forever |",
	} {
		if !strings.Contains(page, want) {
			t.Errorf("%v: the page lacks %q:\n%s", err, want, page)
		}
	}

	m, _ = compare([]api{{Name: "go", lines: goLines}, {Name: "rust"}}, []byte("[]"), declared, true)
	if !slices.Contains(m.findings, "consume_options.traces: go x, rust -") {
		t.Errorf("an SDK without a declared option passes: %q", m.findings)
	}
}
