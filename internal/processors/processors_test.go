package processors

import "testing"

// fakeRuntime follows the number of CPUs as Go does: until GOMAXPROCS is set, and again after the default is restored.
type fakeRuntime struct {
	cpus, procs int
	custom      bool
	changes     int // each one stops the world
}

func (r *fakeRuntime) setCPUs(n int) {
	r.cpus = n
	if !r.custom {
		r.procs = n
	}
}

func (r *fakeRuntime) maxProcs(n int) int {
	previous := r.procs
	if n > 0 {
		r.procs, r.custom = n, true
		r.changes++
	}
	return previous
}

func (r *fakeRuntime) restoreDefault() {
	r.procs, r.custom = r.cpus, false
	r.changes++
}

func TestDefaultIsOverriddenOnlyDuringWorkOnOneCPU(t *testing.T) {
	var r fakeRuntime
	m := manager{maxProcs: r.maxProcs, restoreDefault: r.restoreDefault}
	for i, step := range []struct {
		working bool
		want    fakeRuntime
	}{
		{true, fakeRuntime{cpus: 8, procs: 8}},
		{false, fakeRuntime{cpus: 2, procs: 2}},
		{true, fakeRuntime{cpus: 2, procs: 2}},
		{false, fakeRuntime{cpus: 1, procs: 1}},
		{true, fakeRuntime{cpus: 1, procs: 2, custom: true, changes: 1}},
		{true, fakeRuntime{cpus: 1, procs: 2, custom: true, changes: 1}},
		{false, fakeRuntime{cpus: 1, procs: 1, changes: 2}},
		{true, fakeRuntime{cpus: 1, procs: 2, custom: true, changes: 3}},
		{false, fakeRuntime{cpus: 4, procs: 4, changes: 4}},
		{false, fakeRuntime{cpus: 6, procs: 6, changes: 4}},
	} {
		r.setCPUs(step.want.cpus)
		m.adjust(step.working)
		if r != step.want {
			t.Fatalf("step %d: %+v, want %+v", i, r, step.want)
		}
	}
}

func TestOnlyAPositiveNumberIsASetting(t *testing.T) {
	for value, want := range map[string]bool{"1": true, "3": true, "": false, "0": false, "many": false} {
		if got := isSetting(value); got != want {
			t.Errorf("isSetting(%q) = %t", value, got)
		}
	}
}
