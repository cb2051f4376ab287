package releases

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const sampleChangelog = `# Changelog

## Unreleased (0.3.0)

### Before you upgrade

| what a program sees | what to do |
|---|---|
| Tokens are large | use 64 bits |
| Tokens are secret | hide them |
| A drain is quicker | – |

### Queues

| what | why |
|---|---|
| Jobs are faster | a cache |

## 0.2.0

### Before you upgrade

| what a program sees | what to do |
|---|---|
| A flag is gone | use the setting |
`

func readSampleBreaks(t *testing.T, since, entries string) (*Breaks, error) {
	t.Helper()
	root := t.TempDir()
	err := errors.Join(os.MkdirAll(filepath.Join(root, filepath.Dir(BreaksFile)), 0o755),
		os.WriteFile(filepath.Join(root, BreaksFile), []byte(entries), 0o600),
		os.WriteFile(filepath.Join(root, ChangelogFile), []byte(sampleChangelog), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	return ReadBreaks(root, Release{Version: since})
}

func TestBreakNeedsItsUpgradeStepInTheUnreleasedSection(t *testing.T) {
	for step, valid := range map[string]bool{
		"are large": true, "": false, "Tokens are small": false, "Tokens": false, "use 64 bits": false,
		"A drain is quicker": false, "Jobs are faster": false, "A flag is gone": false, "what a program sees": false,
	} {
		_, err := readSampleBreaks(t, "0.2.0", fmt.Sprintf("[{step: %q, go: [Token]}]", step))
		if (err == nil) != valid || err != nil && !strings.Contains(err.Error(), "must quote one row") {
			t.Errorf("%q: %v", step, err)
		}
	}
	if _, err := readSampleBreaks(t, "0.3.0", ""); !strings.Contains(fmt.Sprint(err), "lacks the heading") {
		t.Errorf("a release without a section: %v", err)
	}
	if _, err := readSampleBreaks(t, "0.2.0", "[{step: large, cobol: [A]}]"); !strings.Contains(fmt.Sprint(err), `"cobol" is none of`) {
		t.Errorf("an unknown check: %v", err)
	}
}

func TestEntryExcusesOnlyItsNamesAndMustBeUsed(t *testing.T) {
	b, err := readSampleBreaks(t, "0.2.0", "[{step: large, go: [Token, Other], rust: [Token], environment: [A=1]}]")
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(b.Environment()); got != "[A=1]" {
		t.Errorf("the environment is %s", got)
	}
	if !b.Excuse("go", "Token") || b.Excuse("go", "Tokens") || b.Excuse("python", "Token") {
		t.Error("want only Token in go excused")
	}
	if unused := b.Unused("go"); len(unused) != 1 || !strings.Contains(unused[0], `"Other" is listed`) {
		t.Errorf("unused: %q", unused)
	}
}
