package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func TestProgramMustSucceedAndPrintTheSameInEveryRun(t *testing.T) {
	same, failed := outcome{with: "old", printed: "6\n"}, outcome{with: "new", printed: "6\n", err: errors.New("exit 1")}
	for want, runs := range map[string][]outcome{
		"":                        {same, same, same},
		"and with new:\n51":       {same, same, {with: "new", printed: "51\n"}},
		"fails with new: exit 1":  {same, failed, same},
		"prints nothing with old": {{with: "old"}, {with: "new"}},
	} {
		if got := difference(runs, func() bool { return false }); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMissingToolchainIsASkipExceptInCI(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	t.Setenv("CI", "")
	var out strings.Builder
	c := command{out: &out, scenario: "*"}
	findings, err := c.checkPrograms(t.Context(), "", "")
	const want = "left out: the released programs in python: python3 3.15 or newer not found\n"
	if len(findings) > 0 || err != nil || !strings.HasPrefix(out.String(), want) {
		t.Errorf("%q, %v, printed %q", findings, err, &out)
	}
	t.Setenv("CI", "true")
	if _, err := c.checkPrograms(t.Context(), "", ""); !errors.Is(err, languages.ErrMissing) {
		t.Errorf("in CI: %v", err)
	}
}
