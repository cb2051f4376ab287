package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/backup"
)

// newSiteOnDisk is newSite for a broker whose data is in a directory.
func newSiteOnDisk(t *testing.T, dir string) *site {
	t.Helper()
	c := brokerConfig(t, "--data-dir", dir, "--admin-token-file", fileWith(t, siteToken))
	options := disk.Options{Dir: dir, Limits: &c.Limits, Fail: func(err error) { panic(err) }}
	b, err := broker.Start(context.Background(), c, broker.WithDisk(func() (store.Engine, error) { return disk.Open(options) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return siteOf(t, b)
}

// doomed is a large body that corruptBodies finds on disk.
var doomed = "<doomed>" + strings.Repeat("x", 2<<20)

// corruptBodies changes a byte of each doomed body in a data directory.
func corruptBodies(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(dir, "attachments"), func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(name)
		if err != nil || !bytes.Contains(content, []byte("<doomed>")) {
			return err
		}
		return os.WriteFile(name, bytes.ReplaceAll(content, []byte("<doomed>"), []byte("<Doomed>")), 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// T-29, T-26
func TestFailedBackupNamesWhatToRemove(t *testing.T) {
	t.Parallel()
	for name, intact := range map[string]string{"before the answer": "small", "midway": threeBlocks + threeBlocks} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			s := newSiteOnDisk(t, dir)
			s.ok("queue send queue://r/a/intact -", intact)
			s.ok("kv put kv://r/a/k a -", intact)
			s.ok("kv put kv://r/a/k b -", doomed)
			s.ok("kv put kv://r/a/k c --attach -", doomed)
			s.ok("stream append stream://r/a/k -", doomed)
			id := s.reject(doomed)
			corruptBodies(t, dir)
			owners := []string{`"kv://r/a/k" key "b"`, `"kv://r/a/k" key "c"`, `"stream://r/a/k" offset 0`, fmt.Sprint(`"queue://r/a/k" message `, id)}
			take := "backup @ " + filepath.Join(t.TempDir(), "backup")
			code, _, told := s.run(take, "")
			for _, owner := range owners {
				if code != exitUnavailable || !strings.Contains(told, "tenant 1, "+owner) || strings.Contains(told, `key "a"`) {
					t.Errorf("exit code %d, and %s is missing in: %s", code, owner, told)
				}
			}
			status, answer, cut := s.get(settings.AdminPathBackup)
			if name == "midway" {
				err := backup.Read(bytes.NewReader(answer), func(_, _ []byte) error { return nil })
				if cut == nil || !errors.As(err, new(backup.Failure)) {
					t.Errorf("the answer ends with %v, and reads as %v", cut, err)
				}
			} else if status != http.StatusServiceUnavailable || !bytes.Contains(answer, []byte("storage.corrupt")) {
				t.Errorf("%d %.200s", status, answer)
			}
			if got, want := s.deadBodies(""), fmt.Sprint(len(doomed), " 0 large=true corrupt=true"); got != want {
				t.Errorf("the dead letter is listed as %s", got)
			}
			s.steps(step{line: "queue dead show queue://r/a/k @", code: exitFailure, message: "is corrupt"})

			s.ok("kv del kv://r/a/k b", "")
			s.ok("kv del kv://r/a/k c", "")
			s.ok("stream drop stream://r/a/k @ --before 1 --yes", "")
			s.ok(fmt.Sprint("queue dead drop queue://r/a/k @ ", id), "")
			s.steps(step{line: take})
		})
	}
}

// T-29
func TestFailedBackupNamesTheQueueOfAFinishedJob(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSiteOnDisk(t, dir)
	s.ok("queue configure queue://r/a/k --keep-history", "")
	s.ok("queue send queue://r/a/k -", doomed)
	s.ok("queue cancel queue://r/a/k 1", "")
	corruptBodies(t, dir)
	take := "backup @ " + filepath.Join(t.TempDir(), "backup")
	s.steps(
		step{line: take, code: exitUnavailable, message: `the record of "queue://r/a/k" message 1`},
		step{line: take, code: exitUnavailable, message: "fitz queue purge --finished"},
	)
	s.ok("queue purge queue://r/a/k --finished --yes", "")
	s.steps(step{line: take})
}
