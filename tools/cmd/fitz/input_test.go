package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/input/inputtest"
)

func TestTextInputIsReadInEverySavedForm(t *testing.T) {
	s := newSite(t)
	pair := func(key, value string) string {
		return fmt.Sprintf(`{"key":%q,"route":"kv://r/a/k","value":%q}`+"\n", key, value)
	}
	for form := range inputtest.Forms("") {
		saved := func(text string) string { return inputtest.Forms(text)[form] }
		s.steps(
			step{line: "queue send queue://r/a/q --lines", input: saved("é\n\nb\n")},
			step{line: "queue send queue://r/a/q - --hex", input: saved("63\n")},
			step{line: "queue receive queue://r/a/q --count 0", out: "é\n\nb\nc\n"},
			step{line: "kv apply kv://r/a/k", input: saved("del-range a z\nPUT a é\n")},
			step{line: "kv import kv://r/a/k " + fileWith(t, saved(`{"key":"b","value":"ü"}`+"\n"))},
			step{line: "kv export kv://r/a/k", out: pair("a", "é") + pair("b", "ü")},
		)
		s.ok("queue dead ls queue://** @ --admin-token-file "+fileWith(t, saved(siteToken+" \n")), "")
	}
	s.steps(
		step{line: "kv apply kv://r/a/k", input: "# CR ends these lines\rput a 1\rput b 2\r"},
		step{line: "kv apply kv://r/a/k", input: "put c 3\n\ufeffput d 4\n", code: exitUsage, message: "line 2"},
		step{line: "kv export kv://r/a/k", out: pair("a", "1") + pair("b", "2")},
		step{line: "queue send queue://r/a/q --lines", input: "a\x00\n\x00", code: exitUsage, message: "line 1: the text contains NUL"},
		step{line: "queue send queue://r/a/q --lines", input: "\xff\xfea\x00\n\x00\x3d\xd8\n\x00", code: exitUsage,
			message: "line 2: the text starts with the byte order mark of UTF-16 but is not valid"},
		step{line: "queue receive queue://r/a/q --count 0", out: "a\n"},
		step{line: "queue send queue://r/a/q --lines", input: "a\rb\r", message: "stored as one body"},
	)
}

func TestBodyKeepsEveryByte(t *testing.T) {
	s := newSite(t)
	for _, body := range inputtest.Forms("a\nb\n") {
		s.steps(step{line: "queue send queue://r/a/q -", input: body}, step{line: "queue receive queue://r/a/q --raw", out: body})
	}
}

func TestOddSecretFileIsTheSameSecretForBrokerAndMint(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	mint := "token mint --family a --permission kv://** --ttl 7d --secret-file "
	for _, odd := range []string{"\ufeff" + secret, secret + " ", inputtest.Forms(secret + "\n")["UTF-16LE"]} {
		file := fileWith(t, odd)
		s := newSite(t, "--auth=token", "--family=a=1", "--hmac-secret-file", file)
		code, token, warning := s.run(mint+file, "")
		if code != exitOK || !strings.Contains(warning, "these bytes count") {
			t.Errorf("%q: exit code %d: %s", odd, code, warning)
		}
		for _, saved := range inputtest.Forms(token) {
			s.ok("kv ls kv://r/a/k --token-file "+fileWith(t, saved), "")
			s.ok("token inspect --secret-file "+file, saved)
		}
		exact := newSite(t, "--auth=token", "--family=a=1", "--hmac-secret-file", fileWith(t, secret))
		exact.steps(step{line: "kv ls kv://r/a/k --token-file " + fileWith(t, token), code: exitUnavailable, message: "auth"})
	}
}

func TestAddressNeedsNoScheme(t *testing.T) {
	b := startBroker(t)
	s := siteOf(t, b)
	s.ok("kv ls kv://r/a/k --url "+b.Addresses()["tcp"], "")
	s.ok("kv ls kv://r/a/k --url "+b.Addresses()["http"]+"/ws", "")
	s.ok("status --admin "+b.Addresses()["admin"], "")
}

func TestFilesHaveASizeLimit(t *testing.T) {
	s, huge := newSite(t), fileWith(t, strings.Repeat("a", pemFileMax+1))
	client, admin := "kv ls kv://r/a/k --url fitzs://"+s.proxy.listener.Addr().String(), "status @"
	for _, line := range []string{
		client + " --ca-file F", client + " --client-cert F --client-key F", admin + " --ca-file F", admin + " --client-cert F --client-key F",
		admin + " --admin-token-file F", "token mint --family a --permission kv://** --secret-file F",
	} {
		s.steps(step{line: strings.ReplaceAll(line, " F", " "+huge), code: exitUsage, message: "larger than"})
	}
}

func TestManyIdsAreSplitIntoRequests(t *testing.T) {
	s := newSite(t, "--limit", "queue_attempts_max=1,http_header_bytes_max=5000")
	ids := s.bury("queue://r/a/k", "a\nb\n")
	for i := range uint64(1000) {
		ids = append(ids, fmt.Sprint(1<<63+i))
	}
	ids = append(ids, strings.Fields(numbers(1<<20, 1<<20+500))...)
	s.steps(step{line: "queue dead retry queue://r/a/k @ " + strings.Join(ids, " "), code: exitFailure,
		out: "returned 2 dead letters to queue://r/a/k\n", message: fmt.Sprintf("2 of the %d", len(ids))})
	s.environ[0] += strings.Repeat("x", 6000)
	s.steps(step{line: "queue dead retry queue://r/a/k @ 1", code: exitUsage, message: "http_header_bytes_max"})
}

func TestUnknownVariableIsReported(t *testing.T) {
	s := newSite(t)
	s.environ = []string{"FITZ_TOKENFILE=f"}
	s.steps(step{line: "kv export kv://r/a/k", message: "did you mean FITZ_TOKEN_FILE?"})
}

func TestListOfAddresses(t *testing.T) {
	needsUnix(t, "Unix sockets")
	b := startBroker(t)
	s, gone := siteOf(t, b), "unix:///nonexistent/fitz.sock"
	s.ok("kv ls kv://r/a/k --url "+gone+",fitz://"+b.Addresses()["tcp"], "")
	s.steps(
		step{line: "kv ls kv://r/a/k --url " + gone, code: exitUnavailable, message: "no socket at /nonexistent/fitz.sock"},
		step{line: "kv ls kv://r/a/k --url " + gone + ",fitzs://" + b.Addresses()["tcp"], code: exitUsage, message: "must not mix"},
	)
}
