package descriptor

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/model"
)

// project returns the specification of Fitz.
func project(t *testing.T) *model.Spec {
	t.Helper()
	spec, list, err := load.FS(load.Disk(), "../../spec/fitz.yaml")
	if err != nil || len(list) > 0 {
		t.Fatalf("%v\n%v", err, list)
	}
	return spec
}

// A printer finds everything that a field is made of, and the example of a value fits its sizes.
func TestEverythingIsResolved(t *testing.T) {
	p, err := New(project(t))
	if err != nil {
		t.Fatal(err)
	}
	kinds := map[Kind]bool{}
	var check func(f *Field)
	check = func(f *Field) {
		kinds[f.Kind] = true
		switch f.Kind {
		case Number:
			if f.Bits == 0 {
				t.Errorf("%s.%s has no width", f.Owner.Path, f.Name)
			}
		case Enumeration:
			if f.Enum == nil || f.Enum.Domain == nil || f.Bits != f.Enum.Bits {
				t.Errorf("%s.%s has no enumeration", f.Owner.Path, f.Name)
			}
		case Structure, Choice:
			if f.Record == nil || (f.Kind == Choice) != (len(f.Record.Forms) > 0) {
				t.Errorf("%s.%s has no record", f.Owner.Path, f.Name)
			}
		case List:
			check(f.Elem)
		}
	}
	for r := range p.All() {
		for _, f := range r.Fields {
			check(f)
		}
		if size := len(Join(p.Example(r))); r.Part != UnionPart && (size < r.Smallest || size > r.Largest) {
			t.Errorf("%s: the example has %d bytes, not %d to %d", r.Path, size, r.Smallest, r.Largest)
		}
	}
	if len(kinds) != int(List)+1 {
		t.Errorf("only the kinds %v", kinds)
	}
	for _, e := range p.Envelopes {
		if e.Status == nil || e.Find("message") == nil {
			t.Errorf("the refusal %s is %+v", e.Name, e)
		}
	}
	// status and version, length, count of the items, offset, flags of two others, flag
	if r := p.Operation("stream", "read").Reply; r.Smallest != 2+4+4+8+2+1 {
		t.Errorf("%s takes at least %d bytes", r.Path, r.Smallest)
	}
	if op := p.Operation("lease", "acquire"); op == nil || op.Wait == nil || op.Wait.Name != "wait" || len(op.Errors) == 0 {
		t.Errorf("acquire is %+v", op)
	}
}

// Which field is the waiting time of a deferred operation must be certain.
func TestDeferredOperationNeedsOneWaitingTime(t *testing.T) {
	for name, change := range map[string]func(op *model.Operation){
		"0 fields": func(op *model.Operation) { field(op, "wait").Unit = "" },
		"2 fields": func(op *model.Operation) { field(op, "ttl").Presence.Kind = model.Tail },
	} {
		spec := project(t)
		change(spec.Domain("lease").Operation("acquire"))
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), "lease.yaml:") || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// methodOf returns a generated method by its name in SDKs.
func methodOf(t *testing.T, p *Protocol, name string) *Method {
	t.Helper()
	for _, m := range p.Methods() {
		if m.Text() == name {
			return m
		}
	}
	t.Fatalf("there is no method %s", name)
	return nil
}

// A result lacks the fields that its method omits, and those whose capability its method needs are
// never absent.
func TestResultsFollowOmitsAndNeeds(t *testing.T) {
	p, err := New(project(t))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"queue.send_many": "first_id duplicate", "queue.submit_many": "first_id duplicate duplicates", "queue.submit": "message_id duplicate",
	} {
		var got []string
		for _, v := range methodOf(t, p, name).Result.Fields {
			got = append(got, v.Name)
			if v.Nullable {
				t.Errorf("%s: %s is nullable", name, v.Name)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s returns %v, want %s", name, got, want)
		}
	}
}

func TestMisusedFractionsNeedsAndOmitsAreReported(t *testing.T) {
	const noOption, badFraction = "there is no earlier option", "has the unit ms and a presence flag"
	for _, c := range []struct {
		want   string
		change func(send *model.Operation)
	}{
		{noOption, func(op *model.Operation) { field(op, "delay_fraction").FractionOf = "nothing" }},
		{noOption, func(op *model.Operation) { field(op, "delay_fraction").FractionOf = "keep_finished" }},
		{noOption, func(op *model.Operation) { field(op, "delay_fraction").FractionOf = "expires_after" }}, // which has one
		{noOption, func(op *model.Operation) { field(op, "delay").Nullable = true }},
		{badFraction, func(op *model.Operation) { field(op, "delay_fraction").Unit = "s" }},
		{"only one of other_methods has needs", func(op *model.Operation) { op.Method.Needs = "job_control" }},
		{"no field of the reply needs the capability jobs", func(op *model.Operation) { op.Others[0].Method.Needs = "jobs" }},
		{"the reply has no field nothing", func(op *model.Operation) { op.Others[0].Method.Omits = []string{"nothing"} }},
		{"the reply has no field message_id that needs", func(op *model.Operation) { op.Others[0].Method.Omits = []string{"message_id"} }},
	} {
		spec := project(t)
		c.change(spec.Domain("queue").Operation("enqueue"))
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), "queue.yaml:") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error in queue.yaml with %q", err, c.want)
		}
	}
}

func TestValueThatFailsIsNoPartOfTheResult(t *testing.T) {
	p, err := New(project(t))
	if err != nil {
		t.Fatal(err)
	}
	m := methodOf(t, p, "queue.await_step")
	if failures := m.Failures(); len(failures) != 1 || failures[0].Name != "suspended" || failures[0].Field.Name != "state" {
		t.Errorf("the failures are %+v", failures)
	}
	if public, wire := m.Result.Fields[0].Type.Enum, m.Reply.Find("state").Enum; len(public.Values) != 2 || len(wire.Values) != 3 {
		t.Errorf("%d public values and %d on the wire", len(public.Values), len(wire.Values))
	}

	for _, c := range []struct{ enum, failsWith, want string }{
		{"await_state", "job.nothing", "there is no local error job.nothing"},
		{"step_state", "job.suspended", "needs a field that a reply always has"},
	} {
		spec := project(t)
		for _, e := range spec.Domain("queue").Enums {
			if e.Name == c.enum {
				e.Values[0].FailsWith = c.failsWith
			}
		}
		if _, err := New(spec); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}

// Nothing would check the capability before a request with such a struct is sent.
func TestTrailingFieldOfASentStructCannotNeedACapability(t *testing.T) {
	spec := project(t)
	step := spec.Domain("queue").Struct("parent").Fields[2]
	step.Needs, step.Presence.Kind = "flows", model.TailFlagged
	if _, err := New(spec); err == nil || !strings.Contains(err.Error(), "step: only an option") {
		t.Errorf("got %v", err)
	}
}

func field(op *model.Operation, name string) *model.Field {
	for _, f := range op.Request {
		if f.Name == name {
			return f
		}
	}
	return nil
}
