//go:build unix

package main

import (
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// mustNotHaveUploaded fails if a tool did more than a dry run, or a tag was pushed.
func (p publishing) mustNotHaveUploaded(calls string) {
	p.Helper()
	for line := range strings.Lines(calls) {
		harmless := func(mark string) bool { return strings.Contains(line, mark) }
		if !slices.ContainsFunc([]string{"=type=cacheonly", "helm package", "helm lint", "npm whoami", "twine check", "--dry-run"}, harmless) {
			p.Errorf("a dry run called %s", line)
		}
	}
	if p.tags() != "" {
		p.Errorf("a dry run pushed %s", p.tags())
	}
}

func TestOneDryRunReportsEveryRejectedOrMissingCredential(t *testing.T) {
	p, calls, mock := newPublishing(t, targets[:1], standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	flags := "--targets " + targets[0].String() + " --git " + p.remote + " " + mock.flags()
	variables := []string{"NPM_TOKEN", "TWINE_PASSWORD", "NUGET_API_KEY", "CARGO_REGISTRY_TOKEN"}
	for _, name := range variables {
		t.Setenv(name, "expired")
	}
	t.Setenv("DOCKER_CONFIG", mock.login(t, "expired"))
	p.publish(0, "--targets "+targets[0].String()+" --dry-run --chart oci://"+mock.host) // Helm's own login comes first
	t.Setenv("HELM_REGISTRY_CONFIG", t.TempDir()+"/config.json")
	for _, mode := range []string{" --dry-run", ""} {
		out := p.publish(1, flags+mode, "run docker login", "run helm registry login", "does not confirm NPM_TOKEN",
			"rejects TWINE_USERNAME and TWINE_PASSWORD", "rejects NUGET_API_KEY", "rejects CARGO_REGISTRY_TOKEN", "nothing was uploaded")
		if strings.Contains(out, "expired") {
			t.Errorf("the output shows a credential:\n%s", out)
		}
	}
	for _, name := range variables {
		t.Setenv(name, "")
	}
	p.publish(1, flags+" --dry-run", "no way to log in", "set TWINE_PASSWORD", "set NUGET_API_KEY", "set CARGO_REGISTRY_TOKEN")
	p.mustNotHaveUploaded(calls())
}

func TestOldToolsAreRejected(t *testing.T) {
	p, calls, mock := newPublishing(t, targets, standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	t.Setenv("TOOL_VERSION", "0.9.9")
	p.publish(1, "--git "+p.remote+" "+mock.flags(), "install 0.10.0", "install 3.13.0", "install 11.5.1", "install 7.0.0", "install 1.100.0",
		"dotnet --version prints 0.9.9: install 10.0.300 or newer, which reads NUGET_API_KEY")
	for printed, code := range map[string]int{"10.0.299": 1, "10.0.300": 0, "9.0.1000": 1, "unknown": 1} {
		t.Setenv("TOOL_VERSION", printed)
		p.publish(code, "--dry-run --nuget "+mock.url+"/index.json")
	}
	p.mustNotHaveUploaded(calls())
}

func TestPackagesThatBreakARuleStopEveryUpload(t *testing.T) {
	sdks, wheel := sdkStandIns(t), smallWheel(t, "any", pythonMetadata, slices.Clone)
	files, err := unpacked(wheel.name, wheel.content)
	must(t, err)
	var streamed bytes.Buffer
	must(t, streamZip(&streamed, files, someDay))
	for _, f := range []file{
		{wheel.name, modeFile, streamed.Bytes()},
		smallNupkg(t, "Fitzwire.Client", ">a<", "><"),
		pack(t, "fitzwire-client-"+version+".tgz", text("package/package.json", `{"name": "@fitzwire/client", "private": true}`)),
	} {
		sdks[f.name] = f.content
	}
	p, calls, mock := newPublishing(t, targets, standIns, sdks), fakeTools(t), newMockRegistry(t)
	t.Setenv("CRATE", `{"license": "MIT", "categories": ["brokers"]}`)
	p.publish(1, "--git "+p.remote+" "+mock.flags(), wheel.name+": PyPI would reject it", "has a data descriptor", "it has no authors",
		"marks it as private", "it has no description", `no category "brokers"`)
	p.mustNotHaveUploaded(calls())
}

func TestDryRunInterpretsTheAnswersOfRegistries(t *testing.T) {
	p, calls, mock := newPublishing(t, targets[:1], standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	const nugetKey = "/api/v2/package/create-verification-key/Fitzwire.Client"
	python, nuget := "--python "+mock.url+"/legacy/ --python-index "+mock.url, "--nuget "+mock.url+"/index.json"
	mock.replace(t, "/flat/fitzwire.client/index.json", reply(http.StatusOK, `{"versions": ["0.0.1"]}`))
	for _, c := range []struct {
		flags, path string
		status      int
		body        string
		exit        int
		want        string
	}{
		{python, "/legacy/", 400, "User 'a' does not have two-factor authentication enabled.", 1, "rejects the account or the metadata"},
		{python, "/legacy/", 400, "User 'a' does not have a verified primary email address.", 1, "verified primary email"},
		{python, "/legacy/", 405, "", 1, "does not answer like an upload address"},
		{python, "/legacy/", 400, "Missing 'content' file-field!", 0, "left out: the registry's check of the metadata"},
		{nuget, nugetKey, 404, "", 0, "left out: the check of NUGET_API_KEY"},
		{nuget, nugetKey, 503, "", 1, "did not check NUGET_API_KEY"},
		{nuget, "/api/v2/verifykey/Fitzwire.Client/0.0.1", 403, "", 1, "may push Fitzwire.Client"},
		{nuget, "/index.json", 200, "{}", 1, "lacks the resource"},
		{nuget, "/index.json", 200, "<html>", 1, "is no service index"},
		{"--crates " + mock.url, "/api/v1/me", 503, "", 1, "did not check CARGO_REGISTRY_TOKEN"},
		{"--image " + mock.host + "/fitz", "/v2/fitz/manifests/" + version, 502, "", 1, "502"},
		{"--image " + mock.host + "/fitz", "/v2/fitz/blobs/uploads/", 404, "NAME_UNKNOWN", 1, "create the repository"},
	} {
		t.Run(c.want, func(t *testing.T) {
			p.T = t
			mock.replace(t, c.path, reply(c.status, c.body))
			p.publish(c.exit, "--dry-run --targets "+targets[0].String()+" "+c.flags, c.want)
		})
	}
	p.T = t
	p.mustNotHaveUploaded(calls())
}

func TestCargoGetsCratesIOByItsOwnName(t *testing.T) {
	p, calls, mock := newPublishing(t, targets, standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	for index, want := range map[string]string{mock.url: "--registry crates-io ", serve(t, http.NotFound): "--registry release "} {
		p.publish(0, "--crates sparse+"+index)
		if called := calls(); strings.Count(called, want) != 2 {
			t.Errorf("want a dry run and an upload with %s:\n%s", want, called)
		}
	}
}

func TestInterruptedRunContinuesWithoutTheCredentialsOfFinishedParts(t *testing.T) {
	p, calls, mock := newPublishing(t, targets, standIns, sdkStandIns(t)), fakeTools(t), newMockRegistry(t)
	flags := "--git " + p.remote + " --nuget " + mock.url + "/index.json --crates " + mock.url
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := &watcher{mark: "[4/4] publish", seen: cancel}
	code := run(ctx, append([]string{"publish", "--root", p.tree, "--dist", p.dist}, strings.Fields(flags)...), out, out)
	if called := calls(); code != 1 || !strings.Contains(out.String(), "repeat the command") || strings.Count(called, "nuget push") != 2 {
		t.Fatalf("exit %d after\n%s\n%s", code, called, out)
	}
	for _, id := range []string{"fitzwire.client", "fitzwire.extensions.dependencyinjection"} {
		mock.replace(t, "/flat/"+id+"/index.json", reply(http.StatusOK, `{"versions": ["`+version+`"]}`))
	}
	t.Setenv("NUGET_API_KEY", "")
	p.publish(0, flags, "tag v"+version+": already published", "[1/1] publish fitzwire-"+version+".crate")
}

// watcher collects output, and calls seen when a write contains the mark.
type watcher struct {
	strings.Builder
	mark string
	seen func()
}

func (w *watcher) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(w.mark)) {
		w.seen()
	}
	return w.Builder.Write(p)
}
