package doctest

import (
	"io/fs"
	"os"
	"strings"
	"testing"
)

// Every message and code that the troubleshooting page quotes as a symptom is in the source of the broker or the SDK,
// or names an alert.
func TestSymptomsAreRealMessages(t *testing.T) {
	var source strings.Builder
	source.WriteString(read(t, "deploy/prometheus/alerts.yml"))
	for _, folder := range []string{"broker", "generated/go"} {
		err := fs.WalkDir(os.DirFS(root), folder, func(name string, entry fs.DirEntry, err error) error {
			if err == nil && installed(entry) {
				return fs.SkipDir
			}
			if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
				source.WriteString(read(t, name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	var quoted []string
	for line := range strings.Lines(read(t, troubleshooting)) {
		if strings.HasPrefix(line, "|") {
			quoted = append(quoted, spans(strings.Split(line, "|")[1])...)
		}
	}
	if len(quoted) == 0 {
		t.Fatal("no symptoms")
	}
	for _, message := range quoted {
		if !strings.Contains(source.String(), message) {
			t.Errorf("%s quotes %q, which no program prints", troubleshooting, message)
		}
	}
}
