package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/devcert"
)

// guideBlock returns the first code block of a language that follows a text, such as a heading, in a guide.
func guideBlock(t *testing.T, guide, after, language string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/guides/" + guide + ".md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), after)
	_, block, found := strings.Cut(rest, "```"+language+"\n")
	if !found {
		t.Fatalf("%s has no block of %s after %q", guide, language, after)
	}
	block, _, _ = strings.Cut(block, "```")
	return block
}

// shell runs a reader's commands, in a folder of its own. It finds the CLI as fitz and as bin/fitz.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func newShell(t *testing.T) *shell {
	t.Helper()
	needsUnix(t, "sh")
	dir := t.TempDir()
	bin := filepath.Join(dir, "bin")
	self, err := os.Executable()
	if err == nil {
		err = os.Mkdir(bin, 0o700)
	}
	if err == nil {
		wrapper := fmt.Appendf(nil, "#!/bin/sh\n%s=1 exec '%s' \"$@\"\n", mainEnv, self) // also as the command of another fitz
		err = writeProgram(filepath.Join(bin, "fitz"), wrapper)
	}
	if err != nil {
		t.Fatal("no bin/fitz:", err)
	}
	return &shell{t, dir, append(fitzEnv(""), "PATH="+bin+string(os.PathListSeparator)+os.Getenv("PATH"))}
}

// shell returns a shell whose commands reach this broker.
func (s *site) shell() *shell {
	sh := newShell(s.t)
	sh.env = slices.Concat(sh.env, s.environ, []string{fitz.EnvURL + "=" + s.proxy.url(), fitz.EnvAdminURL + "=" + s.admin})
	return sh
}

func (sh *shell) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(sh.t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = sh.dir, sh.env
	return cmd
}

// run runs a script that must succeed, and returns its output and messages.
func (sh *shell) run(script string) string {
	sh.t.Helper()
	out, err := sh.command(script).CombinedOutput()
	if err != nil {
		sh.t.Fatalf("%s: %v, printed\n%s", script, err, out)
	}
	return string(out)
}

// start starts a command that runs until Ctrl-C.
func (sh *shell) start(line string) *process {
	return startProcess(sh.t, sh.command("exec "+line))
}

// interrupt presses Ctrl-C, and returns the remaining output.
func interrupt(p *process) []string {
	p.t.Helper()
	p.signal(os.Interrupt)
	out := p.rest()
	p.expectExit(exitOK)
	return out
}

// What the guides show from the shell happens in a shell.
func TestGuides(t *testing.T) {
	t.Parallel()
	for _, guide := range []string{
		"kv", "queues", "streams", "schedules", "commits", "attachments", "stream-consumers", "job-rates", "job-changes", "flows",
	} {
		var script, want string
		for line := range strings.Lines(guideBlock(t, guide, "## From the shell\n", "console")) {
			if command, is := strings.CutPrefix(line, "$ "); is {
				script += command
			} else {
				want += line
			}
		}
		if out := newSite(t).shell().run(script); out != want {
			t.Errorf("%s printed\n%s", guide, out)
		}
	}
}

func TestQuickstartRepairsAFailingJob(t *testing.T) {
	t.Parallel()
	const queue = "queue://acme/shop/mail"
	sh := newSite(t).shell()
	send, work, _ := strings.Cut(guideBlock(t, "quickstart", "## A job that fails\n", "sh"), "\n")
	sh.run(send)
	failing := sh.start(work)
	if out, _ := sh.command("fitz queue wait " + queue + " 1").CombinedOutput(); !strings.Contains(string(out), "dead") {
		t.Fatalf("the job ended as %q, want a dead letter", out)
	}
	interrupt(failing)
	if runs := strings.Count(failing.errors(), "no such mailbox\n"); runs != 2 {
		t.Errorf("the job ran %d times, want 2: %s", runs, failing.errors())
	}

	sh.run("fitz queue dead retry " + queue + " 1") // the console's tests press its button
	working := sh.start(guideBlock(t, "quickstart", "**Retry job**", "sh"))
	sh.run("fitz queue wait " + queue + " 1")
	if out := interrupt(working); !slices.Equal(out, []string{"ada@example.org"}) {
		t.Errorf("the second worker printed %q", out)
	}
}

func TestQueueGuideWorksAndRetries(t *testing.T) {
	t.Parallel()
	const queue = "queue://demo/jobs/mail"
	sh := newSite(t).shell()
	lines := strings.Split(strings.TrimSpace(guideBlock(t, "queues", "`queue work`:\n", "sh")), "\n")
	if len(lines) != 4 {
		t.Fatalf("the guide has the commands %q, and this test runs four", lines)
	}
	work, watch, list, retry := lines[0], lines[1], lines[2], lines[3]
	sh.run("for id in $(seq 9); do fitz queue send " + queue + " job$id --delay 1h; done")
	// A dead letter keeps the time of its send, so these two become due first.
	sh.run("for id in 7 9; do fitz queue run-now " + queue + " $id; fitz queue dead-letter " + queue + " $id; done")
	if out := sh.run(list); strings.Count(out, "\n") != 3 {
		t.Errorf("want a heading and two dead letters, got\n%s", out)
	}

	watcher := sh.start(watch + " 2>&1")
	watcher.line("") // it confirms the subscription
	sh.run(retry)
	watcher.line(queue)
	interrupt(watcher)

	worker := sh.start(work)
	sh.run("for id in 7 9; do fitz queue wait " + queue + " $id; done")
	if out := strings.Join(interrupt(worker), ""); out != "job7job9" && out != "job9job7" {
		t.Errorf("the worker printed %q", out)
	}
}

// The checklist's configuration file and JWT let a service send jobs over TLS, but not take them.
func TestProductionChecklist(t *testing.T) {
	sh := newShell(t)
	authority, err := devcert.New("test")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := authority.Issue(devcert.Leaf{Name: "broker"})
	if err != nil {
		t.Fatal(err)
	}
	config := guideBlock(t, "production-checklist", "## Configure the broker\n", "yaml")
	mint := guideBlock(t, "production-checklist", "## Connect your programs\n", "sh")
	t.Chdir(sh.dir) // the file's paths are relative
	sh.run("mkdir secrets tls")
	for name, content := range map[string]string{
		"fitz.yaml": config, "secrets/hmac": strings.Repeat("s", 48), "secrets/admin": strings.Repeat("a", 48),
		"tls/server.pem": string(pair.Cert), "tls/server.key": string(pair.Key), "ca.pem": string(authority.PEM()),
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b := startBroker(t, "--config", "fitz.yaml", "--http", "off", "--data-dir", filepath.Join(sh.dir, "data"))
	sh.run(strings.TrimSpace(mint) + " > token")
	sh.env = append(sh.env, "FITZ_URL=fitzs://"+b.Addresses()["tcp"], "FITZ_TOKEN_FILE=token", "FITZ_CA_FILE=ca.pem")

	sh.run("fitz queue send queue://acme/shop/mail ada@example.org")
	out, err := sh.command("fitz queue receive queue://acme/shop/mail").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "unauthorized") {
		t.Errorf("receive: %v, printed %q; want a rejection", err, out)
	}
}
