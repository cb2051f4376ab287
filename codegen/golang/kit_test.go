package golang

import (
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
)

func TestStoredIsGeneratedOrNamesItsRemedy(t *testing.T) {
	spec := loadSpec(t)
	d := spec.Domain("schedule")
	field := &model.Field{Named: model.Named{Name: "label"}, Type: "string"}
	d.Structs = append(d.Structs, &model.Struct{Named: model.Named{Name: "kept"}, Fields: []*model.Field{field}})
	lost := spec.Errors[slices.IndexFunc(spec.Errors, func(e *model.ErrorCode) bool { return e.Name == "SCHEDULE_TIMEOUT" })]
	metrics := spec.Metrics
	generate := func() string {
		p, err := descriptor.New(spec)
		if err != nil {
			return err.Error()
		}
		files, err := kitFiles(p)
		if err != nil {
			return err.Error()
		}
		return string(files[0].Content)
	}
	for want, edit := range map[string]func(){
		"*domain.Stored[wire.ScheduleKept]":       func() {},
		"7: validSchedule":                        func() {},
		"stored needs a handler":                  func() { d.Handler = "" },
		"has no struct other":                     func() { d.Stored.Struct = "other" },
		"no limit other":                          func() { d.Stored.Bound = "other" },
		"with outcome: unknown":                   func() { lost.Outcome = "rejected" },
		"without operator_may_change":             func() { field.Bound = "domain_waiters_per_session_max" },
		"stored needs the counter fitz_schedule_": func() { spec.Metrics = nil },
		"// ScheduleTraits is not generated":      func() { spec.Metrics, d.Stored = nil, nil },
	} {
		d.Handler, d.Stored = "broker/schedule", &model.Stored{Struct: "kept", Bound: "domain_timers_max"}
		field.Bound, lost.Outcome, spec.Metrics = "error_message_max", "unknown", metrics
		edit()
		if got := generate(); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestOnlyOwnHandlersAreGuardedAndGetACopyOfTheRequest(t *testing.T) {
	spec := loadSpec(t)
	own := spec.Domain("schedule")
	own.Handler = "broker/schedule"
	p, err := descriptor.New(spec)
	if err != nil {
		t.Fatal(err)
	}
	files, err := dispatchFiles(p)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		code := string(file.Content)
		copies := strings.Count(code, "value = bytes.Clone(value)")
		if want := strings.Count(code, "var req wire.Schedule"); copies != want {
			t.Errorf("%s copies %d requests, want %d", file.Path, copies, want)
		}
	}
	files, err = registryFiles(p)
	if err != nil {
		t.Fatal(err)
	}
	code := string(files[0].Content)
	if !strings.Contains(code, "handlers.Schedule = scheduleGuard{") ||
		strings.Count(code, "domain.Contain(") != len(own.Operations) {
		t.Errorf("want a guard for each operation of schedule:\n%s", code)
	}
}

func TestHandlerMethodsAvoidOnlyThoseThatTheBrokerCalls(t *testing.T) {
	d := &descriptor.Domain{Handler: "broker/own"}
	for name, want := range map[string]string{
		"status": "Status_", "close_session": "CloseSession_", "memory": "Memory_", "refuse": "Refuse_",
		"register": "Register", "resume": "Resume", "cancel": "Cancel", "load": "Load", "wait": "Wait",
	} {
		if got := (dispatchGen{}).freeMethod(d, name); got != want {
			t.Errorf("%s has the method %s, want %s", name, got, want)
		}
	}
}
