package releases

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyACompleteBuildIsKept(t *testing.T) {
	for _, variable := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(variable, t.TempDir())
	}
	root := t.TempDir()
	const script = "git init && echo text >file && git add file && git -c user.name=n -c user.email=n@example.com commit -m first"
	commit := exec.Command("sh", "-c", script)
	commit.Dir = root
	if out, err := commit.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	release, failure := Release{Commit: "HEAD"}, errors.New("does not compile")
	fail := func(string, string) error { return failure }
	if _, err := Cached(root, release, "name", fail); !errors.Is(err, failure) {
		t.Fatalf("a failed build returns %v", err)
	}
	keep := func(tree, into string) error { return os.CopyFS(into, os.DirFS(tree)) }
	for _, build := range []func(tree, into string) error{keep, fail} { // the second is not called
		folder, err := Cached(root, release, "name", build)
		if err != nil {
			t.Fatal(err)
		}
		if text, err := os.ReadFile(filepath.Join(folder, "file")); string(text) != "text\n" {
			t.Errorf("%q, %v", text, err)
		}
	}
}
