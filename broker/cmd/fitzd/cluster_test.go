package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/cluster/certs"
	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// expect runs fitzd and checks its exit status, and that it prints want. A failure must be one line.
func expect(t *testing.T, status int, want string, args ...string) {
	t.Helper()
	code, stdout, stderr := command(t, args...)
	if code != status || !strings.Contains(stdout+stderr, want) || status != program.ExitDone && strings.Count(stderr, "\n") != 1 {
		t.Errorf("%q: exit %d, want %d with %q\n%s%s", args, code, status, want, stdout, stderr)
	}
}

// nodeList returns the flag for three nodes at ports that are free at the moment. On Linux they are on a loopback
// host of their own, where no other listener or outgoing connection takes them before the nodes do.
func nodeList(t *testing.T) string {
	t.Helper()
	host := "127.0.0.1"
	if runtime.GOOS == "linux" {
		host = fmt.Sprintf("127.%d.%d.1", 1+rand.IntN(254), rand.IntN(256))
	}
	var entries []string
	for _, name := range []string{"a", "b", "c"} {
		listener, err := net.Listen("tcp", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		entries = append(entries, fmt.Sprint(name, "=", listener.Addr()))
	}
	return "--cluster-nodes=" + strings.Join(entries, ",")
}

// nodeFlags returns the flags of a node that uses the certificate which dir holds for holder.
func nodeFlags(list, name, dir, holder string) []string {
	files := certs.Files(dir, holder)
	return []string{list, "--node", name, "--log-level", "error", "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off",
		"--cluster-tls-ca", files.CAFile, "--cluster-tls-cert", files.CertFile, "--cluster-tls-key", files.KeyFile}
}

func TestClusterIsFoundedOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	expect(t, program.ExitFailed, "data", "cluster", "init", "--recover", dir)
	if _, err := os.Stat(dir); err == nil {
		t.Error("--recover has created the directory")
	}
	expect(t, program.ExitDone, "founds a new cluster", "cluster", "init", dir)
	expect(t, program.ExitFailed, "already", "cluster", "init", dir)
	expect(t, program.ExitConfig, "cluster", "--data-dir", dir, "--tcp", "127.0.0.1:0", "--http", "off", "--admin", "off")
	expect(t, program.ExitDone, "is intact", "check", dir)
}

// A crash leaves a node in these states, from which its start recovers.
func TestIncompleteNodeIsNeitherIntactNorCorrupt(t *testing.T) {
	owner := store.KVPairs.Key(1, "r/a/k", []byte("key"))
	reference := store.AppendNumbers(append([]byte{2}, bytes.Repeat([]byte{7}, 16)...), 5) // an attachment of 5 bytes
	for want, rows := range map[string]store.Batch{
		"lacks 1 of its attachments": {{Key: owner}, {Key: store.ReferenceKey(owner), Value: reference}},
		"installed a snapshot":       {{Key: []byte{0, 'x'}}, {Key: store.ReferenceKey(owner), Value: reference}},
	} {
		limits := bounds.Default()
		dir := disk.Options{Dir: filepath.Join(t.TempDir(), "data"), Limits: &limits, Fail: func(err error) { panic(err) }}
		expect(t, program.ExitDone, "", "cluster", "init", dir.Dir)
		engine, err := disk.Open(dir)
		if err == nil {
			err = errors.Join(engine.Apply([]store.Batch{rows}, true), engine.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		code, _, stderr := command(t, "check", dir.Dir)
		if code != program.ExitFailed || !strings.Contains(stderr, want) || strings.Contains(stderr, store.Remedy) {
			t.Errorf("exit %d, want %q: %s", code, want, stderr)
		}
	}
}

func TestNodeChecksItsCertificateFirst(t *testing.T) {
	issued, data := t.TempDir(), filepath.Join(t.TempDir(), "data")
	expect(t, program.ExitDone, "for node b", "cluster", "certs", issued, "a", "b")
	expect(t, program.ExitFailed, "remove it first", "cluster", "certs", issued, "a")
	list := nodeList(t)
	expect(t, program.ExitDone, "", append(nodeFlags(list, "a", issued, "a"), "--check-config")...)
	wrong := nodeFlags(list, "a", issued, "b")
	expect(t, program.ExitConfig, "not for node a", slices.Concat(wrong, []string{"--check-config"})...)
	expect(t, program.ExitConfig, "not for node a", slices.Concat(wrong, []string{"--data-dir", data})...)
	if _, err := os.Stat(data); err == nil {
		t.Error("the node has created its directory")
	}
}

func TestNodeThatTheOthersRejectExits(t *testing.T) {
	ours, theirs, list := t.TempDir(), t.TempDir(), nodeList(t)
	expect(t, program.ExitDone, "", "cluster", "certs", ours, "a", "c")
	expect(t, program.ExitDone, "", "cluster", "certs", theirs, "b")
	for _, name := range []string{"a", "c"} {
		var stderr output
		signals := make(chan os.Signal, 1)
		_, ended := serving(t, &stderr, signals, nodeFlags(list, name, ours, name)...)
		defer func() {
			signals <- os.Interrupt
			if code := <-ended; code != program.ExitDone {
				t.Errorf("node %s: exit %d: %s", name, code, stderr.String())
			}
		}()
	}
	expect(t, program.ExitConfig, "certificate", append(nodeFlags(list, "b", theirs, "b"), "--data-dir", t.TempDir())...)
}

func TestCorruptNodeIsToldToRejoin(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	expect(t, program.ExitDone, "", "cluster", "init", dir)
	manifests, err := filepath.Glob(filepath.Join(dir, "db", "MANIFEST-*"))
	if err != nil || len(manifests) == 0 {
		t.Fatal(manifests, err)
	}
	for _, name := range manifests {
		if err := os.WriteFile(name, []byte(strings.Repeat("x", 100)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code, _, stderr := command(t, nodeList(t), "--node", "a", "--data-dir", dir)
	if code != program.ExitConfig || !strings.Contains(stderr, "aside and start the node again") || strings.Contains(stderr, "salvage") {
		t.Errorf("exit %d: %s", code, stderr)
	}
}
