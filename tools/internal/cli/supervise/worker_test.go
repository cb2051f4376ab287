package supervise

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestOutputOfCommands(t *testing.T) {
	long := strings.Repeat("x", wholeLineMax)
	for output, want := range map[string]string{"": "", "a": "a\n", "a\n\n": "a\n\n", "a\nb": "a\nb\n", long: long + "\n", long + "y\n": long + "y\n"} {
		var out strings.Builder
		w := &Worker{App: &cli.App{Stdio: cli.Stdio{Stdout: &out}}}
		if err := w.PrintLines(strings.NewReader(output)); err != nil || out.String() != want {
			t.Errorf("%.9q: %d bytes, %v", output, out.Len(), err)
		}
	}
}
