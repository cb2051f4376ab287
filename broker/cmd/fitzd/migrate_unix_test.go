//go:build unix

package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var olderFitzd = flag.String("older-fitzd", "", "a released fitzd that must reject a newer directory; default: today's")

// formats returns the formats of a process with the fault. The newer one appends "+" to each KV value.
func (f fault) formats() store.History {
	if !f.Newer {
		return nil
	}
	rows := 0
	extend := func(e *store.Edit, key, value []byte) error {
		if rows++; rows == f.KillAtRow {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL) // the test notices a process that survives
			select {}
		}
		e.Set(key, fmt.Appendf(nil, "%s+", value))
		return nil
	}
	return append(store.Formats(), store.Format{Steps: []store.Step{{Name: "extend", Table: store.KVRows, Convert: extend}}})
}

// ST-09, ST-10: a broker is killed in the middle of a migration, and the next one resumes it. An older
// fitzd rejects the directory then and afterwards.
func TestKilledDuringMigration(t *testing.T) {
	const keys = bounds.StorageSliceMax + 10
	dir := filepath.Join(t.TempDir(), "data")
	p := serve(t, fault{}, dir)
	c := p.dial()
	c.transact(func(tx uint64) {
		for i := range keys {
			c.call(wire.TypeKVPut, &wire.KVPutRequest{Tx: tx, Route: kvRoute, Key: fmt.Append(nil, i), Value: fmt.Append(nil, i)}, nil)
		}
	})
	c.expectSuccess()
	c.close()
	p.kill()

	launch(t, fault{Newer: true, KillAtRow: keys - 5}, "", "--data-dir", dir).expectExit(-1)
	expectOlderRejects(t, dir)

	p = serve(t, fault{Newer: true}, dir)
	for _, text := range []string{`"resumed":true`, `"step":"extend","rows":10,"complete":true`, "migration finished"} {
		if !strings.Contains(p.log.String(), text) {
			t.Errorf("the log lacks %s:\n%s", text, &p.log)
		}
	}
	c = p.dial()
	c.transact(func(tx uint64) {
		for i := range keys {
			var got wire.KVGetReply
			if c.call(wire.TypeKVGet, &wire.KVGetRequest{Tx: tx, Route: kvRoute, Key: fmt.Append(nil, i)}, &got) && string(got.Value) != fmt.Sprint(i, "+") {
				t.Fatalf("key %d has the value %q", i, got.Value)
			}
		}
	})
	c.expectSuccess()
	c.close()
	p.stop()
	expectOlderRejects(t, dir)
}

// expectOlderRejects checks that a start and a check each print one line and change no file.
func expectOlderRejects(t *testing.T, dir string) {
	t.Helper()
	before := filesIn(t, dir)
	want := fmt.Sprintf("%s: the data has format %d, and this fitzd reads format", filepath.Join(dir, "VERSION"), store.Formats().Latest()+1)
	for status, args := range map[int][]string{
		program.ExitConfig: {"--data-dir", dir, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off"},
		program.ExitFailed: {"check", dir},
	} {
		self, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		if *olderFitzd != "" {
			self = *olderFitzd
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		older := exec.CommandContext(ctx, self, args...)
		older.Env = []string{withFault + "={}", "GORACE=atexit_sleep_ms=0"}
		out, err := older.CombinedOutput()
		cancel()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != status || bytes.Count(out, []byte("\n")) != 1 || !bytes.Contains(out, []byte(want)) {
			t.Fatalf("%v: %v, want status %d and one line with %q:\n%s", args, err, status, want, out)
		}
		t.Logf("%s", out)
	}
	if !maps.Equal(filesIn(t, dir), before) {
		t.Fatal("the older fitzd has changed the directory")
	}
}

func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		files[path] = string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
