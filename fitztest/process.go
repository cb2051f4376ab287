package fitztest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	binaryVariable = "FITZ_BROKER_BINARY"
	installAdvice  = `"uv tool install fitzwire-broker" installs it, ` +
		`or build it in a clone of Fitz as docs/operating/install.md describes`
	startTimeout = time.Minute
	startPoll    = 10 * time.Millisecond
)

// BrokerProcess is a fitzd process with memory storage on free loopback ports. Use it where Start does not fit: for a
// program under test that opens its own sockets, or to test against an installed release.
type BrokerProcess struct {
	URL          string // address of the Unix socket if there is one, else of the TCP listener
	WebSocketURL string // address of the WebSocket listener, or empty without one

	command *exec.Cmd
	exited  chan struct{}
}

// StartProcess starts fitzd with the given extra arguments, waits until it accepts connections, and stops it when the
// test ends. The program is the one that FITZ_BROKER_BINARY names, or else fitzd on PATH. It inherits no FITZ_*
// variable. StartProcess fails the test if there is no such program. Do not call it in a testing/synctest bubble.
//
// With --contract=FILE it applies that contract before it returns, and fails the test if the contract is invalid.
//
// With --unix=PATH the broker listens on that socket and on no port. It exits when this process does, however that ends.
func StartProcess(tb testing.TB, args ...string) *BrokerProcess {
	tb.Helper()
	p, err := startProcess(tb.TempDir(), args)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(p.Stop)
	return p
}

// Stop kills the broker and waits for it to exit. Further calls do nothing.
func (p *BrokerProcess) Stop() {
	_ = p.command.Process.Kill() // it may have exited
	<-p.exited
}

func startProcess(folder string, args []string) (*BrokerProcess, error) {
	binary := cmp.Or(os.Getenv(binaryVariable), "fitzd")
	addresses := filepath.Join(folder, "addresses.json")
	log, err := os.Create(filepath.Join(folder, "log"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor
	port := "127.0.0.1:0"
	if slices.ContainsFunc(args, func(arg string) bool { return arg == "--unix" || strings.HasPrefix(arg, "--unix=") }) {
		port = "off"
	}
	command := exec.Command(binary, append([]string{
		"--tcp=" + port, "--http=" + port, "--admin=off", "--storage=memory", "--addresses-file=" + addresses,
		"--exit-with-stdin",
	}, args...)...)
	if _, err := command.StdinPipe(); err != nil { // Wait closes it
		return nil, err
	}
	command.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "FITZ_") })
	command.Stderr = log
	if err := command.Start(); err != nil {
		return nil, fmt.Errorf("cannot run %s: put fitzd on PATH or set %s to its path; %s (%w)",
			binary, binaryVariable, installAdvice, err)
	}
	p := &BrokerProcess{command: command, exited: make(chan struct{})}
	go func() {
		_ = command.Wait() // the log says why
		close(p.exited)
	}()
	if err := p.readAddresses(addresses); err != nil {
		p.Stop()
		output, _ := os.ReadFile(log.Name())
		return nil, fmt.Errorf("%s did not start: %w: %s", binary, err, strings.TrimSpace(string(output)))
	}
	return p, nil
}

// readAddresses waits for the file that the broker writes once all its listeners accept connections.
func (p *BrokerProcess) readAddresses(name string) error {
	late := time.After(startTimeout)
	for {
		if text, err := os.ReadFile(name); err == nil {
			return p.setURLs(text)
		}
		select {
		case <-p.exited:
			return errors.New(p.command.ProcessState.String())
		case <-late:
			return fmt.Errorf("not ready after %v", startTimeout)
		case <-time.After(startPoll):
		}
	}
}

// setURLs reads the content of the addresses file.
func (p *BrokerProcess) setURLs(text []byte) error {
	var bound struct{ TCP, HTTP, Unix string }
	if err := json.Unmarshal(text, &bound); err != nil {
		return err
	}
	if bound.HTTP != "" {
		p.WebSocketURL = "ws://" + bound.HTTP + "/ws"
	}
	if bound.Unix == "" {
		p.URL = "fitz://" + bound.TCP
		return nil
	}
	path, err := filepath.Abs(bound.Unix)
	p.URL = (&url.URL{Scheme: "unix", Path: path}).String()
	return err
}
