package main

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// use is one use of a command.
type use struct {
	command, args string
	input         string
	changes       wire.MessageType // the request whose lost reply leaves the outcome unknown
	waits         bool             // for others; its objects are tested with its domain
}

// uses has every command that asks a broker, in an order in which each succeeds and has something to print.
var uses = []use{
	{command: "lease acquire", args: "lease://r/a/other -- true"},
	{command: "lease ls", args: "lease://**"},
	{command: "lease query", args: "lease://r/a/k"},
	{command: "lease watch", args: "lease://**", waits: true},
	{command: "notice pub", args: "notice://a b", changes: wire.TypeNoticePublish},
	{command: "notice sub", args: "notice://a", waits: true},
	{command: "rpc call", args: "rpc://demo/a b", changes: wire.TypeRPCCall},
	{command: "rpc serve", args: "rpc://a -- cat", waits: true},
	{command: "rpc ls", args: "rpc://** @"},
	{command: "kv insert", args: "kv://r/a/k a b", changes: wire.TypeKVWrite},
	{command: "kv put", args: "kv://r/a/k c d", changes: wire.TypeKVWrite},
	{command: "kv incr", args: "kv://r/a/k n -2", changes: wire.TypeKVIncrement},
	{command: "kv hold", args: "kv://r/a/k leader -- true"},
	{command: "kv get", args: "kv://r/a/k a"},
	{command: "kv ls", args: "kv://r/a/k"},
	{command: "kv keys", args: "kv://r/a/k @"},
	{command: "kv routes", args: "kv://** @"},
	{command: "kv export", args: "kv://r/a/k"},
	{command: "kv import", args: "kv://r/a/k", changes: wire.TypeKVCommit},
	{command: "kv apply", args: "kv://r/a/k -", changes: wire.TypeKVCommit},
	{command: "kv del", args: "kv://r/a/k a", changes: wire.TypeKVCommit},
	{command: "kv watch", args: "kv://r/a/k", waits: true},
	{command: "queue send", args: "queue://r/a/k b", changes: wire.TypeQueueEnqueue},
	{command: "queue peek", args: "queue://r/a/k"},
	{command: "queue get", args: "queue://r/a/dead 1"},
	{command: "queue wait", args: "queue://r/a/k 1", waits: true},
	{command: "queue signal", args: "queue://r/a/k 2 approval yes"}, // it is resent after a lost reply
	{command: "queue steps", args: "queue://r/a/k 2"},
	{command: "queue info", args: "queue://r/a/k"},
	{command: "queue reschedule", args: "queue://r/a/k 2 --delay 0", changes: wire.TypeQueueReschedule},
	{command: "queue run-now", args: "queue://r/a/k --all", changes: wire.TypeQueueRetryNow},
	{command: "queue set-priority", args: "queue://r/a/k 2 --priority 1", changes: wire.TypeQueueSetPriority},
	{command: "queue pause", args: "queue://r/a/other --group g", changes: wire.TypeQueuePause},
	{command: "queue groups", args: "queue://r/a/other"},
	{command: "queue cancel", args: "queue://r/a/other --group g", changes: wire.TypeQueueCancelGroup},
	{command: "queue pause", args: "queue://r/a/other", changes: wire.TypeQueuePause},
	{command: "queue resume", args: "queue://r/a/other", changes: wire.TypeQueueUnpause},
	{command: "queue configure", args: "queue://r/a/other --concurrency 1", changes: wire.TypeQueueConfigure},
	{command: "queue configure", args: "queue://r/a/k --keep-history", changes: wire.TypeQueueConfigure},
	{command: "queue receive", args: "queue://r/a/k", changes: wire.TypeQueueComplete},
	{command: "queue rerun", args: "queue://r/a/k 2", changes: wire.TypeQueueRerun},
	{command: "queue work", args: "queue://r/a/k -- cat", waits: true},
	{command: "queue watch", args: "queue://r/a/k", waits: true},
	{command: "queue ls", args: "queue://** @"},
	{command: "queue dead ls", args: "queue://r/a/dead @"},
	{command: "queue search", args: "queue://r/a/dead @"},
	{command: "queue dead show", args: "queue://r/a/dead @"},
	{command: "queue dead retry", args: "queue://r/a/dead @"},
	{command: "queue dead-letter", args: "queue://r/a/dead 1", changes: wire.TypeQueueDeadLetter},
	{command: "queue dead retry", args: "queue://r/a/dead 1 @"},
	{command: "queue dead drop", args: "queue://r/a/dead @"},
	{command: "queue cancel", args: "queue://r/a/dead 1", changes: wire.TypeQueueRemove},
	{command: "queue purge", args: "queue://r/a/dead @ --yes"},
	{command: "stream append", args: "stream://r/a/k b", changes: wire.TypeStreamAppendBatch},
	{command: "stream read", args: "stream://r/a/k"},
	{command: "stream last", args: "stream://r/a/k"},
	{command: "stream info", args: "stream://r/a/k"},
	{command: "stream ls", args: "stream://** @"},
	{command: "stream consumer create", args: "queue://r/a/fed --from stream://r/a/*", changes: wire.TypeStreamCreateConsumer},
	{command: "stream consumer ls", args: "queue://** @"},
	{command: "stream consumer info", args: "queue://r/a/fed"},
	{command: "stream consumer update", args: "queue://r/a/fed --window 5", changes: wire.TypeStreamUpdateConsumer},
	{command: "stream consumer seek", args: "queue://r/a/fed --start end", changes: wire.TypeStreamSeekConsumer},
	{command: "stream consumer rm", args: "queue://r/a/fed", changes: wire.TypeStreamDeleteConsumer},
	{command: "stream drop", args: "stream://** @ --before 1"},
	{command: "stream retention", args: "stream://r/a/k --max-age 1h --yes", changes: wire.TypeStreamSetRetention},
	{command: "stream delete", args: "stream://r/a/k --yes", changes: wire.TypeStreamDelete},
	{command: "commit", args: "-", input: "kv put kv://r/a/k e f", changes: wire.TypeCommitApply},
	{command: "schedule create", args: "schedule://r/a/k/o *~*~*~*~*", changes: wire.TypeScheduleDefine},
	{command: "schedule ls", args: "schedule://**"},
	{command: "schedule cancel", args: "schedule://r/a/k/o", changes: wire.TypeScheduleCancel},
	{command: "schedule watch", args: "schedule://**", waits: true},
	{command: "status", args: "@"},
	{command: "overview", args: "@"},
	{command: "sessions", args: "@"},
	{command: "backup", args: "- @"},
}

func (u use) line() string { return u.command + " " + u.args }

// yields reports whether standard output belongs to something else.
func (u use) yields() bool {
	return u.command == "lease acquire" || u.command == "kv hold" || u.command == "queue work" || u.command == "backup"
}

// commands returns the commands of the seven domains and of operators by their names.
func commands(t *testing.T) map[string]*kong.Node {
	parser, err := newParser(&grammar{})
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]*kong.Node{}
	for _, n := range parser.Model.Leaves(false) {
		domain, _, _ := strings.Cut(n.Path(), " ")
		if route.ByScheme[domain] != nil || domain == "overview" || domain == "sessions" || domain == "commit" || domain == "status" || domain == "backup" {
			all[n.Path()] = n
		}
	}
	return all
}

// A flag is the same wherever it is, and flags that belong together come together.
func TestSameFlags(t *testing.T) {
	forms := map[string]string{}
	for name, n := range commands(t) {
		has := map[string]bool{}
		for _, f := range n.Flags {
			form := f.Target.Type().String() + " " + f.PlaceHolder
			if f.Name == "type" { // a read takes several
				form = strings.TrimPrefix(form, "[]")
			}
			if f.Name == "from" && strings.HasPrefix(name, "stream consumer ") { // its streams, where a read has a position
				f.Name = "from-streams"
			}
			if before, known := forms[f.Name]; known && before != form || f.Help == "" {
				t.Errorf("%s: --%s is %q, and elsewhere %q; its help is %q", name, f.Name, form, before, f.Help)
			}
			if strings.HasPrefix(form, "time.Duration") && f.PlaceHolder != "DURATION" {
				t.Errorf("%s: --%s is %q", name, f.Name, form)
			}
			forms[f.Name], has[f.Name] = form, true
		}
		for _, argument := range n.Positional {
			has["bytes"] = has["bytes"] || argument.Target.Type().Name() == "bytesArg"
		}
		for flag, needs := range map[string]string{"bytes": "hex", "raw": "hex", "lines": "hex", "hex": "base64", "admin": "admin-token-file"} {
			if has[flag] && !has[needs] {
				t.Errorf("%s has %s without --%s", name, flag, needs)
			}
		}
		if name != "schedule next" && !slices.ContainsFunc(uses, func(u use) bool { return u.command == name }) {
			t.Errorf("%s is not among the uses", name)
		}
	}
	if len(forms) < 20 {
		t.Fatalf("the grammar was not walked: %v", forms)
	}
}

// objects runs a command with --json, and returns its exit code and its objects.
func (s *site) objects(u use) (code int, objects []json.RawMessage) {
	s.t.Helper()
	code, out, errs := s.run("--json "+u.line(), u.input)
	if code != exitOK && strings.Count("\n"+errs, "\nfitz: ") != 1 {
		s.t.Errorf("%s: people are told %q", u.line(), errs)
	}
	if u.yields() {
		out = errs
	}
	for line := range strings.Lines(out) {
		if u.yields() && strings.HasPrefix(line, "fitz: ") {
			continue
		}
		if !json.Valid([]byte(line)) || line[0] != '{' {
			s.t.Errorf("%s: %q is no object", u.line(), line)
		}
		objects = append(objects, json.RawMessage(line))
	}
	return code, objects
}

// fails expects an exit code, and an object with it as the last one.
func (s *site) fails(u use, want int) jsonError {
	s.t.Helper()
	var last struct{ Error jsonError }
	code, objects := s.objects(u)
	if code != want || len(objects) == 0 || json.Unmarshal(objects[len(objects)-1], &last) != nil || last.Error.ExitCode != want || last.Error.Message == "" {
		s.t.Errorf("%s: exit code %d, want %d: %s", u.line(), code, want, objects)
	}
	return last.Error
}

func TestSameFailures(t *testing.T) {
	t.Parallel()
	b, token := startTokenBroker(t, "lease://other/**")
	forbidden, away := siteOf(t, b), siteOf(t, b)
	forbidden.environ = []string{fitz.EnvToken + "=" + token}
	away.admin = "http://127.0.0.1:1"
	away.proxy.retarget("")
	away.fails(use{command: "kv get", args: "--unknown"}, exitUsage)
	away.fails(use{command: "kv get", args: "kv://r/a/k a --raw"}, exitUsage)
	away.steps(step{line: "kv export kv://r/a/k", code: exitUnavailable, message: "conn.refused"}) // no object unless it is asked for
	for _, u := range uses {
		away.fails(u, exitUnavailable)
		if wrong := u; strings.Contains(u.args, "://") {
			wrong.args = strings.Replace(u.args, "://", ":///", 1)
			away.fails(wrong, exitUsage)
		}
		if strings.Contains(u.args, "@") {
			continue
		}
		if e := forbidden.fails(u, exitFailure); !strings.HasSuffix(string(e.Code), ".unauthorized") {
			t.Errorf("%s: %+v", u.line(), e)
		}
	}
}

// populated returns a site at which each of the uses succeeds.
func populated(t *testing.T, args ...string) *site {
	s := newSite(t, args...)
	direct := "fitz://" + s.proxy.target
	take(t, other(t, direct), "lease://r/a/k", "o")
	serveScript(t, direct, "cat")
	return s
}

func TestSameSuccess(t *testing.T) {
	t.Parallel()
	s := populated(t, "--limit", "queue_attempts_max=1")
	s.bury("queue://r/a/dead", "b\n")
	for _, u := range uses {
		if u.waits {
			continue
		}
		if code, objects := s.objects(u); code != exitOK || len(objects) == 0 {
			t.Errorf("%s: exit code %d: %s", u.line(), code, objects)
		}
	}
}

func TestSameUnknownOutcome(t *testing.T) {
	t.Parallel()
	s := populated(t)
	for _, u := range uses {
		if u.changes == 0 {
			continue
		}
		s.proxy.set(trap{typ: u.changes, delivered: true})
		if e := s.fails(u, exitLost); e.Outcome != fitz.OutcomeUnknown {
			t.Errorf("%s: %+v", u.line(), e)
		}
	}
}

// The admin interface of this machine may be that of another broker than the one that --url names.
func TestAdminDoesNotFollowFromURL(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for _, u := range uses {
		if strings.Contains(u.args, "@") {
			line := strings.Replace(u.line(), " @", "", 1)
			s.steps(step{line: line, code: exitUsage, message: "give --admin"})
		}
	}
}

// Who forgets the - or --lines does not get a success for an empty body.
func TestStoredBodyIsNamed(t *testing.T) {
	t.Parallel()
	newSite(t).steps(
		step{line: "kv put kv://r/a/k a", input: "b", code: exitUsage, message: "<value>"},
		step{line: "kv insert kv://r/a/k a", input: "b", code: exitUsage, message: "<value>"},
		step{line: "queue send queue://r/a/k", input: "b", code: exitUsage, message: "give a body"},
		step{line: "stream append stream://r/a/k", input: "b", code: exitUsage, message: "give a body"},
		step{line: "queue send queue://r/a/k ", input: "b"},
		step{line: "queue receive queue://r/a/k --count 0", out: "\n"},
	)
}

// writeProgram lets a child process write the file. If this process had it open during another test's fork, running it
// could fail with ETXTBSY.
func writeProgram(path string, content []byte) error {
	write := exec.Command("sh", "-c", `cat > "$0" && chmod +x "$0"`, path)
	write.Stdin = bytes.NewReader(content)
	return write.Run()
}
