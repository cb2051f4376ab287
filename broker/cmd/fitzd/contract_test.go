package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/generated/go/fitz"
)

const mailQueue = "queue://shop/mail/send"

// mailContract returns a contract whose one queue has the policy.
func mailContract(name, policy string) string {
	return "format: 1\ncontract: " + name + "\ntypes:\n  Mail: {type: object, properties: {to: {type: string}}}\nqueues:\n  mail:\n    route: " + mailQueue +
		"\n    job: Mail\n    policy: {" + policy + "}\n"
}

func writeContract(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// mailAttempts returns the queue's max_attempts.
func mailAttempts(t *testing.T, address string) uint32 {
	t.Helper()
	client, err := fitz.Connect(t.Context(), "fitz://"+address, fitz.WithToken(""))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	info, err := client.Queue().Info(t.Context(), mailQueue, nil)
	if err != nil {
		t.Fatal(err)
	}
	return info.Policy.MaxAttempts
}

func TestContractIsAppliedBeforeTheAddressesArePublished(t *testing.T) {
	t.Setenv("FITZ_TOKEN_FILE", filepath.Join(t.TempDir(), "missing"))
	file := writeContract(t, filepath.Join(t.TempDir(), "a,b.yaml"), mailContract("shop", "max_attempts: 3"))
	var stderr output
	signals := make(chan os.Signal, 1)
	addresses, ended := serving(t, &stderr, signals, "--storage=memory", "--contract", file)
	if got := mailAttempts(t, addresses["tcp"]); got != 3 {
		t.Errorf("max_attempts is %d", got)
	}
	signals <- syscall.SIGTERM
	code, log := <-ended, stderr.String()
	if applied := strings.Index(log, "contract applied"); code != program.ExitDone || applied < 0 || applied > strings.Index(log, "listening") {
		t.Errorf("exit %d: %s", code, log)
	}
}

func TestBadContractEndsTheStart(t *testing.T) {
	dir := t.TempDir()
	good := writeContract(t, filepath.Join(dir, "good.yaml"), mailContract("shop", "max_attempts: 3"))
	rival := writeContract(t, filepath.Join(dir, "rival.yaml"), mailContract("rival", "max_attempts: 4"))
	bad := writeContract(t, filepath.Join(dir, "bad.yaml"), mailContract("shop", "max_atempts: 3"))
	addresses := filepath.Join(dir, "addresses.json")
	for want, args := range map[string][]string{
		"bad.yaml:9:14: SETTING":         {"--contract", bad},
		"max_attempts":                   {"--contract", bad, "--check-config"},
		"missing.yaml":                   {"--contract", filepath.Join(dir, "missing.yaml")},
		"--contract needs a value":       {"--contract="},
		"both declare the contract shop": {"--contract", good, "--contract", good},
		`belongs to the contract "shop"`: {"--contract", good, "--contract", rival},
	} {
		code, _, stderr := command(t, append(args, "--tcp=127.0.0.1:0", "--http=off", "--admin=off", "--storage=memory",
			"--log-level=error", "--addresses-file", addresses)...)
		if code != program.ExitConfig || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, want) {
			t.Errorf("%q: exit %d: %s", args, code, stderr)
		}
	}
	if _, err := os.Stat(addresses); err == nil {
		t.Error("a start that failed has published its addresses")
	}
}
