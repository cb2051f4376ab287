package doctest

import (
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const quickstartGuide = "docs/guides/quickstart.md"

// The guide has the first program of the README of each SDK, which the tests of that SDK run.
func TestChooseGuide(t *testing.T) {
	guide, err := Blocks(quickstartGuide, read(t, quickstartGuide))
	if err != nil {
		t.Fatal(err)
	}
	programs := map[string]bool{}
	for _, b := range guide {
		programs[b.Text] = true
	}
	for _, l := range languages.Table {
		name := l.Generated() + "/README.md"
		if l.Name == languages.Go {
			name = sdkReadme
		}
		all, err := Blocks(name, read(t, name))
		if err != nil {
			t.Fatal(err)
		}
		first := 0
		for all[first].Language() == "sh" || all[first].Language() == "console" {
			first++
		}
		if !programs[all[first].Text] {
			t.Errorf("%s lacks the program at %v", quickstartGuide, all[first])
		}
	}
}
