package taskfile

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestIncludedTasksAreFound(t *testing.T) {
	tasks, err := Read(fstest.MapFS{
		File: {Data: []byte(`
includes: {test: {taskfile: tasks/test.yml, flatten: true}}
tasks: {build: {aliases: [b], cmds: [compile]}, helper: {internal: true}}`)},
		"tasks/test.yml": {Data: []byte(`tasks: {"test:*": {cmds: [any]}, "test:unit": {cmds: [unit]}}`)},
	})
	if err != nil {
		t.Fatal(err)
	}
	got, want := slices.Sorted(maps.Keys(tasks)), []string{"b", "build", "test:*", "test:unit"}
	if !slices.Equal(got, want) {
		t.Errorf("tasks %q, want %q", got, want)
	}
	for name, command := range map[string]string{"b": "compile", "test:unit": "unit", "test:rust": "any"} {
		if task, found := tasks.Find(name); !found || !strings.Contains(task.Definition, command) {
			t.Errorf("%s runs %q, want %s", name, task.Definition, command)
		}
	}
	if _, found := tasks.Find("helper"); found {
		t.Error("an internal task is found")
	}
}

func TestUnusableIncludesAreRejected(t *testing.T) {
	for include, want := range map[string]string{
		"{taskfile: a.yml}":                   "needs flatten",
		"{taskfile: gone.yml, flatten: true}": "gone.yml",
	} {
		_, err := Read(fstest.MapFS{File: {Data: []byte("includes: {a: " + include + "}")}, "a.yml": {}})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", include, err, want)
		}
	}
}
