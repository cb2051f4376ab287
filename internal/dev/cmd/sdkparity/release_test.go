package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

// candidate enters a repository whose commit "candidate" adds kit.Stop to release 0.9.0, and whose HEAD adds kit.Later.
// Its spec is that of the real last release, which it returns.
func candidate(t *testing.T) releases.Release {
	root, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	last, err := releases.Last(root)
	if err != nil {
		t.Fatal(err)
	}
	tree(t)
	if err := os.CopyFS("spec", os.DirFS(filepath.Join(root, releasedSpecs, last.Version))); err != nil {
		t.Fatal(err)
	}
	writeFile(t, ".gitignore", ".task\n")
	writeFile(t, "go.mod", "module m\n")
	for _, folder := range []string{"broker/cmd/fitzd", "tools/cmd/fitz"} {
		writeFile(t, folder+"/main.go", "package main\nfunc main() {}")
	}
	writeFile(t, fixtureWriter+"/main.go", `package main
import "os"
func main() {
	programs, _ := os.ReadDir(os.Args[1])
	for _, p := range programs { os.Stdout.WriteString("fixture by " + p.Name() + " " + os.Args[2] + "\n") }
}`)
	writeFile(t, "codegen/cmd/fitzgen/main.go", `package main
import "os"
func main() {
	os.WriteFile("domain.yaml", []byte(os.Args[3]), 0o600)
	os.Stdout.WriteString("written: domain.yaml\nchanged: spec/fitz.yaml\n")
}`)
	writeFile(t, "sdk-templates/go/api/reader", "")
	commitWith(t, "other|", "other|kit.Stop\nother|")
	git(t, "tag candidate")
	commitWith(t, "other|", "other|kit.Stop\nother|kit.Later\nother|")
	return last
}

func commitWith(t *testing.T, old, new string) {
	t.Helper()
	writeSamples(t, old, new)
	git(t, "add .")
	git(t, "commit -m change")
}

func expectRelease(t *testing.T, only, revision, version string, passes bool, want string) {
	t.Helper()
	var out bytes.Buffer
	c := command{out: &out, only: only}
	err := c.release(t.Context(), revision, version)
	if (err == nil) != passes || !strings.Contains(fmt.Sprint(&out, err), want) {
		t.Errorf("%q as %q: want %q, got %v\n%s", revision, version, want, err, &out)
	}
}

func expectClean(t *testing.T) {
	t.Helper()
	if changed, err := gitOutput(t.Context(), "status", "--porcelain"); changed != "" || err != nil {
		t.Errorf("the working tree has changed: %s, %v", changed, err)
	}
}

func TestReleaseRecordsTheNamedCommitOnce(t *testing.T) {
	real := candidate(t)
	expectRelease(t, "go", "candidate", "0.10.0", true, "wrote spec/released/0.10.0")
	expect(t, command{}, "other|", "other|kit.Stop\nother|", false, "dotnet: the API of 0.10.0 was not recorded")
	expectRelease(t, "", "candidate", "", true, "fixture by fitzd 0.10.0")
	if text, err := os.ReadFile(scaffolds + "/0.10.0/domain.yaml"); string(text) != "counter" {
		t.Errorf("the recorded scaffold is %q, %v", text, err)
	}
	if last, err := releases.Last("."); err != nil || last.Version != "0.10.0" || last.Digest != real.Digest {
		t.Errorf("%+v, %v; want the digest %s", last, err, real.Digest)
	}
	git(t, "diff --no-index --exit-code spec/domains spec/released/0.10.0/domains")
	expect(t, command{}, "other|", "other|kit.Stop\nother|", true, "go: 14 lines of 0.10.0, 0 removed")
	git(t, "add .")
	git(t, "commit -m record")

	expectRelease(t, "go,dotnet", "candidate", "0.10.0", true, "kept spec/released/0.10.0")
	expectRelease(t, "", "candidate", "0.11.0", false, "is already recorded as 0.10.0")
	expectRelease(t, "", "HEAD", "0.10.0", false, "a release is never rewritten")
	expectClean(t)
}

func TestReleaseReplacesTheRecordOfTheOneBefore(t *testing.T) {
	candidate(t)
	earlier := []string{releasedSpecs + "/0.9.0/fitz.yaml", scaffolds + "/0.9.0/domain.yaml"}
	for _, file := range earlier {
		writeFile(t, file, "")
	}
	writeFile(t, releases.BreaksFile, "[{step: is gone, go: [kit.Start]}]")
	commitWith(t, "kit.Start", "kit.Begin")
	expectRelease(t, "", "", "0.10.0", true, "wrote "+recordFolder+"/go.txt")
	if text, err := os.ReadFile(recordFolder + "/go.txt"); err != nil || strings.Contains(string(text), "kit.Start") {
		t.Errorf("the record is %q, %v", text, err)
	}
	for _, file := range earlier {
		if _, err := os.Stat(filepath.Dir(file)); !os.IsNotExist(err) {
			t.Errorf("the folder of %s: %v", file, err)
		}
	}
	expect(t, command{}, "kit.Start", "kit.Begin", false, `the step "is gone" must quote one row`)
	writeFile(t, releases.BreaksFile, "")
	expect(t, command{}, "kit.Start", "kit.Begin", true, "go: 13 lines of 0.10.0, 0 removed")
}

func TestRejectedVersionOrSpecLeavesNoCheckout(t *testing.T) {
	candidate(t)
	expectRelease(t, "", "HEAD", "v1", false, `"v1" is not a version`)
	git(t, "rm spec/fitz.yaml")
	git(t, "commit -m change")
	expectRelease(t, "", "HEAD", "1.0.0", false, "the spec of")
	if left, err := os.ReadDir(checkouts); len(left) > 0 || err != nil {
		t.Errorf("%s contains %v, %v", checkouts, left, err)
	}
}

func TestRejectedReleaseWritesNothing(t *testing.T) {
	real := candidate(t)
	writeFile(t, releases.File, "0.99.0 released digest\n")
	expectRelease(t, "", "HEAD", "", false, "cannot be "+real.Version+": 0.99.0 is recorded")
	git(t, "checkout "+releases.File)
	expectRelease(t, "", "nowhere", "1.0.0", false, `"nowhere" is not a commit`)
	expectRelease(t, "", "", "1.0.0/../..", false, "is not a version")
	writeSamples(t, "kit.Start", "kit.Begin")
	expectRelease(t, "", "", "1.0.0", false, "commit them")
	commitWith(t, "kit.Start", "kit.Begin")
	expectRelease(t, "", "", "1.0.0", false, "go: removed: other\tkit.Start")
	git(t, "tag later")
	git(t, "checkout candidate")
	expectRelease(t, "", "later", "1.0.0", false, "is not in the history")
	expectClean(t)
}
