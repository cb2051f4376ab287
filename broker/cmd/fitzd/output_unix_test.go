//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/internal/rawclient"
)

// A broker whose log is not read any more, or whose reader hangs, goes on, and ends in order when it is asked to.
func TestNobodyReadsTheLog(t *testing.T) {
	for name, leave := range map[string]func(r, w *os.File) error{
		"gone": func(r, _ *os.File) error { return r.Close() },
		"hangs": func(_, w *os.File) error { // nothing more fits into the pipe
			if err := w.SetWriteDeadline(time.Now().Add(100 * time.Millisecond)); err != nil {
				return err
			}
			for {
				if _, err := w.Write(make([]byte, 1<<10)); err != nil {
					return nil
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = r.Close() }() // the second time where it is gone
			if err := leave(r, w); err != nil {
				t.Fatal(err)
			}
			addresses := filepath.Join(t.TempDir(), "addresses.json")
			fitzd := exec.Command(os.Args[0], "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off", "--storage", "memory", "--addresses-file", addresses)
			fitzd.Env = append(os.Environ(), asProgram+"=1")
			fitzd.Stdout, fitzd.Stderr = w, w
			if err := fitzd.Start(); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = fitzd.Process.Kill() }() // fails when it has ended
			_ = w.Close()
			c := rawclient.Dial(t, rawclient.TCP, published(t, addresses, &output{})["tcp"])
			c.Connect()
			if err := fitzd.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			_ = c.Conn.Close()
			if err := fitzd.Wait(); err != nil {
				t.Error(err)
			}
		})
	}
}
