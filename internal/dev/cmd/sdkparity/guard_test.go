package main

import (
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

func TestDocumentedNameMustStay(t *testing.T) {
	tree(t)
	expect(t, command{}, "other|", "other|kit.Stop\nother|", true, "go: 13 lines of 0.9.0, 0 removed")
	expect(t, command{}, "kit.Start", "kit.Begin", false, "go: removed: other kit.Start")
	expect(t, command{}, "func(string)", "func(int)", false, "go: changed: member WithOwnerID func(string) is: func(int)")
	expect(t, command{only: "programs"}, "kit.Start", "kit.Begin", true, "0 findings")
	expect(t, command{only: "cobol"}, "", "", false, `no SDK for the language "cobol"`)

	c := command{equivalents: []byte(`[{why: An alias., surface: go, name: WithOwnerID,
  recorded: func(string), current: func(ID)}]`)}
	expect(t, c, "func(string)", "func(ID)", true, "")
	expect(t, c, "func(string)", "func(int)", false, "go: changed")
}

func TestOnlyTheDocsOfTheReleaseCount(t *testing.T) {
	tree(t)
	writeFile(t, "docs/guides/a.md", "`Timer.Stop`")
	git(t, "commit -am rewrite")
	expect(t, command{}, "kit.Start", "kit.Begin", false, "go: removed: other kit.Start")
	// The release has Stop only in prose, in the upgrade guide and on a page for developers.
	expect(t, command{}, "Timer.Stop", "Timer.End", true, "go: 13 lines of 0.9.0, 1 removed or changed as allowed")
}

func TestWhatAProgramUsesWithoutItsNameMustStay(t *testing.T) {
	tree(t)
	for _, c := range []struct {
		released, today string
		passes          bool
	}{
		{"other|Box\nother|Box.deadline", "other|Other", true}, // the member goes with a type that the docs lack
		{"other|Box\nother|Box.deadline", "other|Box", false},
		{"other|Box.GetDeadlineAsync", "other|Other", false},
		{"other|Box.deadlineMs", "other|Other", false},
		{"other|Box.run(deadline)", "other|Other", false},
		{"other|Box.deadline(other)", "other|Other", true},
		{"other|Box.__aenter__", "other|Other", false},
		{"other|Box.==", "other|Other", false},
		{"other|Box|a or b", "other|Box|a", true},
		{"other|Box|a or b\nother|x.Start|func() Box", "other|Box|a\nother|x.Start|func() Box", false},
		{"sample|celery option x|1", "sample|celery option x|2", false},
	} {
		record(t, "other|", c.released+"\nother|")
		expect(t, command{}, "other|", c.today+"\nother|", c.passes, "")
	}
}

func TestBreakPassesWithItsUpgradeStep(t *testing.T) {
	tree(t)
	writeFile(t, releases.BreaksFile, "[{step: '`Start` is gone', go: [kit.Start]}]")
	expect(t, command{}, "kit.Start", "kit.Begin", true, "1 removed or changed as allowed")
	expect(t, command{}, "", "", false, `go: "kit.Start" is listed, but it is not broken`)
	writeFile(t, releases.ChangelogFile, "## 0.9.0\n")
	expect(t, command{}, "kit.Start", "kit.Begin", false, "must quote one row")
}

func TestNoUpgradeStepExcusesStoredData(t *testing.T) {
	tree(t)
	record(t, "other|", "sample|django stored Call.key|str\nother|")
	writeFile(t, releases.BreaksFile, "[{step: is gone, go: [django stored Call.key]}]")
	expect(t, command{}, "", "", false, "stored data must stay readable: removed: sample django stored Call.key")
}

func TestEveryReleaseMustBeRecorded(t *testing.T) {
	tree(t)
	git(t, "tag v0.10.0")
	expect(t, command{}, "", "", false, "the release v0.10.0 was not recorded")
	git(t, "rm "+recordFolder+"/dotnet.txt")
	expect(t, command{}, "", "", false, "dotnet: the API of 0.9.0 was not recorded")
}
