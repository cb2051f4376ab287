package descriptor

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
)

// withOption resolves a type of one option against the defaults and bounds of a specification.
func withOption(spec *model.Spec, o model.Option) (*OptionsType, error) {
	changed := *spec
	changed.Options = []*model.OptionsType{{Name: "probe_options", Options: []*model.Option{&o}}}
	p := &Protocol{Spec: &changed}
	for _, d := range spec.SDK.Defaults {
		if err := p.setting(d); err != nil {
			return nil, err
		}
	}
	if err := p.resolveOptions(); err != nil {
		return nil, err
	}
	return p.Options[0], nil
}

func TestOptionIsDocumentedWithItsRangeAndDefault(t *testing.T) {
	spec := project(t)
	for want, o := range map[string]model.Option{
		"It must be whole seconds. The range is 1 s to 7 days (queue_reservation_secs_max). The default is 30 s.": {
			Type: "seconds", Min: "1", Max: "queue_reservation_secs_max", Default: "queue_reservation"},
		"The maximum is 1500 ms. The default, which zero also selects, is no limit.": {
			Type: "duration", Max: "1500", Unset: "no limit"},
		"The default is no condition.":              {Type: "number", Nullable: true, Unset: "no condition"},
		"The minimum is 1. The default is unknown.": {Type: "count", Min: "1", Unset: "unknown"},
		"Only WAIT here. The default is true.": {Type: "bool", Default: "true",
			Notes: []model.KeyValue{{Key: "go", Value: "Only {wait} here."}, {Key: "rust", Value: "Not this."}}},
	} {
		o.Name, o.Doc = "wait", "Waits."
		probe, err := withOption(spec, o)
		if err != nil {
			t.Fatal(err)
		}
		upper := func(o *Option) string { return strings.ToUpper(o.Name) }
		if got := probe.Describe(probe.Options[0], "go", upper); got != "Waits. "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestInconsistentOptionIsRejected(t *testing.T) {
	spec := project(t)
	for want, o := range map[string]model.Option{
		"name their type with of":         {Type: "object"},
		"one of its values":               {Type: "word", Of: "level", Values: []string{"stored"}, Default: "lost"},
		"never unset":                     {Type: "count", Default: "1", Nullable: true},
		"only a number or a duration":     {Type: "string", Max: "3"},
		"cannot have the default yes":     {Type: "bool", Default: "yes"},
		"ascending order":                 {Type: "count", Default: "9", Max: "8"},
		"no default of the SDKs":          {Type: "count", Max: "queue_bacth_max"},
		"has the unit s":                  {Type: "count", Default: "queue_reservation"},
		"cannot hold -1":                  {Type: "count", Min: "-1"},
		"cannot hold 0.5":                 {Type: "seconds", Min: "0.5"},
		"names {other}, which is no":      {Type: "bool", Doc: "Excludes {other}."},
		"an option has no unit in its na": {Type: "duration", Name: "wait_ms"},
	} {
		if o.Name == "" {
			o.Name = "wait"
		}
		if _, err := withOption(spec, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestTakenOptionMustExistAndHaveANameOfItsOwn(t *testing.T) {
	spec := project(t)
	for want, name := range map[string]string{"with an option patience": "patience", "two options": "prefetch"} {
		own := &model.Option{Name: "prefetch", Type: "count"}
		takes := &model.TakenOptions{Name: "consume_options", Options: []string{name}}
		changed := *spec
		changed.Options = []*model.OptionsType{spec.Options[0], {
			Name: "probe_options", Options: []*model.Option{own}, Takes: []*model.TakenOptions{takes},
		}}
		if _, err := New(&changed); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
