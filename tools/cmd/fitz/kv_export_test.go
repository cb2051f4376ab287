package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

// expiry returns the expiry time of a key, which is zero without a TTL.
func (s *site) expiry(routeAndKey string) time.Time {
	s.t.Helper()
	var entry struct {
		At time.Time `json:"expires_at"`
	}
	s.object("kv get "+routeAndKey, &entry)
	return entry.At
}

// expectSameExpiry allows the copy to live as much longer as its import has taken.
func (s *site) expectSameExpiry(key string, began time.Time) {
	s.t.Helper()
	original, copied := s.expiry("kv://r/a/k "+key), s.expiry("kv://r/a/copy "+key)
	if late := copied.Sub(original); original.IsZero() || late < -time.Millisecond || late > time.Since(began)+2*time.Millisecond {
		s.t.Errorf("%s expires at %v, and its copy at %v", key, original, copied)
	}
}

func TestExportAndImportKeepExpiryTimes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("kv put kv://r/a/k login mia --ttl 30m", "")
	s.ok("kv put kv://r/a/k large - --ttl 2h", threeBlocks)
	s.ok("kv put kv://r/a/k name tea", "")
	lines, began := s.ok("kv export kv://r/a/k", ""), time.Now()
	s.steps(
		step{
			line:  "kv import kv://r/a/copy --json",
			input: `{"key":"login","value":"earlier"}` + "\n" + lines + `{"key":"gone","value":"","expires_at":"2001-01-01T00:00:00Z"}`,
			out:   `{"count":3,"route":"kv://r/a/copy"}` + "\n", message: "left out 1 key whose expiry time has passed",
		},
		step{line: "kv ls kv://r/a/copy", out: s.ok("kv ls kv://r/a/k", "")},
		step{line: "kv import kv://r/a/copy", input: `{"key":"a","value":"","expires_at":"soon"}`, code: exitUsage, message: "line 1"},
	)
	s.expectSameExpiry("login", began)
	s.expectSameExpiry("large", began)
	if at := s.expiry("kv://r/a/copy name"); !at.IsZero() {
		t.Errorf("a permanent key expires at %v", at)
	}
}

func TestImportOfExpiringKeysBeyondOneCommit(t *testing.T) {
	t.Parallel()
	at := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	for size, fit := range map[int]int{1: bounds.CommitPartsMax, 30_000: commitBytesMax / (len("000") + 30_000 + bounds.KVMutationOverhead)} {
		var input strings.Builder
		for i := range fit + 1 {
			fmt.Fprintf(&input, `{"key":"%03d","value":"%s","expires_at":%q}`+"\n", i, strings.Repeat("x", size), at)
		}
		s := newSite(t)
		s.steps(step{line: "kv import kv://r/a/k", input: input.String(), message: fmt.Sprintf("stored up to line %d\n", fit)})
		if got := strings.Count(s.ok("kv export kv://r/a/k", ""), `"expires_at"`); got != fit+1 {
			t.Errorf("%d of %d keys expire", got, fit+1)
		}
	}
}

func TestExportAndImportCarryOrCountAttachments(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t), filepath.Join(t.TempDir(), "files")
	s.ok("kv put kv://r/a/k film holiday --ttl 1h --attach -", threeBlocks)
	s.ok("kv put kv://r/a/k empty --attach -", "")
	s.ok("kv put kv://r/a/k name tea", "")
	code, without, told := s.run("kv export kv://r/a/k", "")
	if code != exitFailure || !strings.Contains(told, "the export lacks 2 attachments") {
		t.Errorf("exit code %d: %s", code, told)
	}
	s.steps(step{line: "kv export kv://r/a/k --skip-attachments", out: without, message: "left out 2 attachments"})
	with, began := s.ok("kv export kv://r/a/k --attachment-dir "+dir, ""), time.Now()
	wantFiles(t, dir, 2)
	const carry = "kv import kv://r/a/copy --attachment-dir "
	s.steps(
		step{line: "kv import kv://r/a/copy", input: with, code: exitUsage, message: "line 1: the key has an attachment"},
		step{line: carry + dir, input: without, code: exitUsage, message: "line 1: the key has an attachment"},
		step{line: "kv export kv://r/a/copy"},
		step{line: "kv import kv://r/a/copy --skip-attachments", input: with, message: "left out 2 attachments"},
		step{line: carry + dir + " --skip-attachments", input: without, message: "left out 2 attachments"},
		step{line: carry + dir, input: `{"key":"film","value":"earlier"}` + "\n" + with, message: "an attachment is stored on its own: stored up to line 4"},
		step{line: "kv get kv://r/a/copy film --attachment-to -", out: threeBlocks, message: "holiday"},
		step{line: "kv ls kv://r/a/copy --json", out: strings.ReplaceAll(s.ok("kv ls kv://r/a/k --json", ""), "r/a/k", "r/a/copy")},
	)
	s.expectSameExpiry("film", began)

	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, name := range files {
		if err := os.Truncate(name, 5); err != nil {
			t.Fatal(err)
		}
	}
	s.steps(
		step{line: carry + dir, input: with, code: exitUsage, message: "is not a file of 0 bytes"},
		step{line: carry + t.TempDir(), input: with, code: exitUsage, message: "line 1: --attachment-dir"},
		step{
			line: carry + dir, input: `{"key":"a","value":"","attachment_bytes":5,"attachment_file":"../a"}`,
			code: exitUsage, message: "within the directory",
		},
	)
}

func TestCopyOfAHeldKeyExpires(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	client, err := fitz.Connect(t.Context(), s.proxy.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if _, err := client.KV().Hold(t.Context(), "kv://r/a/k", "leader", []byte("me"), time.Hour, nil); err != nil {
		t.Fatal(err)
	}
	s.ok("kv import kv://r/a/copy", s.ok("kv export kv://r/a/k", ""))
	if left := time.Until(s.expiry("kv://r/a/copy leader")); left.Round(time.Hour) != time.Hour {
		t.Errorf("the copy expires in %v", left)
	}
}
