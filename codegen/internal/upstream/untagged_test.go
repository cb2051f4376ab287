package upstream

import (
	"strings"
	"testing"
)

// newUntaggedRepository is newRepository without the tag, and with two later commits, of which it returns the first.
func newUntaggedRepository(t *testing.T) (url, first, second string) {
	url, first = newRepository(t)
	return url, first, shell(t, `cd fitz; git tag -d v1.2.3 >/dev/null
		echo second >spec/fitz.yaml; commit; git rev-parse HEAD; echo third >spec/fitz.yaml; commit`)
}

func readWithFallback(url, fallback string) (*Tree, error) {
	return Source{Location: url, Version: "1.2.3", Fallback: fallback}.Read(func() (string, error) { return "cache", nil })
}

func wantCommit(t *testing.T, url, fallback, commit string, untagged bool) {
	t.Helper()
	tree, err := readWithFallback(url, fallback)
	if err != nil {
		t.Fatal(err)
	}
	if tree.Commit != commit || tree.Untagged != untagged {
		t.Errorf("with %q: got %s and %v, want %s and %v", fallback, tree.Commit, tree.Untagged, commit, untagged)
	}
}

func TestTagPrecedesTheFallback(t *testing.T) {
	url, first, second := newUntaggedRepository(t)
	shell(t, "git -C fitz tag v1.2.3 "+first)
	wantCommit(t, url, second, first, false)
}

func TestRecordedCommitStandsForAMissingTag(t *testing.T) {
	url, first, second := newUntaggedRepository(t)
	shell(t, `cd fitz; mkdir spec/released
		printf '# A comment.\n1.2.30 %s a\n1.2.3 %s b\n' `+second+" "+first+" >"+releaseList+"; commit")
	wantCommit(t, url, "unknown", first, true)
	wantCommit(t, url, second, first, true)
}

func TestFallbackStandsForAMissingTagAndIsFetchedOnce(t *testing.T) {
	url, first, second := newUntaggedRepository(t)
	for range 2 {
		wantCommit(t, url, first[:12], first, true)
		wantCommit(t, url, second, second, true)
		shell(t, "rm -rf fitz")
	}
}

func TestRepositoryWithoutADefaultBranchHasTheFallback(t *testing.T) {
	url, first, _ := newUntaggedRepository(t)
	shell(t, "git -C fitz symbolic-ref HEAD refs/heads/none")
	wantCommit(t, url, first[:12], first, true)
}

func TestVersionWithoutTagOrCommitIsRejected(t *testing.T) {
	url, _, _ := newUntaggedRepository(t)
	for fallback, cause := range map[string]string{
		"unknown":               "it has no v1.2.3, and the commit of that version is not known; after #",
		strings.Repeat("a", 12): "it has neither v1.2.3 nor that version's commit aaaaaaaaaaaa; after #",
		strings.Repeat("a", 40): "it has neither v1.2.3 nor that version's commit aaaaaaaaaaaa; after #",
	} {
		if _, err := readWithFallback(url, fallback); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", fallback, err)
		}
	}
}
