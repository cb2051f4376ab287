package main

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/program"
)

var freePorts = []string{"--tcp=127.0.0.1:0", "--http=127.0.0.1:0", "--admin=127.0.0.1:0"}

// devBroker is a running fitzd dev.
type devBroker struct {
	t              *testing.T
	at             map[string]string
	stdout, stderr output
	seen           int // bytes of stdout that await has passed
	stop           func()
}

func startDev(t *testing.T, args ...string) *devBroker {
	t.Helper()
	d, file := &devBroker{t: t}, filepath.Join(t.TempDir(), "addresses.json")
	signals, ended := make(chan os.Signal, 1), make(chan int, 1)
	go func() {
		ended <- run(slices.Concat([]string{"dev", "--addresses-file", file}, freePorts, args), noEnvironment, &d.stdout, &d.stderr, signals)
	}()
	d.stop = sync.OnceFunc(func() {
		signals <- syscall.SIGTERM
		if code := <-ended; code != program.ExitDone {
			t.Errorf("exit %d: %s", code, d.stderr.String())
		}
	})
	t.Cleanup(d.stop)
	d.await("Fitz is ready")
	d.at = published(t, file, &d.stderr)
	return d
}

// await waits for text in the output that earlier calls have not passed.
func (d *devBroker) await(text string) {
	d.t.Helper()
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		if i := strings.Index(d.stdout.String()[d.seen:], text); i >= 0 {
			d.seen += i + len(text)
			return
		}
	}
	d.t.Fatalf("no %q in:\n%s%s", text, d.stdout.String(), d.stderr.String())
}

// ask sends "METHOD /path" to a listener. headers are names and values in turn.
func (d *devBroker) ask(listener, request, body string, headers ...string) (status int, text string) {
	d.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(d.t.Context(), method, "http://"+d.at[listener]+path, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(r)
	if err != nil {
		d.t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusSwitchingProtocols {
		return response.StatusCode, ""
	}
	content, err := io.ReadAll(response.Body)
	if err != nil {
		d.t.Fatal(err)
	}
	return response.StatusCode, string(content)
}

const (
	sendMail = "POST /v1/queue.send"
	mailJob  = `{"route":"` + mailQueue + `","body":"secret"}`
	peekMail = "GET /v1/queues/messages?family=1&route=" + mailQueue
	dropMail = "POST /v1/queues/purge?family=1&route=" + mailQueue
)

var upgrade = []string{"Connection", "Upgrade", "Upgrade", "websocket", "Sec-WebSocket-Version", "13", "Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA=="}

func TestDevIsUnlockedAndKeepsItsData(t *testing.T) {
	t.Chdir(t.TempDir())
	d := startDev(t)
	d.await("console    http://" + d.at["admin"] + "/\n")
	d.await("HTTP API   http://" + d.at["http"] + "/v1/openapi.json\n")
	d.await("FITZ_URL=fitz://" + d.at["tcp"])
	if status, text := d.ask("http", sendMail, mailJob); status != http.StatusOK {
		t.Fatalf("%d: %s", status, text)
	}
	d.stop()
	if entries, _ := os.ReadDir("."); len(entries) != 1 || entries[0].Name() != ".fitz-dev" || d.stderr.String() != "" {
		t.Errorf("files %v, log %s", entries, d.stderr.String())
	}
	d = startDev(t)
	if status, text := d.ask("admin", peekMail, ""); status != http.StatusOK || !strings.Contains(text, "c2VjcmV0") {
		t.Errorf("no body: %d: %s", status, text)
	}
	if status, text := d.ask("admin", dropMail, "", "Authorization", "Bearer of-another-broker"); status != http.StatusOK {
		t.Errorf("no change: %d: %s", status, text)
	}
}

func TestDevKeepsForeignPagesOut(t *testing.T) {
	t.Chdir(t.TempDir())
	d := startDev(t, "--storage=memory")
	expect := func(want int, listener, request, body string, headers ...string) {
		t.Helper()
		if status, text := d.ask(listener, request, body, headers...); status != want {
			t.Errorf("%s with %q: %d, want %d: %s", request, headers, status, want, text)
		}
	}
	for _, own := range []string{"http://localhost:5173", "https://localhost", "http://127.0.0.1:3000", "http://[::1]:3000"} {
		expect(http.StatusOK, "http", sendMail, mailJob, "Origin", own)
		expect(http.StatusSwitchingProtocols, "http", "GET /ws", "", append(upgrade, "Origin", own)...)
		expect(http.StatusForbidden, "admin", peekMail, "", "Origin", own)
	}
	for _, foreign := range []string{"https://example.com", "null", "http://localhost.example.com", "http://192.0.2.1:3000", "app://localhost"} {
		expect(http.StatusForbidden, "http", sendMail, mailJob, "Origin", foreign)
		expect(http.StatusForbidden, "http", sendMail, mailJob, "Origin", foreign, "Content-Type", "text/plain")
		expect(http.StatusForbidden, "http", "GET /ws", "", append(upgrade, "Origin", foreign)...)
		expect(http.StatusForbidden, "admin", "GET /ws", "", append(upgrade, "Origin", foreign)...)
		expect(http.StatusForbidden, "admin", peekMail, "", "Origin", foreign)
		expect(http.StatusForbidden, "admin", dropMail, "", "Origin", foreign)
	}
	for _, site := range []string{"cross-site", "same-site"} { // an image, a script or a link
		expect(http.StatusForbidden, "admin", peekMail, "", "Sec-Fetch-Site", site)
		expect(http.StatusOK, "admin", "GET /", "", "Sec-Fetch-Site", site)
	}
	_, port, _ := net.SplitHostPort(d.at["admin"])
	rebound := []string{"Host", "example.com:" + port, "Origin", "http://example.com:" + port}
	expect(http.StatusForbidden, "admin", peekMail, "", rebound[:2]...)
	expect(http.StatusForbidden, "admin", dropMail, "", rebound...)
	expect(http.StatusForbidden, "http", sendMail, mailJob, rebound[:2]...)
	expect(http.StatusForbidden, "http", "GET /ws", "", append(upgrade, rebound...)...)
	expect(http.StatusOK, "admin", dropMail, "", "Origin", "http://"+d.at["admin"], "Sec-Fetch-Site", "same-origin")
	if entries, _ := os.ReadDir("."); len(entries) > 0 {
		t.Errorf("a broker in memory has written %v", entries)
	}
}

func TestDevFollowsItsContract(t *testing.T) {
	t.Chdir(t.TempDir())
	const file = "shop.yaml"
	writeContract(t, file, mailContract("shop", "max_attempts: 3, keep_finished: 1h"))
	d := startDev(t, "--storage=memory", "--contract", file)
	expect := func(line string, attempts uint32) {
		t.Helper()
		d.await(line)
		if got := mailAttempts(t, d.at["tcp"]); got != attempts {
			t.Fatalf("after %q max_attempts is %d, want %d", line, got, attempts)
		}
	}
	expect("contract   shop.yaml", 3)

	if err := os.Rename(writeContract(t, "saved.tmp", mailContract("shop", "max_attempts: 4, keep_finished: 1m")), file); err != nil {
		t.Fatal(err)
	}
	expect("shop.yaml is applied: update policy "+mailQueue+"\n", 4)

	writeContract(t, file, mailContract("shop", "max_atempts: 5, rate: fast"))
	expect("shop.yaml is not applied, and its last valid version stays: shop.yaml:9:14: SETTING", 4)
	d.await("(and 1 more")

	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	expect("stays: cannot read the contract", 4)

	writeContract(t, file, mailContract("renamed", "max_attempts: 6"))
	expect("shop.yaml is applied", 6)

	writeContract(t, file, "format: 1\ncontract: renamed\n")
	expect("shop.yaml is applied: remove policy", 0)

	writeContract(t, file, mailContract("renamed", "max_attempts: 7"))
	expect("shop.yaml is applied", 7)
	writeContract(t, file, strings.ReplaceAll(mailContract("other", "max_attempts: 7"), "queue://shop/", "queue://other/"))
	expect("remove policy "+mailQueue, 0)
}

func TestDevMovesAQueueBetweenContractsInEitherOrder(t *testing.T) {
	t.Chdir(t.TempDir())
	d := startDev(t, "--storage=memory", "--contract", writeContract(t, "new.yaml", "format: 1\ncontract: new\n"),
		"--contract", writeContract(t, "old.yaml", mailContract("old", "max_attempts: 3")))
	writeContract(t, "new.yaml", mailContract("new", "max_attempts: 4"))
	d.await(`belongs to the contract "old"`)
	writeContract(t, "old.yaml", "format: 1\ncontract: old\n")
	d.await("new.yaml is applied")
	if got := mailAttempts(t, d.at["tcp"]); got != 4 {
		t.Errorf("max_attempts is %d", got)
	}
}

func TestDevThatCannotStartNamesTheCureInOneLine(t *testing.T) {
	t.Chdir(t.TempDir())
	fails := func(cure string, args ...string) {
		t.Helper()
		var stdout, stderr output
		signals := make(chan os.Signal, 1)
		defer time.AfterFunc(20*time.Second, func() { signals <- syscall.SIGTERM }).Stop() // if it starts after all
		code := run(slices.Concat([]string{"dev"}, freePorts, args), noEnvironment, &stdout, &stderr, signals)
		if text := stderr.String(); code != program.ExitConfig || strings.Count(text, "\n") != 1 || !strings.Contains(text, cure) {
			t.Errorf("%q: exit %d: %s", args, code, text)
		}
	}
	signals := make(chan os.Signal, 1)
	at, ended := serving(t, &output{}, signals, "--data-dir=fitz-data")
	fails("stop it, or add --tcp localhost:0 --admin localhost:0 for free ports", "--storage=memory", "--tcp", at["tcp"], "--admin", at["admin"])
	signals <- syscall.SIGTERM
	<-ended
	fails("never opens the data of another broker; name a new folder", "--data-dir=fitz-data")

	startDev(t).stop()
	if err := os.WriteFile(filepath.Join(".fitz-dev", "VERSION"), []byte("fitz data 999\nflushed 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	fails("upgrade fitzd, or delete that folder")
}

func TestDevStartsInAFolderThatHasOnlyHiddenLeftovers(t *testing.T) {
	t.Chdir(t.TempDir())
	ignore := filepath.Join(".fitz-dev", ".gitignore")
	err := errors.Join(os.Mkdir(".fitz-dev", 0o700), os.WriteFile(ignore, []byte("mine\n"), 0o600),
		os.WriteFile(filepath.Join(".fitz-dev", ".DS_Store"), nil, 0o600))
	if err == nil {
		startDev(t).stop()
	}
	if content, _ := os.ReadFile(ignore); err != nil || string(content) != "mine\n" {
		t.Errorf("%s has %q: %v", ignore, content, err)
	}
}

func TestOrdinaryBrokerNeverSharesAFolderWithDev(t *testing.T) {
	t.Chdir(t.TempDir())
	startDev(t).stop()
	start := func(args ...string) (int, string) {
		var stdout, stderr output
		signals := make(chan os.Signal, 1)
		signals <- syscall.SIGTERM // if it starts
		return run(slices.Concat(args, freePorts), noEnvironment, &stdout, &stderr, signals), stderr.String()
	}
	mark := filepath.Join(".fitz-dev", "FITZ-DEV")
	if code, text := start("--data-dir=.fitz-dev"); code != program.ExitConfig || !strings.Contains(text, "delete "+mark) {
		t.Errorf("exit %d: %s", code, text)
	}
	if err := os.Remove(mark); err != nil {
		t.Fatal(err)
	}
	if code, text := start("--data-dir=.fitz-dev"); code != program.ExitDone {
		t.Errorf("after the cure: exit %d: %s", code, text)
	}
	if code, text := start("dev"); code != program.ExitConfig {
		t.Errorf("fitzd dev after the takeover: exit %d: %s", code, text)
	}
}
