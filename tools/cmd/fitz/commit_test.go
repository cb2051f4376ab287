package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const threeParts = "kv put kv://r/a/k key \"two words\"\nqueue send queue://r/a/k job\nstream append stream://r/a/k record\n"

// A commit under a lease writes a key, sends a job and appends a record. After the release the same command changes nothing.
func TestCommitUnderALease(t *testing.T) {
	needsUnix(t, "sh")
	t.Parallel()
	m := newMortal(t, "broker")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const script = `
		"$0" lease acquire lease://r/a/k -- sh -ec '
			echo "export FITZ_FENCING_TOKEN=$FITZ_FENCING_TOKEN FITZ_BROKER_LIFETIME=$FITZ_BROKER_LIFETIME" > grant
			` + mainEnv + `=1 "$0" commit --fence lease://r/a/k < "$1"' "$0" "$1"
		"$0" kv get kv://r/a/k key --json > before
		. ./grant
		"$0" commit --fence lease://r/a/k < "$1" || echo "status $?"
		"$0" kv get kv://r/a/k key --json | cmp - before`
	shell := exec.CommandContext(t.Context(), "sh", "-ec", script, self, fileWith(t, threeParts))
	shell.Dir, shell.Env = t.TempDir(), append(fitzEnv(""), fitz.EnvURL+"="+m.proxy.url())
	if out, err := shell.CombinedOutput(); err != nil || !strings.Contains(string(out), "commit.fenced") || !strings.HasSuffix(string(out), "status 1\n") {
		t.Fatalf("%v: %s", err, out)
	}
	m.kill()
	m.steps(
		step{line: "kv get kv://r/a/k key", out: "two words\n"},
		step{line: "queue receive queue://r/a/k --count 0", out: "job\n"},
		step{line: "stream read stream://r/a/k", out: "record\n"},
	)
}

var largePart = "queue send queue://r/a/k " + strings.Repeat("x", 30_000) + "\n"

func TestCommitMayExceedOneRecord(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("commit", strings.Repeat(largePart, 3))
	s.steps(step{line: "queue receive queue://r/a/k --count 0", out: strings.Repeat(strings.Repeat("x", 30_000)+"\n", 3)})
}

func TestCommitLines(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for wrong, message := range map[string]string{
		"kv get kv://r/a/k a":          `line 4: "kv get" is not one of`,
		"kv":                           `line 4: "kv" is not one of`,
		"kv put kv://r/a/k a":          "line 4: kv put takes route, key, value",
		"kv check kv://r/a/k a x":      "line 4: version",
		`queue send queue://r/a/k "`:   "line 4: a quoted word",
		"\nqueue send kv://r/a/k a":    "line 5: commit: config.invalid",
		strings.Repeat(largePart, 200): "batch_upload_bytes_max",
		strings.Repeat("queue send queue://r/a/k a\n", bounds.CommitPartsMax): "line 257: a commit holds at most",
	} {
		s.steps(step{line: "commit", input: threeParts + wrong, code: exitUsage, message: message})
	}
	s.steps(
		step{line: "commit", input: "# nothing\n", code: exitUsage, message: "at least one part"},
		step{line: "commit", input: threeParts + "\nkv check kv://r/a/k a 7", code: exitFailure, message: "line 5: commit: kv.version_conflict"},
		step{line: "kv ls kv://r/a/k"},
		step{line: "commit --hex", input: "kv insert kv://r/a/k 61 ff\nKV put kv://r/a/k 62 00"},
		step{line: "commit", input: "kv insert kv://r/a/k a 1", code: exitFailure, message: "line 1: commit: kv.key_exists"},
		step{
			line: "commit --json", input: "kv del kv://r/a/k b\nstream append stream://r/a/k 0\nstream append stream://r/a/k 1",
			out: `{"count":3,"results":[0,0,1]}` + "\n",
		},
		step{line: "kv ls kv://r/a/k --hex", out: "61 ff\n"},
	)
}

// A fence that is incomplete never becomes a commit without one.
func TestIncompleteFence(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	rejects := func(flags, message string) {
		t.Helper()
		s.steps(step{line: "commit " + flags, input: threeParts, code: exitUsage, message: message})
	}
	rejects("--fence=", "--fence")
	rejects("--fencing-token 1", "need --fence")
	rejects("--fence lease://r/a/k", "FITZ_FENCING_TOKEN")
	rejects("--fence lease://r/a/k --fencing-token 1", "FITZ_BROKER_LIFETIME")
	lease := take(t, other(t, s.proxy.url()), "lease://r/a/k", "o")
	s.environ = slices.Concat(s.environ, []string{"FITZ_ROUTE=lease://r/a/inner", "FITZ_FENCING_TOKEN=1", "FITZ_BROKER_LIFETIME=00"})
	rejects("--fence lease://r/a/k", "belongs to lease://r/a/inner")
	s.environ = append(s.environ, "FITZ_ROUTE=kv://r/a/inner")
	rejects("--fence lease://r/a/k", "belongs to kv://r/a/inner")
	flags := fmt.Sprintf("--fence lease://r/a/k --fencing-token %d --broker-lifetime %s", lease.FencingToken(), lease.BrokerLifetime())
	s.steps(step{line: "kv ls kv://r/a/k"}, step{line: "commit " + flags, input: threeParts})
}
