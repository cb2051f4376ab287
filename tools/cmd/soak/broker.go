//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/tools/internal/scrape"
)

type broker struct {
	cmd       *exec.Cmd
	addresses map[string]string
}

func startBroker(ctx context.Context) (*broker, error) {
	const anyPort = "127.0.0.1:0"
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "fitz-soak-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	file := filepath.Join(dir, "addresses.json")
	b := &broker{cmd: exec.Command(filepath.Join(filepath.Dir(self), "fitzd"),
		"--tcp", anyPort, "--http", anyPort, "--admin", anyPort, "--addresses-file", file, "--log-level", "error", "--storage", "memory")}
	b.cmd.Stderr = os.Stderr
	b.cmd.Env = []string{} // GOMEMLIMIT would level the heap goal, and so hide a leak
	if err := b.cmd.Start(); err != nil {
		return nil, err
	}
	err = eventually(ctx, func() error {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		return json.Unmarshal(text, &b.addresses)
	})
	if err != nil {
		return nil, errors.Join(err, b.stop())
	}
	return b, nil
}

func (b *broker) read(ctx context.Context) (reading, error) {
	return scrape.Sums(ctx, b.addresses[settings.ListenerAdmin.Name], append([]string{heap, goroutines, descriptors}, holdings...)...)
}

// pause stops the process for a moment, after which it meets all that has piled up.
func (b *broker) pause() error {
	err := b.cmd.Process.Signal(syscall.SIGSTOP)
	time.Sleep(500 * time.Millisecond)
	return errors.Join(err, b.cmd.Process.Signal(syscall.SIGCONT))
}

// stop fails unless the broker ends in order.
func (b *broker) stop() error {
	defer time.AfterFunc(patience, func() { _ = b.cmd.Process.Kill() }).Stop()
	if err := errors.Join(b.cmd.Process.Signal(syscall.SIGTERM), b.cmd.Wait()); err != nil {
		return fmt.Errorf("fitzd: %w", err)
	}
	return nil
}
