package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// startOnOneCPU starts a process from a pinned thread, whose affinity mask the process inherits.
func startOnOneCPU(command *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine gets the pinned thread
		err := pinThread()
		if err == nil {
			err = command.Start()
		}
		started <- err
	}()
	return <-started
}

// pinThread restricts the calling thread to the first CPU that it may use.
func pinThread() error {
	var allowed, one unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		return err
	}
	first := 0
	for !allowed.IsSet(first) {
		first++
	}
	one.Set(first)
	return unix.SchedSetaffinity(0, &one)
}

func TestOneCPUGetsASecondProcessorWhileTheStoreWorks(t *testing.T) {
	file := filepath.Join(t.TempDir(), "addresses.json")
	var stderr output
	fitzd := exec.Command(os.Args[0], "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "127.0.0.1:0",
		"--data-dir", t.TempDir(), "--addresses-file", file)
	fitzd.Env = []string{asProgram + "=1"}
	fitzd.Stderr = &stderr
	if err := startOnOneCPU(fitzd); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = fitzd.Process.Kill() // fails if it has exited
		_ = fitzd.Wait()         // reports the kill
	}()
	addresses := published(t, file, &stderr)
	awaitProcessors := func(n int) {
		t.Helper()
		line := fmt.Appendf(nil, "\ngo_sched_gomaxprocs_threads %d\n", n)
		for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); {
			if _, metrics := admin(t, addresses["admin"], "/metrics"); bytes.Contains(metrics, line) {
				return
			}
		}
		t.Fatalf("it never had %d processors: %s", n, stderr.String())
	}
	client, err := fitz.Connect(t.Context(), "fitz://"+addresses["tcp"])
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	awaitProcessors(1)

	writing, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		value := make([]byte, 60_000)
		_, _ = rand.Read(value) // it never fails
		for i := 0; writing.Err() == nil; i++ {
			// If the writes fail, the store never flushes, and that fails the test.
			_, _ = client.KV().Set(writing, "kv://a/b/c", fmt.Sprint(i%2000), value, &fitz.SetOptions{Buffered: true})
		}
	}()
	awaitProcessors(2)
	stop()
	awaitProcessors(1)
}
