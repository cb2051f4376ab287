//go:build unix

package main

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// publishing is a small repository with the Helm chart, a release of its commit, and an empty git remote.
type publishing struct {
	*testing.T
	tree, dist, remote string
}

func newPublishing(t *testing.T, chosen []target, built func(target) []file, sdks map[string][]byte) publishing {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	p := publishing{T: t, tree: repository(t), remote: t.TempDir()}
	must(t, os.CopyFS(filepath.Join(p.tree, "deploy/helm"), os.DirFS(filepath.Join(root, "deploy/helm"))))
	p.commit()
	sh(t, p.remote, "git init --quiet --bare")
	state, err := look(t.Context(), p.tree)
	must(t, err)
	contents := brokerPackages(t, state, chosen, built)
	maps.Copy(contents, sdks)
	p.dist = writeRelease(t, contents)
	return p
}

func (p publishing) commit() {
	sh(p, p.tree, "git add .; git -c user.name=a -c user.email=a@b commit --quiet --allow-empty --message b")
}

// publish runs the command, checks its exit code and that it prints each of the wanted strings, and returns its output.
func (p publishing) publish(code int, flags string, wanted ...string) string {
	p.Helper()
	var out strings.Builder
	got := run(p.Context(), append([]string{"publish", "--root", p.tree, "--dist", p.dist}, strings.Fields(flags)...), &out, &out)
	if got != code || slices.ContainsFunc(wanted, func(want string) bool { return !strings.Contains(out.String(), want) }) {
		p.Fatalf("publish %s: exit %d, want %d and %q:\n%s", flags, got, code, wanted, &out)
	}
	return out.String()
}

func (p publishing) tags() string { return sh(p, p.remote, "git tag") }

// fakeTools puts scripts first on PATH that upload nothing, and returns a function that takes their command lines. They
// report the variable TOOL_VERSION as their version, and cargo reports CRATE as the manifest.
func fakeTools(t *testing.T) (calls func() string) {
	dir := t.TempDir()
	const script = `#!/bin/sh
case "$*" in
"buildx version" | "version --short" | --version) echo "tool v$TOOL_VERSION" ;;
"env HELM_REGISTRY_CONFIG") echo "$HELM_REGISTRY_CONFIG" ;;
metadata*) echo "{\"packages\": [$CRATE]}" ;;
whoami*) test "$NPM_TOKEN" = ` + secret + ` ;;
*) echo "${0##*/} $*" >>"${0%/*}/calls" ;;
esac
`
	for _, name := range []string{"docker", "helm", "npm", "twine", "dotnet", "cargo"} {
		must(t, unpackTo(dir, []file{{name, modeProgram, []byte(script)}}))
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("TOOL_VERSION", "99.0.0")
	t.Setenv("CRATE", `{"description": "a", "license": "MIT", "categories": ["asynchronous"]}`)
	t.Setenv("NPM_ID_TOKEN", "")
	t.Setenv("ACTIONS_ID_TOKEN_REQUEST_URL", "")
	return func() string { return sh(t, dir, "touch calls; cat calls; rm calls") }
}

// sdkStandIns returns small valid files in place of the SDKs' packages.
func sdkStandIns(t *testing.T) map[string][]byte {
	const stem = "fitzwire-" + version
	sdks := map[string][]byte{}
	for _, f := range []file{
		pack(t, "fitzwire-client-"+version+".tgz", text("package/package.json", `{"name": "@fitzwire/client", "version": "`+version+`"}`)),
		smallWheel(t, "any", pythonMetadata, slices.Clone),
		pack(t, stem+".tar.gz", text(stem+"/PKG-INFO", pythonMetadata)),
		pack(t, stem+".crate", text(stem+"/Cargo.toml.orig", "")),
		smallNupkg(t, "Fitzwire.Client"),
		smallNupkg(t, "Fitzwire.Extensions.DependencyInjection"),
	} {
		sdks[f.name] = f.content
	}
	return sdks
}

// serve starts a server on loopback, and returns its URL.
func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func TestTagsArePushedOnceAndNeverMoved(t *testing.T) {
	p := newPublishing(t, targets, standIns, nil)
	flags := "--git " + p.remote
	p.publish(0, flags+" --dry-run", "would publish the tags v"+version, "left out: --image, --chart, --npm, --python, --nuget, --crates")
	if p.tags() != "" {
		t.Fatal("a dry run pushed tags")
	}
	sh(t, p.tree, `git -c user.name=a -c user.email=a@b tag --annotate --message a "$2"; git push --quiet "$1" "$2"`, p.remote, "v"+version)
	p.publish(0, flags, "tag v"+version+": already published", "publish the tags generated/go/fitzotel/v")
	want := strings.ReplaceAll("generated/go/fitzotel/V\ngenerated/go/fitzwatermill/V\ntools/zmq/V\nV", "V", "v"+version)
	if out := p.publish(0, flags); p.tags() != want || strings.Contains(out, "publish the") {
		t.Errorf("the remote has\n%s\nand a repeat printed\n%s", p.tags(), out)
	}
	next := newPublishing(t, targets, standIns, nil)
	sh(t, next.tree, `git push --quiet "$1" "HEAD~:refs/tags/tools/zmq/v$2"`, next.remote, version)
	next.publish(1, "--git "+next.remote, "tag tools/zmq/v"+version+" is published with other content")
	if next.tags() != "tools/zmq/v"+version {
		t.Errorf("after a conflict, the remote has\n%s", next.tags())
	}
}

func TestEveryDestinationIsRehearsedBeforeTheFirstUpload(t *testing.T) {
	p, calls, mock := newPublishing(t, targets, standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	host, flags := mock.host, mock.flags()
	if out := p.publish(0, flags+" --dry-run", "would publish the image", "dry run of Fitzwire.Client"); strings.Count(out, "left out") != 1 {
		t.Errorf("more than --git was left out:\n%s", out)
	}
	rehearsed := calls()
	p.mustNotHaveUploaded(rehearsed)
	out := p.publish(0, flags)
	all := strings.Split(calls(), "\n")
	sent := all[strings.Count(rehearsed, "\n")+1:]
	wanted := []string{"--platform linux/amd64,linux/arm64", "helm push"}
	wheels, npm := brokerFiles(targets)
	wanted = slices.Concat(wanted, npm, []string{"fitzwire-client-"}, wheels, []string{"/fitzwire-" + version + "-py3", ".tar.gz",
		"Fitzwire.Client", "Fitzwire.Extensions", "cargo publish"})
	if !slices.EqualFunc(sent, wanted, strings.Contains) {
		t.Fatalf("uploads:\n%s\nwant, in this order: %q", strings.Join(sent, "\n"), wanted)
	}
	for _, line := range sent[:len(sent)-1] { // cargo gets its index in a variable
		if !strings.Contains(line, host) || strings.Contains(line+out, secret) {
			t.Errorf("%s lacks the destination, or shows a credential", line)
		}
	}

	for _, repository := range []string{"/v2/fitz", "/v2/charts/fitz"} {
		mock.replace(t, repository+"/manifests/"+version, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/vnd.oci.image.index.v1+json")
			w.Header().Set("Docker-Content-Digest", "sha256:"+strings.Repeat("0", 64))
			w.Header().Set("Content-Length", "2")
		})
	}
	crates := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/fi/tz/fitzwire" {
			fmt.Fprintf(w, "{\"vers\": \"0.0.1\"}\n{\"vers\": %q}\n", version)
		}
	})
	out = p.publish(0, "--image "+host+"/fitz --chart oci://"+host+"/charts --crates sparse+"+crates)
	if called := calls(); called != "" || strings.Count(out, "already published") != 3 {
		t.Errorf("a repeat called %s:\n%s", called, out)
	}
}

func TestPublishRejectsBadInputBeforeAnyUpload(t *testing.T) {
	p, calls, empty := newPublishing(t, targets, standIns, sdkStandIns(t)), fakeTools(t), serve(t, http.NotFound)
	answer := func(page string) string {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, page) })
	}
	broken := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })
	fallback := serve(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, empty, http.StatusFound) })
	python := "--python " + empty + " --python-index "
	p.publish(1, "", "there is no default registry")
	p.publish(2, "--python "+empty, "--python-index")
	git := "--git " + p.remote + " "
	for flags, want := range map[string]string{
		"--image fitzwire/fitz":                 "is not HOST/NAME",
		"--image 127.0.0.1:1/fitz:1":            "without a tag",
		"--chart " + empty:                      "is not oci://",
		"--npm registry":                        "neither an https URL",
		"--git https://token@127.0.0.1:1/r.git": "without credentials",
		"--image a:b@127.0.0.1:1/r":             "without credentials",
		"--chart oci://a:b@127.0.0.1:1/r":       "without credentials",
		"--npm http://a:b@127.0.0.1:1/":         "without credentials",
		"--npm " + broken:                       "502 Bad Gateway",
		"--npm " + answer("<html>"):             "is no npm registry",
		"--crates " + answer("<html>"):          "is no sparse index",
		"--targets linux":                       "a platform that --targets omits",
		python + fallback:                       "turn off its fallback",
		python + answer(wheelName(anyPlatform)): "without a SHA-256",
		python + answer(wheelName(anyPlatform)+"#sha256="+strings.Repeat("0", 64)):       "is published with other content",
		"--npm " + answer(`{"versions": {"`+version+`": {"dist": {"integrity": "x"}}}}`): "is published with other content",
	} {
		p.publish(1, git+flags, want)
	}

	must(t, os.WriteFile(filepath.Join(p.tree, "new"), nil, modeFile))
	p.publish(1, git, "-dirty: both must be the same commit")
	p.commit()
	p.publish(1, git, "both must be the same commit")
	must(t, os.WriteFile(filepath.Join(p.dist, npmLauncherFile), nil, modeFile))
	p.publish(1, git, "checksum")
	p.dist = writeRelease(t, brokerPackages(t, source{made: someDay}, targets[:1], standIns))
	p.publish(1, git, "is missing: run ./task release")
	if called := calls(); called != "" || p.tags() != "" {
		t.Errorf("called %q, pushed %q", called, p.tags())
	}
}

func TestOnlyLoopbackRegistriesMayBeUnencrypted(t *testing.T) {
	for address, ok := range map[string]bool{"https://a.example/": true, "http://a.example/": false, "http://[::1]:1/": true, "": false} {
		if _, err := registryURL(address); (err == nil) != ok {
			t.Errorf("%q: %v", address, err)
		}
	}
}
