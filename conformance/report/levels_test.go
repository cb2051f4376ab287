package report

import (
	"io"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/conformance/engine"
)

func TestEveryFormatNamesTheLevelAndWhatTheNextNeeds(t *testing.T) {
	d := New(&engine.Run{Levels: []engine.Level{
		{Areas: []string{"lease"}, Next: &engine.Gap{
			Level: 1, Scenarios: 10, Passed: 2, Features: []string{"kv"}, Failed: []string{"A"}, NotRun: strings.Fields("B C D E F G H"),
		}},
		{Language: "rust", Reached: 1, Next: &engine.Gap{Level: 2, Scenarios: 11, Passed: 10, Unsupported: []string{"V"}}},
		{Language: "go", Reached: 2},
	}}, nil)
	for name, write := range map[string]func(io.Writer) error{
		"text": func(w io.Writer) error { return d.WriteText(w, Style{}) }, "HTML": d.WriteHTML, "JUnit": d.WriteJUnit,
	} {
		var out strings.Builder
		if err := write(&out); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			"the client has reached level 1 only for: lease", "level 1 needs 8 more of its 10 scenarios", "features to add to the driver: kv",
			"1 failed: A", "7 not selected (--level 1 alone selects all): B, C, D, E, F, G and 1 more",
			"rust has reached level 1", "1 unsupported: V", "go has reached level 2, the highest",
		} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
	}
	var out strings.Builder
	if err := d.WriteJSON(&out); err != nil || !strings.Contains(out.String(), `{"language":"go","reached":2}`) {
		t.Errorf("%v: %s", err, &out)
	}
}
