//go:build unix

package main

import (
	"bufio"
	"encoding/base64"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

var (
	testPackages = flag.Bool("packages", false, "publish to registries on loopback, and install from them")
	testRelease  = flag.Bool("release", false, "the same for all platforms, the dry runs of cargo and helm, a push with dotnet, and an install from this clone")
)

// packSDKs returns the real packages of some SDKs.
func packSDKs(t *testing.T, names ...string) map[string][]byte {
	contents, out := map[string][]byte{}, t.TempDir()
	for _, name := range names {
		l, err := languages.Named(name)
		must(t, err)
		if err := l.Check(t.Context()); err != nil {
			t.Skip(err)
		}
		paths, err := l.Pack(t.Context(), root, version, out, t.Output())
		must(t, err)
		for _, path := range paths {
			contents[filepath.Base(path)] = readFile(t, out, filepath.Base(path)).content
		}
	}
	return contents
}

// A release is published to registries on loopback. Users who have no Go install from them, outside the checkout. The
// other platforms' packages carry stand-ins.
func TestPackages(t *testing.T) {
	if !*testPackages && !*testRelease {
		t.Skip("takes a minute: ./task test:packages, part of test:full")
	}
	var built []file
	for _, program := range programs[:2] {
		path, err := testtool.Build(program)
		must(t, err)
		built = append(built, readFile(t, filepath.Dir(path), filepath.Base(path)))
	}
	chosen := []target{hostTarget, {"windows", "arm64"}}
	if *testRelease {
		chosen = targets
	}
	p := newPublishing(t, chosen, func(to target) []file {
		if to == hostTarget {
			return built
		}
		return standIns(to)
	}, packSDKs(t, "typescript", "python"))
	npm, token := startVerdaccio(t)
	python := startPypiserver(t)
	u := newUser(t, "npm_config_registry="+npm, "PIP_INDEX_URL="+python+"/simple/", "UV_DEFAULT_INDEX="+python+"/simple/")
	if !t.Run("publish", func(t *testing.T) {
		p.T = t
		publishWithAFailure(p, chosen, u, npm, token, python)
	}) {
		return
	}
	ws, err := filepath.Abs(root + "/sdk-templates/typescript/node_modules/ws") // the SDK's dependency
	must(t, err)
	u.run(t, t.TempDir(), `npm publish --ignore-scripts --registry "$1" "--${1#http:}/:_authToken=$2" "$3"`, npm, token, ws)

	t.Run("python", func(t *testing.T) { u.tryPython(t, `pip install "fitzwire[broker]"`) })
	t.Run("node", func(t *testing.T) { u.tryNode(t, `npm install @fitzwire/client @fitzwire/broker`) })
	for _, command := range []string{"uvx fitzwire-broker dev", "pipx run fitzwire-broker dev", "npx --yes @fitzwire/broker dev"} {
		t.Run(strings.Fields(command)[0], func(t *testing.T) { u.tryDev(t, t.TempDir(), command) })
	}
	t.Run("other platforms", func(t *testing.T) {
		for platform, to := range map[string]target{
			"aarch64-unknown-linux-gnu": {"linux", "arm64"}, "aarch64-unknown-linux-musl": {"linux", "arm64"},
			"x86_64-apple-darwin": {"darwin", "amd64"}, "aarch64-apple-darwin": {"darwin", "arm64"},
			"x86_64-pc-windows-msvc": {"windows", "amd64"}, "aarch64-pc-windows-msvc": {"windows", "arm64"},
		} {
			if to == hostTarget || !slices.Contains(chosen, to) {
				continue
			}
			dir := t.TempDir()
			u.run(t, dir, `uv pip install --target . --python-platform "$1" fitzwire-broker`, platform)
			if got := readFile(t, dir, "bin/"+to.executable("fitzd")).content; string(got) != "fitzd for "+to.String() {
				t.Errorf("%s got %.40q", platform, got)
			}
		}
		dir := t.TempDir()
		u.run(t, dir, `echo {} >package.json; npm install --os win32 --cpu arm64 @fitzwire/broker`)
		if got := sh(t, dir, "cat node_modules/@fitzwire/*/bin/fitzd*"); got != "fitzd for windows/arm64" {
			t.Errorf("npm installed %.80q", got)
		}
	})
}

// publishWithAFailure publishes while the user's configuration points elsewhere, and the third wheel's upload fails.
func publishWithAFailure(p publishing, chosen []target, u user, npm, token, python string) {
	behind, err := url.Parse(python)
	must(p, err)
	var uploads atomic.Int32
	proxy := httputil.NewSingleHostReverseProxy(behind)
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	front := serve(p.T, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.UserAgent() != userAgent && uploads.Add(1) == 3 {
			http.Error(w, "quota exceeded", http.StatusBadRequest)
			return
		}
		proxy.ServeHTTP(w, r)
	})
	p.Setenv("PATH", filepath.Join(u.python, "bin")+":"+os.Getenv("PATH"))
	p.Setenv("TWINE_USERNAME", "test")
	p.Setenv("TWINE_PASSWORD", "test")
	misconfigure(p.T)
	flags := fmt.Sprintf("--git %s --npm %s --python %s --python-index %[3]s/simple/ --targets %[4]s", p.remote, npm, front,
		strings.ReplaceAll(listed(chosen), " ", ""))

	// Besides those of the platforms, npm gets the launcher and the SDK, and Python also the SDK's source.
	npmFiles, pythonFiles := len(chosen)+2, len(chosen)+3
	p.Setenv("NPM_TOKEN", "expired")
	p.publish(1, flags, "does not confirm NPM_TOKEN", "nothing was uploaded")
	p.Setenv("NPM_TOKEN", token)
	p.publish(1, flags, "publish "+npmLauncherFile, "400 Bad Request", "repeat the command")
	p.publish(0, flags, npmLauncherFile+": already published", fmt.Sprintf("[1/%d] publish %s", pythonFiles-2, wheelModule))
	out := p.publish(0, flags)
	if strings.Count(out, "already published") != len(tagPrefixes)+npmFiles+pythonFiles || int(uploads.Load()) != pythonFiles+1 {
		p.Errorf("after %d uploads to Python's registry:\n%s", uploads.Load(), out)
	}
}

// user is somebody with Python and Node, without Go, and without any setting of the person who runs the test.
type user struct {
	env    []string
	python string // the folder of pythonTools
}

func newUser(t *testing.T, env ...string) user {
	u, path := user{python: pythonTools(t)}, t.TempDir()
	sh(t, path, `ln -s "$(python3 -c 'import sys; print(sys._base_executable)')" python3
		ln -s "$(node -p process.execPath)" node
		for name in npm npx sh uname dirname realpath; do ln -s "$(command -v $name)" .; done
		ln -s "$1/bin/uv" "$1/bin/uvx" "$1/bin/pipx" .`, u.python)
	u.env = append(env, "PATH="+path, "HOME="+t.TempDir(), "PIP_CONFIG_FILE="+os.DevNull, "PIP_DISABLE_PIP_VERSION_CHECK=1",
		"UV_NO_CONFIG=1", "UV_PYTHON_DOWNLOADS=never", "npm_config_audit=false", "npm_config_update_notifier=false")
	return u
}

func (u user) command(t *testing.T, dir, script string, args ...string) *exec.Cmd {
	command := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	command.Dir, command.Env = dir, u.env
	return command
}

func (u user) run(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	out, err := u.command(t, dir, script, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// tryPython installs into a new project, and tries the broker and a unit test.
func (u user) tryPython(t *testing.T, install string) {
	dir := t.TempDir()
	must(t, unpackTo(dir, []file{readFile(t, "testdata", "test_job.py")}))
	const activate = ". venv/bin/activate\n"
	u.run(t, dir, "python3 -m venv venv\n"+activate+"pip install --no-compile pytest\n"+install)
	u.tryDev(t, dir, activate+"fitz --version\nexec fitzd dev")
	// As in an editor, the environment is not activated, so the test kit cannot find the broker on PATH.
	if out := u.run(t, dir, "venv/bin/python -m pytest test_job.py"); !strings.Contains(out, "1 passed") {
		t.Error(out)
	}
	checkLinks(t, sh(t, dir, "cat venv/lib/*/site-packages/fitzwire*.dist-info/METADATA"))
}

// tryNode does the same with npm.
func (u user) tryNode(t *testing.T, install string) {
	dir := t.TempDir()
	must(t, unpackTo(dir, []file{readFile(t, "testdata", "job.test.mjs")}))
	u.run(t, dir, "echo {} >package.json\n"+install)
	u.tryDev(t, dir, "npx --no fitz version\nexec npx @fitzwire/broker dev")
	if out := u.run(t, dir, "node --test --test-reporter tap job.test.mjs"); !strings.Contains(out, "# pass 1\n") {
		t.Error(out)
	}
	checkLinks(t, sh(t, dir, "cat node_modules/@fitzwire/*/README.md"))
}

// checkLinks checks that installed READMEs link to the release's tag, and to no file that is not installed.
func checkLinks(t *testing.T, readmes string) {
	relative := regexp.MustCompile(`\]\((\.\./|docs/|examples/)[^)]*`).FindString(readmes)
	if relative != "" || !strings.Contains(readmes, "/blob/v"+version+"/docs/guides/typed-payloads.md)") {
		t.Errorf("the READMEs lack a link to the tag, or have the link %q", relative)
	}
}

// tryDev runs a script that ends with fitzd dev, sends a job, reads its body without a token, and stops the broker.
func (u user) tryDev(t *testing.T, dir, script string) {
	command := u.command(t, dir, script+" --tcp 127.0.0.1:0 --http 127.0.0.1:0 --admin 127.0.0.1:0")
	printed, out, err := os.Pipe()
	must(t, err)
	defer func() { _ = printed.Close() }()
	command.Stdout, command.Stderr, command.SysProcAttr = out, out, &syscall.SysProcAttr{Setpgid: true}
	must(t, command.Start())
	defer func() {
		_ = syscall.Kill(-command.Process.Pid, syscall.SIGKILL)
		_ = command.Wait()
	}()
	must(t, out.Close())
	must(t, printed.SetReadDeadline(time.Now().Add(2*time.Minute)))
	var text string
	var at []string
	addresses, lines := regexp.MustCompile(`console +(\S+)/\n +HTTP API +(\S+)/v1/`), bufio.NewReader(printed)
	for ; at == nil; at = addresses.FindStringSubmatch(text) {
		line, err := lines.ReadString('\n')
		if text += line; err != nil {
			t.Fatalf("%s: %v\n%s", script, err, text)
		}
	}
	const route, body = "queue://acme/jobs/mail", "for the console"
	ask(t, http.MethodPost, at[2]+"/v1/queue.send", fmt.Sprintf(`{"route": %q, "body": %q}`, route, body))
	page, jobs := ask(t, http.MethodGet, at[1]+"/", ""), ask(t, http.MethodGet, at[1]+"/v1/queues/messages?family=1&route="+route, "")
	if !strings.Contains(page, "<html") || !strings.Contains(jobs, base64.StdEncoding.EncodeToString([]byte(body))) {
		t.Errorf("the console is %.100q, and shows %s", page, jobs)
	}
	must(t, syscall.Kill(-command.Process.Pid, syscall.SIGINT)) // as Ctrl-C does
	if rest, err := io.ReadAll(lines); err != nil {
		t.Errorf("the broker did not stop: %v\n%s", err, rest)
	}
}

// The README's commands for a clone give the same as the published packages.
func TestPackagesOfAClone(t *testing.T) {
	if !*testRelease {
		t.Skip("takes a minute: ./task test:release, part of test:full")
	}
	readme := string(readFile(t, root, "README.md").content)
	documented := func(start string) string {
		found := regexp.MustCompile(`(?m)^(?:\$ )?(` + regexp.QuoteMeta(start) + `.*)`).FindStringSubmatch(readme)
		if found == nil || !strings.Contains(string(readFile(t, root, "docs/operating/install.md").content), found[1]) {
			t.Fatalf("README.md and install.md do not have the same command %s", start)
		}
		return found[1]
	}
	clone := sh(t, root, documented("./task pack:broker")+" >&2; pwd")
	npm, _ := startVerdaccio(t)
	u := newUser(t, "FITZ="+clone, "npm_config_registry="+npm, "PIP_INDEX_URL="+startPypiserver(t)+"/simple/")
	u.tryPython(t, documented("pip install"))
	u.tryNode(t, `npm install --install-links "$FITZ/sdk-templates/typescript/node_modules/ws"`+"\n"+documented("npm install"))
}

// The real cargo and helm run their dry runs against a registry on loopback that is empty and accepts nothing.
func TestPackagesPassTheDryRunsOfCargoAndHelm(t *testing.T) {
	if !*testRelease {
		t.Skip("installs Helm: ./task test:release, part of test:full")
	}
	helm := testtool.Downloads(t, "helm", func(dir string) *exec.Cmd {
		return exec.Command(testtool.Require(t, "micromamba"), "create", "-y", "-q", "-p", dir, "--override-channels",
			"-c", "conda-forge", "kubernetes-helm=4.2")
	})
	t.Setenv("PATH", filepath.Join(helm, "bin")+":"+os.Getenv("PATH"))
	mock := newMockRegistry(t)
	cratesIO.index = "" // under the name crates-io, cargo would not ask the mock
	p := newPublishing(t, targets, standIns, packSDKs(t, "rust"))
	p.publish(0, "--dry-run --crates "+mock.url+" --chart oci://"+mock.host+"/charts",
		"would publish the chart", "would publish fitzwire-"+version+".crate")
}

func TestPackagesArePushedByDotnetWithTheKey(t *testing.T) {
	if !*testRelease {
		t.Skip("packs the .NET SDK: ./task test:release, part of test:full")
	}
	p, mock := newPublishing(t, targets, standIns, packSDKs(t, "dotnet")), newMockRegistry(t)
	p.publish(0, "--nuget "+mock.url+"/index.json")
	mock.mu.Lock()
	defer mock.mu.Unlock()
	if !slices.Equal(mock.pushed, []string{secret, secret}) {
		t.Errorf("the feed got uploads with the keys %q", mock.pushed)
	}
}
