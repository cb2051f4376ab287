//go:build unix

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// socketPath returns a path that is short enough for a socket, which one below t.TempDir may not be.
func socketPath(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "fitz")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return filepath.Join(dir, "s")
}

// useSocket uses three domains over a Unix socket.
func useSocket(t *testing.T, path string) {
	t.Helper()
	nc, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	c := &caller{Client: rawclient.New(t, nc), tb: t}
	c.exchange(rawclient.Record(wire.TypeConnect, nil))
	c.useVolatile()
}

func TestSocketPassesFromAKilledBrokerButNotFromALiveOne(t *testing.T) {
	path := socketPath(t)
	args := []string{"--storage", "memory", "--unix", path}
	first := launch(t, fault{}, "", args...).await()
	launch(t, fault{}, "", args...).expectExit(program.ExitConfig, "--unix: the socket "+path+" is in use")
	useSocket(t, path)
	first.kill()
	second := launch(t, fault{}, "", args...).await()
	useSocket(t, path)
	second.stop()
}

func TestBrokerExitsWithItsStandardInput(t *testing.T) {
	path := socketPath(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), self, "--tcp=off", "--http=off", "--admin=off", "--storage=memory",
		"--unix", path, "--exit-with-stdin", "--addresses-file", path+".json")
	child.Env = []string{withFault + "={}"}
	stdin, inErr := child.StdinPipe()
	stderr, outErr := child.StderrPipe()
	if err := errors.Join(inErr, outErr, child.Start()); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(stderr)
	for lines.Scan() && !strings.Contains(lines.Text(), "msg=started") {
		t.Log(lines.Text())
	}
	var addresses map[string]string
	if text, err := os.ReadFile(path + ".json"); err != nil || json.Unmarshal(text, &addresses) != nil {
		t.Fatalf("addresses %s, %v", text, err)
	}
	if _, err := stdin.Write([]byte("input alone does not stop it\n")); err != nil {
		t.Fatal(err)
	}
	useSocket(t, addresses["unix"])
	_ = stdin.Close()
	for lines.Scan() {
		t.Log(lines.Text())
	}
	if err := child.Wait(); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the socket is left: %v", err)
	}
}
