package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/tools/internal/cli/payload"
)

// everyByte has each byte once, and ends with what a line would lose.
var everyByte = func() string {
	var b []byte
	for i := range 256 {
		b = append(b, byte(i))
	}
	return string(b) + "\r\n"
}()

func TestKeys(t *testing.T) {
	t.Parallel()
	largest := strings.Repeat("x", bodyMax)
	newSite(t).steps(
		step{line: "kv get kv://r/a/k a", code: exitFailure, message: "kv.key_not_found"},
		step{line: "kv del kv://r/a/k a", code: exitFailure, message: "kv.key_not_found"},
		step{line: "kv insert kv://r/a/k a 1"},
		step{line: "kv insert kv://r/a/k a 2", code: exitFailure, message: "kv.key_exists"},
		step{line: "kv put kv://r/a/k -- -b -1"},
		step{line: "kv put kv://r/a/k ab "},
		step{line: "kv put kv://r/a/k \xff -", input: everyByte},
		step{line: "kv get kv://r/a/k \xff --raw", out: everyByte},
		step{line: "kv put kv://r/a/k /w== - --base64", input: "AP8K\nIA==\n"},
		step{line: "kv get kv://r/a/k FF --hex", out: "00ff0a20\n"},
		step{line: "kv ls kv://r/a/k", out: "-b -1\na 1\nab \"\"\n" + `"\xff" "\x00\xff\n "` + "\n"},
		step{line: "kv ls kv://r/a/k --prefix 61 --reverse --limit 1 --hex", out: "6162 \"\"\n"},
		step{line: "kv ls kv://r/a/none"},
		step{line: "kv del kv://r/a/k a", message: "in tenant 1"},
		step{line: "kv ls kv://r/a/k --prefix a", out: "ab \"\"\n"},
		step{line: "kv put kv://r/a/k big -", input: largest},
		step{line: "kv put kv://r/a/k big -", input: largest + "x", code: exitUsage, message: fmt.Sprintf("value: at most %d bytes", len(largest))},
		step{line: "notice pub notice://a - --hex", input: strings.Repeat(" ", payload.TextLimit(0)) + "00", code: exitUsage, message: "at most"},
		step{line: "kv get kv://r/a/k big", out: largest + "\n"},
		step{line: "kv get kv://r/a/k " + strings.Repeat("k", bounds.KVKeyBytesMax+1), code: exitUsage, message: "key: at most"},
		step{line: "kv get kv://r/a/k xy --hex", code: exitUsage, message: "key: encoding/hex"},
		step{line: "kv get kv://r/a/k 00 --hex --base64", code: exitUsage, message: "can't be used together"},
		step{line: "kv watch kv://r/** --prefix a", code: exitUsage, message: "without wildcards"},
	)
}

func TestVersionsAndTTLs(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var put, got struct {
		Version   uint64
		ExpiresAt time.Time `json:"expires_at"`
	}
	began := time.Now().Truncate(time.Millisecond)
	s.object("kv put kv://r/a/k a 1 --ttl 1h --if-version 0", &put)
	s.object("kv get kv://r/a/k a", &got)
	if stored := got.ExpiresAt.Add(-time.Hour); got.Version != put.Version || stored.Before(began) || stored.After(time.Now()) {
		t.Errorf("put %+v, got %+v", put, got)
	}
	first := fmt.Sprint(" --if-version ", put.Version)
	s.object("kv put kv://r/a/k a 2"+first, &put)
	s.steps(
		step{line: "kv put kv://r/a/k a 3" + first, code: exitFailure, message: "kv.version_conflict"},
		step{line: "kv put kv://r/a/k a 3 --if-version 0", code: exitFailure, message: "kv.version_conflict"},
		step{line: "kv put kv://r/a/k a 3 --ttl=-1s", code: exitUsage, message: "--ttl"},
		step{line: "kv del kv://r/a/k a" + first, code: exitFailure, message: "kv.version_conflict"},
		step{line: "kv del kv://r/a/k a --if-version 0", code: exitUsage, message: "above 0"},
		step{line: "kv get kv://r/a/k a --json", out: fmt.Sprintf(`{"key":"a","route":"kv://r/a/k","value":"2","version":%d}`+"\n", put.Version)},
		step{line: fmt.Sprint("kv del kv://r/a/k a --if-version ", put.Version), message: "in tenant 1"},
		step{line: "kv ls kv://r/a/k"},
	)
	s.object("kv put kv://r/a/k \xff \xfe", &put)
	s.steps(step{
		line: "kv get kv://r/a/k \xff --json",
		out:  fmt.Sprintf(`{"key_base64":"/w==","route":"kv://r/a/k","value_base64":"/g==","version":%d}`+"\n", put.Version),
	})
}

func TestApply(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	stored := step{line: "kv ls kv://r/a/k", out: "\"\" \"two words\\n\"\nc \"\\xff\"\n"}
	s.steps(step{line: "kv apply kv://r/a/k -", input: "# \"\r\n\nput a 1\r\n put\tb 2\ninsert c \"\\xff\"\nput d 4\ndel d\ndel e\n" +
		`del-range a c` + "\n" + `put "" "two words\n"`}, stored)
	for wrong, message := range map[string]string{
		"get c":           `line 2: "get" is not one of`,
		"put c two words": "line 2: put takes key and value",
		"del":             "line 2: del takes key",
		`put c "open`:     "line 2: a quoted word",
		`put "c"d`:        "line 2: a quoted word",
		"put c \"\xff\"":  "line 2: a quoted word",
		"del-range b b":   "line 2: the range's start",
		"put c " + strings.Repeat("x", bodyMax+1):          "line 2: value: at most",
		strings.Repeat("x", lineMax+longLine):              "line 2: longer than",
		strings.Repeat("del c\n", bounds.KVTxMutationsMax): fmt.Sprintf("line %d: a transaction holds at most", bounds.KVTxMutationsMax+1),
	} {
		s.steps(step{line: "kv apply kv://r/a/k", input: "put new 1\n" + wrong, code: exitUsage, message: message})
	}
	s.steps(
		step{line: "kv apply kv://r/a/k", input: "put new 1\n\ninsert c 2\nput d 3\n", code: exitFailure, message: "line 3: kv.update"},
		step{line: "kv apply kv://r/a/k /none", code: exitUsage, message: noSuchFile},
		stored,
		step{line: "kv apply kv://r/a/other " + fileWith(t, "put 00 ff\n") + " --hex --json", out: `{"count":1,"route":"kv://r/a/other"}` + "\n"},
		step{line: "kv ls kv://r/a/other", out: `"\x00" "\xff"` + "\n"},
	)
}

// An input that is interrupted is not a short one.
func TestInterruptedApply(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p := s.start("kv apply kv://r/a/k")
	p.write("put a 1\n")
	poll(t, "its connection", func() bool { return s.proxy.connections() > 0 })
	p.signal(os.Interrupt)
	p.expectExit(exitSignal + 2)
	s.steps(step{line: "kv ls kv://r/a/k"})
}

// What export, and what ls, prints of any bytes is read back as the same bytes.
func TestExportAndImport(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var lines, want strings.Builder
	for _, text := range []string{"", "\x00", "\n\r", " #", `"\`, "<\u2028\u202e\ufffd\U000e0001é>", "\xed\xa0\x80", "\xff" + everyByte} {
		fmt.Fprintf(&lines, "put %q %q\n", text, text)
	}
	s.ok("kv apply kv://r/a/k", lines.String())
	for line := range strings.Lines(s.ok("kv ls kv://r/a/k", "")) {
		want.WriteString("put " + line)
	}
	s.ok("kv apply kv://r/a/listed", want.String())
	exported, all := s.ok("kv export kv://r/a/k", ""), s.ok("kv ls kv://r/a/k --hex", "")
	if strings.Count(all, "\n") != 8 || !strings.Contains(all, fmt.Sprintf(" ff%x\n", everyByte)) {
		t.Fatal(all)
	}
	s.steps(
		step{line: "kv import kv://r/a/copy", input: exported + "\n"},
		step{line: "kv ls kv://r/a/copy --hex", out: all},
		step{line: "kv ls kv://r/a/listed --hex", out: all},
	)
	for _, wrong := range []string{`{"key":"a"}`, `{"key":"a","key_base64":"","value":""}`, "{\"key\":\"\xff\",\"value\":\"\"}", `{"key":"a","val`, `{"error":{}}`} {
		s.steps(step{line: "kv import kv://r/a/none", input: exported + wrong, code: exitUsage, message: "line 9: not an object"})
	}
	s.steps(step{line: "kv ls kv://r/a/none"})
}

func TestImportBeyondOneTransaction(t *testing.T) {
	t.Parallel()
	const size = 60_000
	fit := bounds.KVTxBytesMax / (len("000") + size + bounds.KVMutationOverhead)
	var input strings.Builder
	for i := range fit + 1 {
		fmt.Fprintf(&input, `{"key":"%03d","value":"%s"}`+"\n", i, strings.Repeat("x", size))
	}
	newSite(t).steps(step{
		line: "kv import kv://r/a/k --json", input: input.String(),
		out:     fmt.Sprintf(`{"count":%d,"route":"kv://r/a/k"}`+"\n"+`{"count":1,"route":"kv://r/a/k"}`+"\n", fit),
		message: fmt.Sprintf("one transaction: stored up to line %d\n", fit),
	})
}

func TestWatchOfKeys(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("kv apply kv://r/a/k", "put a/old 1\nput a/gone 2")
	byKey, byRoute := s.start("kv watch kv://r/a/k --prefix a/ --count 2 --json"), s.start("kv watch kv://r/** --count 1")
	byKey.messages.line("fitz: subscribed")
	byRoute.messages.line("fitz: subscribed")
	s.ok("kv apply kv://r/a/k", "put a/new 3\ndel a/gone\nput a 4")
	byKey.next(`{"deleted":true,"key":"a/gone","route":"kv://r/a/k"}`, `{"key":"a/new","route":"kv://r/a/k","value":"3"}`)
	byRoute.next("kv://r/a/k changed")
	byKey.end(exitOK)
	byRoute.end(exitOK)
}
