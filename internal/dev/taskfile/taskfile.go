// Package taskfile reads the tasks that ./task offers, without running it.
package taskfile

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"gopkg.in/yaml.v3"
)

// File is the entry point, at the root of the source tree.
const File = "Taskfile.yml"

// Task is a task that can be run from the command line.
type Task struct {
	Definition string // its YAML
}

// Tasks maps names and aliases to tasks. A name may contain a wildcard, as in test:*.
type Tasks map[string]Task

// Read returns the tasks of File and of the files that it includes, except for internal tasks.
func Read(tree fs.FS) (Tasks, error) {
	tasks := Tasks{}
	if err := tasks.add(tree, File); err != nil {
		return nil, err
	}
	return tasks, nil
}

func (t Tasks) add(tree fs.FS, name string) error {
	text, err := fs.ReadFile(tree, name)
	if err != nil {
		return err
	}
	var file struct {
		Includes map[string]struct {
			Taskfile string
			Flatten  bool
		}
		Tasks map[string]struct {
			Internal bool
			Aliases  []string
			Rest     map[string]any `yaml:",inline"`
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	for key, task := range file.Tasks {
		if task.Internal {
			continue
		}
		definition, err := yaml.Marshal(task.Rest)
		if err != nil {
			return fmt.Errorf("%s: task %s: %w", name, key, err)
		}
		for _, key := range append(task.Aliases, key) {
			t[key] = Task{string(definition)}
		}
	}
	for key, include := range file.Includes {
		if !include.Flatten {
			return fmt.Errorf("%s: the include %s needs flatten: true, or its tasks get other names", name, key)
		}
		if err := t.add(tree, path.Join(path.Dir(name), include.Taskfile)); err != nil {
			return err
		}
	}
	return nil
}

// Find returns the task that a name runs: the task with exactly that name, or else one whose wildcard matches it.
func (t Tasks) Find(name string) (Task, bool) {
	if task, found := t[name]; found {
		return task, true
	}
	for _, pattern := range slices.Sorted(maps.Keys(t)) {
		if matched, err := path.Match(pattern, name); err == nil && matched {
			return t[pattern], true
		}
	}
	return Task{}, false
}
