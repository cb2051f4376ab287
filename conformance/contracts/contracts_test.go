package contracts

import (
	"slices"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func TestContracts(t *testing.T) {
	chosen := chosenLanguages(t)
	var built []*workspace
	for _, l := range chosen {
		t.Run(l.Name, func(t *testing.T) {
			w := build(t, l)
			built = append(built, w)
			t.Run("lint", func(t *testing.T) { w.toolchain.lint(t, w) })
			t.Run("bodies", func(t *testing.T) { testBodies(t, w) })
			t.Run("writers", func(t *testing.T) { testWriters(t, w) })
			t.Run("parameters", func(t *testing.T) { testParameters(t, w) })
			if l.Name == languages.Go {
				t.Run("encoding/json", func(t *testing.T) { w.run(t, "go", "test", ".") })
			}
			if l.Name == "python" || l.Name == "typescript" {
				t.Run("flow", func(t *testing.T) { testTypedFlow(t, w) })
			}
			if l.Name == "python" { // these need Python and Go
				t.Run("guide", func(t *testing.T) { testGuide(t, w.root) })
				t.Run("fastapi", func(t *testing.T) { testFastAPI(t, w) })
				t.Run("verdicts", func(t *testing.T) { testVerdicts(t, w) })
			}
		})
	}
	// In a ring, each language is the web service once and the workers once. Go always takes part.
	t.Run("shop", func(t *testing.T) {
		if !slices.ContainsFunc(built, func(w *workspace) bool { return w.language == languages.Go }) {
			built = append(built, build(t, &languages.Table[0]))
		}
		for i, web := range built {
			workers := built[(i+1)%len(built)]
			t.Run(web.language+" to "+workers.language, func(t *testing.T) { testShop(t, web, workers) })
		}
	})
}

func chosenLanguages(t *testing.T) []*languages.Language {
	chosen, missing, err := languages.FromEnvironment(t.Context())
	check(t, err)
	for _, reason := range missing {
		t.Run("missing", func(t *testing.T) { t.Skip(reason) })
	}
	return chosen
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
