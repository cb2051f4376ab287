package doctest

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// askGit runs a git command that takes paths on its standard input, and returns the fields of its output.
func askGit(t *testing.T, paths []string, args ...string) []string {
	t.Helper()
	git := exec.CommandContext(t.Context(), testtool.Require(t, "git"), append(args, "--stdin", "-z")...)
	git.Dir, git.Stdin = root, strings.NewReader(strings.Join(paths, "\x00"))
	out, err := git.Output()
	if err != nil {
		t.Fatalf("git %s: %v", args, err)
	}
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

// A search or a diff shows a hand-written line once, in sdk-templates, and shows every line that comes from the spec.
// Only diffs leave out the golden vectors.
func TestOnlyCopiesAreHiddenFromSearchesAndDiffs(t *testing.T) {
	var manifest struct {
		Files []struct{ Path, Origin string }
	}
	if err := json.Unmarshal([]byte(read(t, "generated/MANIFEST.gen.json")), &manifest); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, file := range manifest.Files {
		paths = append(paths, "generated/"+file.Path)
	}
	unsearched, undiffed := map[string]bool{}, map[string]bool{}
	for _, name := range askGit(t, paths, "-c", "core.excludesFile=.ignore", "check-ignore", "--no-index") {
		unsearched[name] = true
	}
	for fields := askGit(t, paths, "check-attr", "diff"); len(fields) >= 3; fields = fields[3:] {
		undiffed[fields[0]] = fields[2] == "unset"
	}
	for i, name := range paths {
		copied := manifest.Files[i].Origin == "runtime"
		vectors := strings.HasPrefix(name, vectorFolder+"/")
		if unsearched[name] != copied || undiffed[name] != (copied || vectors) {
			t.Errorf("%s: is a copy: %t, hidden by .ignore: %t, hidden by .gitattributes: %t",
				name, copied, unsearched[name], undiffed[name])
		}
	}
}
