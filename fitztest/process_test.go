package fitztest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/fitztest"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// failing records why a test has failed.
type failing struct {
	testing.TB
	why chan string
}

func (f failing) Fatal(args ...any) {
	f.why <- fmt.Sprint(args...)
	runtime.Goexit()
}

func startFailure(t *testing.T, args ...string) string {
	return failure(t, func(tb testing.TB) { fitztest.StartProcess(tb, args...) })
}

// failure returns why start has failed the test.
func failure(t *testing.T, start func(testing.TB)) string {
	f := failing{t, make(chan string, 1)}
	go func() {
		start(f)
		f.why <- "it has started"
	}()
	return <-f.why
}

func TestMissingBrokerBinaryIsOneLine(t *testing.T) {
	t.Setenv("FITZ_BROKER_BINARY", "")
	t.Setenv("PATH", t.TempDir())
	why := startFailure(t)
	if !strings.Contains(why, "put fitzd on PATH or set FITZ_BROKER_BINARY") || !strings.Contains(why, "install.md") ||
		!strings.Contains(why, "uv tool install fitzwire-broker") || strings.Contains(why, "\n") {
		t.Error(why)
	}
}

func TestBrokerProcessAppliesAContract(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	binary, err := testtool.Build("broker/cmd/fitzd")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("FITZ_BROKER_BINARY", binary)
	file := writeContract(t, "max_attempts: 5")
	client, err := fitz.Connect(t.Context(), fitztest.StartProcess(t, "--contract="+file).URL)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if info, err := client.Queue().Info(t.Context(), "queue://a/b/c", nil); err != nil || info.Policy.MaxAttempts != 5 {
		t.Errorf("%+v, %v", info.Policy, err)
	}
	if why := startFailure(t, "--contract=missing.yaml"); !strings.Contains(why, "missing.yaml") {
		t.Error(why)
	}
}

func TestBrokerProcess(t *testing.T) {
	if testing.Short() {
		t.Skip("builds programs")
	}
	binary, err := testtool.Build("broker/cmd/fitzd")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("FITZ_BROKER_BINARY", binary)
	t.Setenv("FITZ_CONFIG", "missing.yaml") // must not reach the broker
	if why := startFailure(t, "--no-such-flag"); !strings.Contains(why, "unknown flag --no-such-flag") {
		t.Error(why)
	}
	broker := fitztest.StartProcess(t)
	for _, url := range []string{broker.URL, broker.WebSocketURL} {
		client, err := fitz.Connect(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Queue().Send(t.Context(), "queue://a/b/c", []byte("tea"), nil); err != nil {
			t.Error(err)
		}
		client.Close()
	}
	broker.Stop()
	if _, err := fitz.Connect(t.Context(), broker.URL); !errors.Is(err, fitz.ErrConnRefused) {
		t.Errorf("after Stop: %v", err)
	}
	if runtime.GOOS != "windows" {
		checkUnixSocket(t)
	}
}

func checkUnixSocket(t *testing.T) {
	folder, err := os.MkdirTemp("", "fitz") // short, unlike t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(folder)
	broker := fitztest.StartProcess(t, "--unix", filepath.Join(folder, "a b"))
	if !strings.HasSuffix(broker.URL, "/a%20b") || broker.WebSocketURL != "" {
		t.Errorf("%+v", broker)
	}
	client, err := fitz.Connect(t.Context(), broker.URL)
	if err != nil {
		t.Fatal(err)
	}
	client.Close()
}
