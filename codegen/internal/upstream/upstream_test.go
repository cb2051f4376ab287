package upstream

import (
	"archive/tar"
	"bytes"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func shell(t *testing.T, script string) string {
	t.Helper()
	const commit = "commit() { git add -A; git -c user.name=t -c user.email=t@example.org commit -qm change; }\n"
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", commit+script).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

// newRepository changes to an empty folder, and creates a small source tree with the tag v1.2.3 in its subfolder fitz.
func newRepository(t *testing.T) (url, commit string) {
	dir := t.TempDir()
	t.Chdir(dir)
	return "file://" + filepath.Join(dir, "fitz"), shell(t, `git init -q -b main fitz; cd fitz
		mkdir -p spec bin sdk-templates/go/adapters
		echo first >spec/fitz.yaml; echo module >go.mod; echo /bin/ >.gitignore; touch task bin/fitzd; chmod +x task
		ln -s ../../../go.mod sdk-templates/go/adapters/go.mod
		commit; git tag v1.2.3; git rev-parse HEAD`)
}

func read(location string) (*Tree, error) {
	return Source{Location: location, Version: "1.2.3"}.Read(func() (string, error) { return "cache", nil })
}

func wantError(t *testing.T, location, cause string) {
	t.Helper()
	if _, err := read(location); err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s: got %v, want one line with %q", location, err, cause)
	}
}

func TestEveryKindOfSourceGivesTheSameTree(t *testing.T) {
	url, commit := newRepository(t)
	shell(t, `cd fitz; git archive -o ../plain.tar HEAD; tar -czf ../folder.tgz .
		for kind in tar.gz zip; do git archive --prefix=fitz-1.2.3/ -o ../fitz-1.2.3.$kind HEAD; done
		cp -R . ../copy; rm -rf ../copy/.git`)
	want := []string{".gitignore", "go.mod", "sdk-templates/go/adapters/go.mod", Index, "task"}
	for location, wantCommit := range map[string]string{
		url: commit, url + "#main": commit, url + "#" + commit: commit, "fitz": commit, "copy": "",
		"plain.tar": commit, "fitz-{version}.tar.gz": commit, "fitz-1.2.3.zip": commit, "folder.tgz": "",
	} {
		tree, err := read(location)
		if err != nil {
			t.Fatal(err)
		}
		if names := slices.Sorted(maps.Keys(tree.Files)); !slices.Equal(names, want) || tree.Commit != wantCommit {
			t.Fatalf("%s: %v at %q", location, names, tree.Commit)
		}
		if link := tree.Files[want[2]]; string(link.Data) != "module\n" || !link.Mode.IsRegular() || tree.Files["task"].Mode&0o100 == 0 {
			t.Errorf("%s: the link is %+v, and the script %+v", location, link, tree.Files["task"])
		}
	}
}

func TestBranchIsFetchedAgainAndReleaseIsNot(t *testing.T) {
	url, _ := newRepository(t)
	expect := func(location, want string) {
		t.Helper()
		if tree, err := read(location); err != nil || string(tree.Files[Index].Data) != want+"\n" {
			t.Fatalf("%s is not the %s version: %v", location, want, err)
		}
	}
	expect(url+"#main", "first")
	shell(t, "cd fitz; echo second >spec/fitz.yaml; commit; echo third >spec/fitz.yaml; rm task")
	expect(url+"#main", "second")
	expect(url, "first")
	expect("fitz", "third")
	shell(t, "mv fitz gone")
	expect(url, "first")
	wantError(t, url+"#main", "does not appear to be a git repository")
}

func TestWrongSourceIsOneLine(t *testing.T) {
	url, _ := newRepository(t)
	shell(t, `cd fitz; git archive -o ../whole.tgz HEAD; git archive -o ../module.zip HEAD spec go.mod; cd ..
		head -c $(($(wc -c <whole.tgz) - 4)) whole.tgz >cut.tgz; echo '<html>' >page.zip`)
	for location, cause := range map[string]string{
		url + "#v9.9.9": "it has no v9.9.9", url + "#--all": "is not a ref", url + ".zip": "download it",
		"nowhere": "no such file or folder", "fitz/spec": "lacks spec/fitz.yaml", "module.zip": "lacks sdk-templates/go/adapters",
		"cut.tgz": "not an intact", "page.zip": "not an intact",
	} {
		wantError(t, location, cause)
	}
}

func TestUnsafeArchiveIsRejected(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, test := range []struct {
		entry tar.Header
		cause string
	}{
		{tar.Header{Name: "../outside"}, "leads out"},
		{tar.Header{Name: "/outside"}, "leads out"},
		{tar.Header{Name: `..\outside`}, "leads out"},
		{tar.Header{Name: Index}, "twice"},
		{tar.Header{Name: "huge", Size: bytesMax + 1}, "larger than 512 MiB"},
		{tar.Header{Name: "pipe", Typeflag: tar.TypeFifo}, "neither a file"},
		{tar.Header{Name: "hard", Typeflag: tar.TypeLink, Linkname: "../outside"}, "neither a file"},
		{tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "../outside"}, "does not name a file"},
		{tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "/" + Index}, "does not name a file"},
		{tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: "link"}, "does not name a file"},
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range []tar.Header{{Name: Index}, test.entry} {
			if err := w.WriteHeader(&h); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile("source.tar", archive.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
		wantError(t, "source.tar", test.cause)
	}
}

func TestCredentialsAreNotShown(t *testing.T) {
	if got := (Source{Location: "https://me:secret@git.example/fitz"}).String(); got != "https://git.example/fitz" {
		t.Error(got)
	}
}
