//lint:file-ignore SA1019 Operators have X25519 keys, and older releases of age know no others.

package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/fitzwire/fitz/internal/backup"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

func TestBackup(t *testing.T) {
	t.Parallel()
	s, name := newSite(t), filepath.Join(t.TempDir(), "fitz.backup")
	s.ok("kv put kv://r/a/k colour blue", "")
	whole, found := s.ok("backup - @", ""), false
	err := backup.Read(strings.NewReader(whole), func(_, value []byte) error {
		found = found || bytes.HasSuffix(value, []byte("blue"))
		return nil
	})
	if err != nil || !found {
		t.Fatalf("%v: %q", err, whole)
	}
	s.steps(
		step{line: "backup - @ --json", out: whole, message: fmt.Sprintf(`{"bytes":%d,"file":"-"}`, len(whole))},
		step{line: "backup @ " + name},
		step{line: "backup @ " + os.DevNull, code: exitUsage, message: "not a regular file"},
		step{line: "backup @ " + name + "/below", code: exitFailure, message: notADirectory},
	)
	if info, err := os.Stat(name); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Fatal(info, err)
	}
	for _, c := range []struct {
		body    string
		cut     bool
		code    int
		message string
	}{
		{strings.Replace(whole, "blue", "glue", 1), false, exitFailure, "corrupt"},
		{whole[:len(whole)-1], false, exitFailure, "corrupt"},
		{whole[:len(whole)/2], true, exitUnavailable, "not complete"},
		{"hello\n", false, exitFailure, "not a backup"},
	} {
		s.answer(c.body, c.cut)
		s.steps(step{line: "backup @ " + name, code: c.code, message: c.message})
		kept, _ := os.ReadFile(name)
		if files, _ := os.ReadDir(filepath.Dir(name)); string(kept) != whole || len(files) != 1 {
			t.Errorf("%s: the older backup is now %q, among %v", c.message, kept, files)
		}
	}
}

// answer replaces the admin interface by one that has one answer, behind which it may cut the connection.
func (s *site) answer(body string, cut bool) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if body != "" {
			_, _ = w.Write([]byte(body))
			_ = http.NewResponseController(w).Flush()
		}
		if cut {
			panic(http.ErrAbortHandler)
		}
	}))
	s.t.Cleanup(server.Close)
	s.admin = server.URL
}

// A listing that breaks off is no short one, and a change without an answer may have been made.
func TestAdminAnswersThatBreakOff(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.answer(`{"queues":[{"route":"queue://r/a/k"}`, true)
	s.steps(step{line: "queue ls @ --family 1", code: exitUnavailable, message: "not complete"})
	s.answer(`{"queues":[{"route":"queue://r/a/k"}]`, false)
	s.steps(step{line: "queue ls @ --family 1", code: exitFailure, message: "not a complete listing"})
	s.answer("", true)
	s.steps(step{line: "queue purge queue://r/a/k @ --family 1 --yes", code: exitLost, message: "may have made the change"})
}

func TestBrokerWithoutAdminToken(t *testing.T) {
	t.Parallel()
	s := siteOf(t, startBroker(t))
	for _, part := range []string{"the broker has none", "--admin-token-file admin.token both to fitzd"} {
		s.steps(step{line: "backup - @", code: exitUnavailable, message: part})
	}
}

func TestEncryptedBackupIsOpenedByAge(t *testing.T) {
	needsUnix(t, "age")
	t.Parallel()
	program, s, dir := testtool.Require(t, "age"), newSite(t), t.TempDir()
	name, recipients := filepath.Join(dir, "fitz.backup.age"), filepath.Join(t.TempDir(), "recipients")
	first, _ := age.GenerateX25519Identity()
	second, _ := age.GenerateX25519Identity()
	if err := os.WriteFile(recipients, fmt.Appendf(nil, "\ufeff# ops\r\n %s \r\n", second.Recipient()), 0o600); err != nil {
		t.Fatal(err)
	}
	third, _ := age.GenerateX25519Identity()
	more := secretFile(t, third.Recipient().String())
	s.ok("kv put kv://r/a/k colour blue", "")
	plain := s.ok("backup - @", "")
	line := fmt.Sprintf("backup @ %s --age-recipient %s --age-recipients-file %s", name, first.Recipient(), recipients)
	report := s.ok(line+" --age-recipients-file "+more+" --json", "")
	stored, _ := os.ReadFile(name)
	if bytes.Contains(stored, []byte("colour")) || !strings.Contains(report, fmt.Sprintf(`"bytes":%d,`, len(stored))) {
		t.Fatalf("%s: %q", report, stored)
	}
	for _, identity := range []*age.X25519Identity{first, second, third} {
		decrypt := exec.CommandContext(t.Context(), program, "--decrypt", "-i", "-", name)
		decrypt.Stdin = strings.NewReader(identity.String())
		if opened, err := decrypt.Output(); err != nil || string(opened) != plain {
			t.Errorf("%v: %q", err, opened)
		}
	}
	s.steps(
		step{line: "backup - @ --age-recipient=", code: exitUsage, message: "start with age1"},
		step{line: "backup - @ --age-recipients-file=", code: exitUsage, message: "--age-recipients-file"},
		step{line: "backup - @ --age-recipient " + first.String(), code: exitUsage, message: "this is a private key"},
	)
	s.answer(plain[:len(plain)/2], true)
	s.steps(step{line: line, code: exitUnavailable, message: "not complete"})
	kept, _ := os.ReadFile(name)
	if files, _ := os.ReadDir(dir); !bytes.Equal(kept, stored) || len(files) != 1 {
		t.Errorf("the older backup has changed, among %v", files)
	}
}
