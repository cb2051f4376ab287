package change

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// repository is a git repository with one commit that holds file a.
func repository(t *testing.T) (dir string, run func(args ...string)) {
	t.Helper()
	dir = t.TempDir()
	run = func(args ...string) {
		t.Helper()
		settings := []string{"-c", "user.name=n", "-c", "user.email=n@example.com", "-c", "commit.gpgsign=false"}
		cmd := exec.Command("git", append(settings, args...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	run("init", "-q", "-b", "main")
	write(t, dir, "a", "1")
	run("add", "a")
	run("commit", "-q", "-m", "one")
	return dir, run
}

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestSince(t *testing.T) {
	ctx := t.Context()
	dir, run := repository(t)
	if _, _, err := Since(ctx, dir, Auto); !errors.Is(err, ErrNoHistory) {
		t.Errorf("a first commit: got %v", err)
	}
	if _, _, err := Since(ctx, t.TempDir(), Auto); !errors.Is(err, ErrNoHistory) {
		t.Errorf("no repository: got %v", err)
	}
	if _, _, err := Since(ctx, dir, "nothing"); err == nil || errors.Is(err, ErrNoHistory) {
		t.Errorf("no revision: got %v", err)
	}
	files := func(want ...string) {
		t.Helper()
		got, _, err := Since(ctx, dir, Auto)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	write(t, dir, "b", "1")
	run("add", "b")
	run("commit", "-q", "-m", "two")
	files("b") // on main: since the commit before
	write(t, dir, "a", "2")
	write(t, dir, "new file", "1")
	files("a", "b", "new file") // what is not committed counts
	_, since, err := Since(ctx, dir, Auto)
	if text, before := Before(ctx, dir, since, "a"); err != nil || before != nil || text != "1" {
		t.Errorf("before: %q, %v, %v", text, err, before)
	}
	run("checkout", "-q", "-b", "side")
	run("commit", "-q", "-a", "-m", "three")
	files("a", "new file") // on a branch: since it left main
}
