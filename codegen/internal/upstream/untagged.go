package upstream

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// releaseList has a line for each release, which starts with its version and its commit.
const releaseList = "spec/released/releases.txt"

// wholeHistory is the depth that git documents for a fetch of all commits. Unlike --unshallow, it is valid in any cache.
const wholeHistory = "--depth=2147483647"

var abbreviatedCommit = regexp.MustCompile(`^[0-9a-f]{12,40}$`)

// fetchVersion fetches the version's tag, or its commit if the repository lacks the tag. It returns the local ref.
func (m mirror) fetchVersion(version, fallback string) (local string, untagged bool, err error) {
	tag := "v" + version
	local = m.localRef(tag + " or " + fallback) // another generator of the version may have another commit
	if m.has(local) {
		return local, true, nil
	}
	if tagged, err := m.fetch(tag); !errors.Is(err, errNoRef) {
		return tagged, false, err
	}
	commit, err := m.recordedCommit(version)
	switch {
	case err != nil:
		return "", false, err
	case commit == "" && !abbreviatedCommit.MatchString(fallback):
		return "", false, fmt.Errorf("it has no %s, and the commit of that version is not known; %s", tag, refRemedy)
	case commit == "":
		commit = fallback
	}
	found, err := m.fetchCommit(commit)
	if errors.Is(err, errNoRef) {
		return "", false, fmt.Errorf("it has neither %s nor that version's commit %.12s; %s", tag, commit, refRemedy)
	} else if err != nil {
		return "", false, err
	}
	_, err = m.git("update-ref", local, found)
	return local, true, err
}

// recordedCommit returns the commit that the default branch records for a release, or "" if it records none.
func (m mirror) recordedCommit(version string) (string, error) {
	head, err := m.fetch("HEAD")
	if errors.Is(err, errNoRef) { // a bare repository's default branch may not exist
		return "", nil
	} else if err != nil || !m.has(head+":"+releaseList) {
		return "", err
	}
	list, err := m.git("cat-file", "blob", head+":"+releaseList)
	for line := range strings.Lines(string(list)) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[0] == version && commitID.MatchString(fields[1]) {
			return fields[1], err
		}
	}
	return "", err
}

// fetchCommit returns a revision for a commit. Git cannot ask for an abbreviated one, which takes all branches' history.
func (m mirror) fetchCommit(commit string) (revision string, err error) {
	if commitID.MatchString(commit) {
		return m.fetch(commit)
	}
	branches := "+refs/heads/*:" + m.localRef("*") + "/*"
	if _, err := m.git("fetch", "--quiet", "--no-tags", "--prune", wholeHistory, "--", m.url, branches); err != nil {
		return "", err
	}
	if revision = commit + "^{commit}"; !m.has(revision) {
		return "", errNoRef
	}
	return revision, nil
}
