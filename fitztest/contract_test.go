package fitztest_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fitzwire/fitz/fitztest"
)

// writeContract returns the path of a contract that gives queue://a/b/c a policy.
func writeContract(t *testing.T, policy string) string {
	file := filepath.Join(t.TempDir(), "app.yaml")
	text := `contract: app
format: 1
types: {Job: {type: object, properties: {to: {type: string}}}}
queues: {jobs: {route: "queue://a/b/c", job: Job, policy: {` + policy + "}}}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestContractIsInForceAfterStartAndRestart(t *testing.T) {
	file := writeContract(t, "max_attempts: 5")
	for name, option := range map[string]fitztest.Option{
		"tokens": fitztest.WithTokens(), "TLS": fitztest.WithTLS(), "WebSocket": fitztest.WithWebSocket(),
		"persistent": fitztest.WithPersistentData(), "manual clock": fitztest.WithManualClock(time.Unix(1e9, 0)),
	} {
		synctest.Test(t, func(t *testing.T) {
			broker := fitztest.Start(t, fitztest.WithContract(file), option)
			for life := range 2 {
				info, err := broker.Holder().Queue().Info(t.Context(), "queue://a/b/c", nil)
				if err != nil || info.Policy.MaxAttempts != 5 {
					t.Errorf("%s, after %d restarts: %+v, %v", name, life, info.Policy, err)
				}
				broker.Restart()
			}
		})
	}
}

func TestBadContractFailsTheTest(t *testing.T) {
	for want, file := range map[string]string{"max_atempts": writeContract(t, "max_atempts: 5"), "missing.yaml": "missing.yaml"} {
		why := failure(t, func(tb testing.TB) { fitztest.Start(tb, fitztest.WithContract(file)) })
		if !strings.Contains(why, want) {
			t.Errorf("no %q in: %s", want, why)
		}
	}
}
