//go:build unix

package main

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// SIGHUP asks for what happens anyway, and does not end the broker.
func TestHangup(t *testing.T) {
	addresses := filepath.Join(t.TempDir(), "addresses.json")
	var stderr output
	fitzd := exec.Command(os.Args[0], "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--storage", "memory", "--addresses-file", addresses)
	fitzd.Env = append(os.Environ(), asProgram+"=1")
	fitzd.Stderr = &stderr
	if err := fitzd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = fitzd.Process.Kill() }() // fails when it has ended
	published(t, addresses, &stderr)
	for _, signal := range []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM} {
		if err := fitzd.Process.Signal(signal); err != nil {
			t.Fatal(err)
		}
	}
	if err := fitzd.Wait(); err != nil || !strings.Contains(stderr.String(), "msg=stopped") {
		t.Errorf("%v: %s", err, stderr.String())
	}
}

// A broker for development ends with its terminal, and frees its ports.
func TestDevEndsAtHangup(t *testing.T) {
	addresses := filepath.Join(t.TempDir(), "addresses.json")
	var stderr output
	fitzd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"dev", "--storage=memory", "--addresses-file", addresses}, freePorts...)...)
	fitzd.Env = append(os.Environ(), asProgram+"=1")
	fitzd.Stderr = &stderr
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP) // or under nohup the child would inherit that it is ignored
	defer signal.Stop(caught)
	if err := fitzd.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { _ = fitzd.Process.Kill() }).Stop()
	published(t, addresses, &stderr)
	if err := fitzd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if err := fitzd.Wait(); err != nil {
		t.Errorf("%v: %s", err, stderr.String())
	}
}
