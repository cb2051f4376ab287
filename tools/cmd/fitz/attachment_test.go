package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var attachmentBytes = flag.Int64("attachment-bytes", 3<<20, "size of the file in TestAttachmentOutlivesTheBroker")

// threeBlocks is a payload whose blocks all differ.
var threeBlocks = strings.Repeat("abcdefg", 3*bounds.AttachmentBlockBytes/7)

func digestOf(t *testing.T, name string) string {
	t.Helper()
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	digest := sha256.New()
	if _, err := io.Copy(digest, file); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", digest.Sum(nil))
}

func wantFiles(t *testing.T, dir string, want int) {
	t.Helper()
	if files, err := os.ReadDir(dir); err != nil || len(files) != want {
		t.Errorf("files %v, want %d: %v", files, want, err)
	}
}

func TestAttachmentOutlivesTheBroker(t *testing.T) {
	t.Parallel()
	m, dir := newMortal(t, "broker"), t.TempDir()
	sent, received := filepath.Join(dir, "sent"), filepath.Join(dir, "received")
	file, err := os.Create(sent)
	if err == nil {
		_, err = io.CopyN(file, rand.NewChaCha8([32]byte{}), *attachmentBytes)
	}
	if err != nil || file.Close() != nil {
		t.Fatal(err)
	}
	m.ok("queue send queue://r/a/k film --attach "+sent, "")
	m.kill()
	m.steps(
		step{line: "queue receive queue://r/a/k", code: exitFailure, message: "no message"},
		step{line: "queue receive queue://r/a/k --attachment-to " + received, out: "film\n"},
		step{line: "queue peek queue://r/a/k"},
	)
	if got, want := digestOf(t, received), digestOf(t, sent); got != want {
		t.Errorf("SHA-256 %s, want %s", got, want)
	}
}

func TestAttachmentsOfKeysAndRecords(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	newSite(t).steps(
		step{line: "kv put kv://r/a/k a --attach -", input: threeBlocks},
		step{line: "kv insert kv://r/a/k b - --attach " + fileWith(t, ""), input: threeBlocks},
		step{line: "kv put kv://r/a/k c plain"},
		step{line: "kv get kv://r/a/k a --attachment-to - --raw", out: threeBlocks},
		step{line: "kv get kv://r/a/k b --attachment-to /dev/null", out: threeBlocks + "\n"},
		step{line: "kv get kv://r/a/k c --attachment-to " + dir + "/c", code: exitFailure, message: "the key has no attachment"},
		step{line: "kv ls kv://r/a/k --prefix a --json", out: fmt.Sprintf(`{"attachment_bytes":%d,"key":"a","route":"kv://r/a/k","value":""}`+"\n", len(threeBlocks))},
		step{line: "stream append stream://r/a/k label --expect 0 --attach -", input: threeBlocks},
		step{line: "stream append stream://r/a/k --expect 0 --attach -", code: exitFailure, message: "stream.concurrency_conflict"},
		step{line: "stream last stream://r/a/k --attachment-to -", out: threeBlocks, message: "label"},

		step{line: "queue send queue://r/a/k - --attach -", code: exitUsage, message: "cannot both read"},
		step{line: "queue send queue://r/a/k --lines --attach -", code: exitUsage, message: "cannot be used together"},
		step{line: "queue send queue://r/a/k --attach " + dir, code: exitUsage, message: "is a directory"},
		step{line: "queue send queue://r/a/k --attach " + dir + "/none", code: exitUsage, message: noSuchFile},
		step{line: "queue receive queue://r/a/k --attachment-to " + dir + "/none/a", code: exitUsage, message: noSuchFile},
		step{line: "queue receive queue://r/a/k --count 2 --attachment-to -", code: exitUsage, message: "--count must be 1"},
		step{line: "notice pub notice://a -", input: threeBlocks, code: exitUsage, message: "store the payload in KV"},
	)
	wantFiles(t, dir, 0)
}

func TestLargeValuesSurviveExportAndImport(t *testing.T) {
	t.Parallel()
	s, value := newSite(t), strings.Repeat("\x01", longLine/2)
	s.steps(step{line: "kv put kv://r/a/k a -", input: value}, step{line: "kv put kv://r/a/k b -", input: value})
	s.steps(
		step{line: "kv import kv://r/a/copy", input: s.ok("kv export kv://r/a/k", "")},
		step{line: "kv get kv://r/a/copy b --raw", out: value},
	)
}

// failReads makes the next download fail for good: its connection is cut, and the next one reaches a broker without the file.
func (s *site) failReads() (restore func()) {
	target, empty := s.proxy.target, startBroker(s.t).Addresses()["tcp"]
	s.proxy.set(trap{typ: wire.TypeAttachmentRead, then: func() { s.proxy.retarget(empty) }})
	return func() { s.proxy.retarget(target) }
}

func TestFailedDownloadLeavesNoFileAndKeepsTheMessage(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t), t.TempDir()
	s.ok("queue send queue://r/a/k film --attach -", threeBlocks)
	restore := s.failReads()
	receive := "queue receive queue://r/a/k --wait 1m --attachment-to " + dir + "/film"
	s.steps(step{line: receive, code: exitFailure, message: "attachment.not_found"})
	wantFiles(t, dir, 0)
	restore()
	s.steps(step{line: receive, out: "film\n"})
	wantFiles(t, dir, 1)
}

func TestCommandNeverSeesTheEndOfAFailedAttachment(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("queue send queue://r/a/k --max-attempts 1 --attach -", threeBlocks)
	restore := s.failReads()
	worker := s.start(`queue work queue://r/a/k --attachments -- sh -c cat;~wc~-c~<"${FITZ_ATTACHMENT:-/dev/null}"~|~tr~-d~'~'`)
	if line := worker.messages.line("fitz: queue://r/a/k: message"); !strings.Contains(line, "attachment.not_found") {
		t.Error(line)
	}
	worker.signal(os.Interrupt)
	if printed := worker.rest(); len(printed) > 0 {
		t.Errorf("the command has run on: %q", printed)
	}
	worker.end(exitOK)
	restore()
	s.ok("queue send queue://r/a/k size= --attach -", threeBlocks)
	s.ok("queue send queue://r/a/k none=", "")
	worker = s.start(`queue work queue://r/a/k --attachments -- sh -c cat;~wc~-c~<"${FITZ_ATTACHMENT:-/dev/null}"~|~tr~-d~'~'`)
	worker.next(fmt.Sprint("size=", len(threeBlocks)), "none=0")
}

func TestAttachmentsPassACall(t *testing.T) {
	t.Parallel()
	s, dir := newSite(t), t.TempDir()
	server := s.start(`rpc serve rpc://r/upper --attachments --attach-output -- sh -c tr~a-z~A-Z~<"$FITZ_ATTACHMENT";~exit~$(cat)`)
	server.messages.line("fitz: serving")
	s.steps(
		step{line: "rpc call rpc://r/upper 0 --attach - --attachment-to -", input: threeBlocks, out: strings.ToUpper(threeBlocks)},
		step{line: "rpc call rpc://r/upper 3 --attach - --attachment-to " + dir + "/upper", input: threeBlocks, code: exitFailure, message: "exit status 3"},
	)
	wantFiles(t, dir, 0)
}
