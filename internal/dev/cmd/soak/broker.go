//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/dev/e2e/scrape"
)

// A broker is one process of fitzd-slow.
type broker struct {
	cmd       *exec.Cmd
	delays    io.Writer
	data      string
	addresses map[string]string
}

// dataDir returns the data directory within the folder of a run.
func dataDir(folder string) string { return filepath.Join(folder, "data") }

// program returns a command of the folder of this program.
func program(name string, args ...string) (*exec.Cmd, error) {
	self, err := os.Executable()
	cmd := exec.Command(filepath.Join(filepath.Dir(self), name), args...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Env = []string{"GOGC=100"} // GOMEMLIMIT or fitzd's own GOGC would level the heap goal, and so hide a leak
	return cmd, err
}

func startBroker(ctx context.Context, folder string) (_ *broker, err error) {
	const anyPort = "127.0.0.1:0"
	file := filepath.Join(folder, "addresses.json")
	defer os.Remove(file)
	b := &broker{data: dataDir(folder)}
	config := filepath.Join(folder, "fitzd.yaml")
	if err := os.WriteFile(config, []byte(floodConfig), 0o600); err != nil {
		return nil, err
	}
	b.cmd, err = program("fitzd-slow", "--config", config,
		"--tcp", anyPort, "--http", anyPort, "--admin", anyPort, "--addresses-file", file, "--log-level", "error",
		"--data-dir", b.data, "--stream-retention", fmt.Sprint("stream://soak/**=bytes=", 2*kept*bodyBytes),
		// With the defaults the store would still be filling its buffers when the run ends, and would hardly compact.
		"--limit", "storage_memtable_bytes=1048576", "--limit", "storage_cache_bytes=2097152",
		// The faults lose some messages again and again, and the audit waits for all of them.
		"--limit", "queue_backoff_max_ms=1000")
	if err != nil {
		return nil, err
	}
	b.cmd.Env = append(b.cmd.Env, settings.SettingHmacSecret.Env+"="+floodSecret)
	if b.delays, err = b.cmd.StdinPipe(); err != nil {
		return nil, err
	}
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
	names := slices.Concat([]string{heap, resident, goroutines, descriptors, storeFiles}, holdings)
	m, err := scrape.Sums(ctx, b.addresses[settings.ListenerAdmin.Name], names...)
	if err != nil {
		return nil, err
	}
	// The directory is measured, and not the metric of it, which knows nothing of files that the store has forgotten.
	return m, filepath.Walk(b.data, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			m[stored] += float64(info.Size())
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// delay makes every write and flush take so much longer.
func (b *broker) delay(d time.Duration) error {
	_, err := fmt.Fprintln(b.delays, d)
	return err
}

// kill fails when the broker has ended by itself.
func (b *broker) kill() error {
	err := b.cmd.Process.Kill()
	if _ = b.cmd.Wait(); b.cmd.ProcessState.Exited() {
		return fmt.Errorf("the broker has ended: %v", b.cmd.ProcessState)
	}
	return err
}

// stop fails unless the broker ends in order, or was killed before.
func (b *broker) stop() error {
	if b.cmd.ProcessState != nil {
		return nil
	}
	defer time.AfterFunc(patience, func() { _ = b.cmd.Process.Kill() }).Stop()
	if err := errors.Join(b.cmd.Process.Signal(syscall.SIGTERM), b.cmd.Wait()); err != nil {
		return fmt.Errorf("the broker: %w", err)
	}
	return nil
}

// checkData runs fitzd check.
func checkData(folder string) error {
	cmd, err := program("fitzd", "check", dataDir(folder))
	if err == nil {
		err = cmd.Run()
	}
	if err != nil {
		return fmt.Errorf("fitzd check: %w", err)
	}
	return nil
}
