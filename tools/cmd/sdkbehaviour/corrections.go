package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/conformance/engine"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

const correctionsFile = ownFolder + "/corrections.yaml"

// correction is an entry of corrections.yaml, which describes the fields.
type correction struct {
	Releases                              []string
	Scenario, Expected, Instead, Corrects string
}

// parseCorrections reads the entries, which may only name releases of the list.
func parseCorrections(text []byte, list []releases.Release) (all []*correction, _ error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&all); err != nil {
		return nil, err
	}
	for i, c := range all {
		if c == nil || len(c.Releases) == 0 || slices.Contains([]string{c.Scenario, c.Expected, c.Instead, c.Corrects}, "") {
			return nil, fmt.Errorf("entry %d needs releases, scenario, expected, instead and corrects", i+1)
		}
		for _, version := range c.Releases {
			if !slices.ContainsFunc(list, func(r releases.Release) bool { return r.Version == version }) {
				return nil, fmt.Errorf("entry %d: the scenarios of %s do not run", i+1, version)
			}
		}
	}
	return all, nil
}

// scenarioFiles has scenarios by their id, which is also the name of their file.
type scenarioFiles map[string]scenarioFile

type scenarioFile struct{ folder, text string }

// read adds the scenarios of a file system, below a folder.
func (files scenarioFiles) read(from fs.FS, folder string) error {
	return fs.WalkDir(from, ".", func(name string, _ fs.DirEntry, err error) error {
		id, isScenario := strings.CutSuffix(path.Base(name), ".yaml")
		if err != nil || !isScenario {
			return err
		}
		if _, taken := files[id]; taken {
			return fmt.Errorf("two scenarios have the id %s", id)
		}
		text, err := fs.ReadFile(from, name)
		files[id] = scenarioFile{path.Join(folder, path.Dir(name)), string(text)}
		return err
	})
}

// correct applies a release's corrections, so that the steps after a changed expectation still run. For each it also
// adds a control: a copy of the scenario with all corrections but that one, which must fail. It returns the corrections
// by the ids of their controls.
func (files scenarioFiles) correct(all []*correction, version string) (map[string]*correction, error) {
	own := map[string][]*correction{}
	for _, c := range all {
		if slices.Contains(c.Releases, version) {
			own[c.Scenario] = append(own[c.Scenario], c)
		}
	}
	controls := map[string]*correction{}
	for id, list := range own {
		released := files[id]
		if !strings.Contains(released.text, "\nsubject: client\n") {
			return nil, fmt.Errorf("the release has no client scenario %s", id)
		}
		corrected, err := apply(released.text, list)
		if err != nil {
			return nil, err
		}
		files[id] = scenarioFile{released.folder, corrected}
		for i, c := range list {
			text, err := apply(released.text, slices.Delete(slices.Clone(list), i, i+1))
			if err != nil {
				return nil, err
			}
			control := fmt.Sprintf("%s-UNCORRECTED-%d", id, i+1)
			files[control] = scenarioFile{released.folder, strings.Replace(text, "id: "+id+"\n", "id: "+control+"\n", 1)}
			controls[control] = c
		}
	}
	return controls, nil
}

func apply(text string, list []*correction) (string, error) {
	for _, c := range list {
		if n := strings.Count(text, c.Expected); n != 1 {
			return "", fmt.Errorf("%s contains %q %d times, want once", c.Scenario, c.Expected, n)
		}
		text = strings.Replace(text, c.Expected, c.Instead, 1)
	}
	return text, nil
}

// differences are the reasons with which a case fails if only an expectation differs. Every scenario expects that the
// broker holds nothing at its end.
var differences = []string{engine.ReasonExpectation, engine.ReasonMissing, engine.ReasonBrokerLeft}

// verdict returns what is wrong with a case, or nothing. For a control, omitted is the correction that it lacks.
func verdict(c engine.Case, omitted *correction) string {
	differs := c.Verdict == engine.Fail && slices.Contains(differences, c.Reason)
	switch {
	case omitted == nil && c.Verdict == engine.Pass, omitted != nil && differs:
		return ""
	case c.Verdict == engine.Pass:
		return fmt.Sprintf("%s: %q is listed as corrected, but it holds", omitted.Scenario, omitted.Expected)
	}
	return c.Describe()
}
