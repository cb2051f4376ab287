//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

// pythonTools returns a folder with pypi-server, twine, uvx and pipx in bin, and in wheels what a user's project needs
// from others, since the test's registry has no uplink.
func pythonTools(t *testing.T) string {
	return testtool.Downloads(t, "python-publishing", func(dir string) *exec.Cmd {
		const install = `python3 -m venv "$0"
			"$0/bin/pip" install --quiet pypiserver==2.4.3 twine==7.0.0 uv==0.14.1 pipx==1.22.0
			"$0/bin/pip" download --quiet --dest "$0/wheels" pip pytest websockets`
		return exec.Command("sh", "-ec", install, dir)
	})
}

// startPypiserver starts a Python registry that knows no other, and returns its URL.
func startPypiserver(t *testing.T) string {
	tools, packages := pythonTools(t), t.TempDir()
	must(t, os.CopyFS(packages, os.DirFS(filepath.Join(tools, "wheels"))))
	return startServer(t, func(port string) *exec.Cmd {
		return exec.Command(filepath.Join(tools, "bin/pypi-server"), "run", "--host", "127.0.0.1", "--port", port,
			"--disable-fallback", "--hash-algo", "sha256", "--authenticate", ".", "--passwords", ".", packages)
	})
}

// startVerdaccio starts an npm registry without an uplink, and returns its URL and a token that may publish.
func startVerdaccio(t *testing.T) (url, token string) {
	tools := testtool.Downloads(t, "verdaccio-6.8.0", func(dir string) *exec.Cmd {
		return exec.Command(testtool.Require(t, "npm"), "install", "--prefix", dir, "--ignore-scripts", "--no-audit", "verdaccio@6.8.0")
	})
	const config = `{storage: storage, max_body_size: 200mb, uplinks: {}, web: {enable: false}, auth: {htpasswd: {file: users}},
  packages: {"**": {access: $all, publish: $authenticated}}, log: {type: stdout, level: warn}}`
	dir := t.TempDir()
	must(t, unpackTo(dir, []file{{"config.yaml", modeFile, []byte(config)}}))
	url = startServer(t, func(port string) *exec.Cmd {
		return exec.Command(filepath.Join(tools, "node_modules/.bin/verdaccio"), "--config", filepath.Join(dir, "config.yaml"),
			"--listen", "127.0.0.1:"+port)
	})
	var user struct{ Token string }
	reply := ask(t, http.MethodPut, url+"/-/user/org.couchdb.user:test", `{"name": "test", "password": "of this test"}`)
	must(t, json.Unmarshal([]byte(reply), &user))
	return url, user.Token
}

// startServer runs a server on a free port of loopback until the test ends, and returns its URL once it listens.
func startServer(t *testing.T, command func(port string) *exec.Cmd) string {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	address := free.Addr().(*net.TCPAddr)
	must(t, free.Close())
	var log strings.Builder
	server, exited := command(fmt.Sprint(address.Port)), make(chan struct{})
	server.Stdout, server.Stderr = &log, &log
	must(t, server.Start())
	go func() { _ = server.Wait(); close(exited) }()
	t.Cleanup(func() { _ = server.Process.Kill(); <-exited })
	for deadline := time.After(2 * time.Minute); ; {
		select {
		case <-exited:
			t.Fatalf("%v exited:\n%s", server, &log)
		case <-deadline:
			t.Fatalf("%v does not listen", server)
		case <-time.After(50 * time.Millisecond):
		}
		if connection, err := net.Dial("tcp", address.String()); err == nil {
			must(t, connection.Close())
			return "http://" + address.String()
		}
	}
}

// ask sends a request that must succeed, and returns the response's body.
func ask(t *testing.T, method, url, body string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode >= 300 {
		t.Fatalf("%s %s: %s, %v: %s", method, url, response.Status, err, text)
	}
	return string(text)
}

// misconfigure points every setting of npm, pip and twine at a server that fails the test if it is asked: the
// variables, and the files in the home folder and above the temporary folder in which the tools run.
func misconfigure(t *testing.T) {
	decoy := serve(t, func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("the user's configuration redirected %s %s", r.Method, r.URL)
		w.WriteHeader(http.StatusForbidden)
	})
	home, temporary, global := t.TempDir(), t.TempDir(), t.TempDir()
	for _, folder := range []string{home, temporary, global} {
		for name, text := range map[string]string{
			".npmrc":       "registry=URL\n@fitzwire:registry=URL\ndry-run=true\ntag=other\n",
			".pypirc":      "[distutils]\nindex-servers = pypi\n[pypi]\nrepository = URL\n",
			"package.json": `{"workspaces": ["*/*"]}`,
		} {
			must(t, unpackTo(folder, []file{{name, modeFile, []byte(strings.ReplaceAll(text, "URL", decoy))}}))
		}
	}
	for _, name := range []string{"npm_config_registry", "NPM_CONFIG_REGISTRY", "npm_config_@fitzwire:registry",
		"TWINE_REPOSITORY_URL", "TWINE_REPOSITORY", "PIP_INDEX_URL"} {
		t.Setenv(name, decoy)
	}
	t.Setenv("HOME", home)
	t.Setenv("npm_config_globalconfig", filepath.Join(global, ".npmrc"))
	t.Setenv("TMPDIR", temporary)
}
