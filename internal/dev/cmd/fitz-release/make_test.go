package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

func TestFlagsSelectTheSteps(t *testing.T) {
	const first, last = "check the licences; check compatibility; ", "pack the launchers; pack the conformance suite; write dist; verify the packages"
	host, other := target{"linux", "amd64"}, target{"darwin", "arm64"}
	for _, c := range []struct {
		command makeCommand
		chosen  []target
		want    string
	}{
		{makeCommand{}, []target{other, host}, first + "pack the SDKs; build linux/amd64; build darwin/arm64; pack darwin/arm64; " +
			"pack linux/amd64; " + last + "; rebuild linux/amd64 with an empty cache"},
		{makeCommand{NoSDKs: true}, []target{other}, first + "build linux/amd64; build darwin/arm64; pack darwin/arm64; " +
			last + "; rebuild darwin/arm64 with an empty cache"},
		{makeCommand{NoSDKs: true, SkipRebuild: true}, []target{host}, first + "build linux/amd64; pack linux/amd64; " + last},
	} {
		c.command.Out = "dist"
		var names []string
		for _, s := range c.command.steps(&release{host: host}, c.chosen) {
			names = append(names, s.name)
		}
		if got := strings.Join(names, "; "); got != c.want {
			t.Errorf("%+v:\n got %s\nwant %s", c.command, got, c.want)
		}
	}
}

// A missing toolchain and a folder with other files are reported before the first step. --no-sdks needs no toolchain.
func TestPreconditionsFailBeforeAnyWork(t *testing.T) {
	before := languages.Table
	t.Cleanup(func() { languages.Table = before })
	languages.Table = []languages.Language{{Name: "absent", Tools: []languages.Tool{{Name: "no-such-tool"}}}}
	dir := repository(t)
	for flags, want := range map[string]string{
		"":          "a release needs every toolchain: absent: no-such-tool not found; --no-sdks",
		"--no-sdks": "is not empty and holds no release",
	} {
		var stdout, stderr strings.Builder
		code := run(t.Context(), append([]string{"make", "--root", dir, "--out", dir}, strings.Fields(flags)...), &stdout, &stderr)
		if code != 1 || stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
			t.Errorf("%q: exit %d: %s%s", flags, code, &stdout, &stderr)
		}
	}
}

func TestFailureOfTheGuardIsShownAndReturned(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the stand-in for go is a shell script")
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte("#!/bin/sh\necho \"$@\" >&2\nexit 1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	for noSDKs, want := range map[bool]string{false: "sdkparity --quiet\n", true: "sdkparity --quiet --only go,programs\n"} {
		var out strings.Builder
		r := &release{session: &session{ctx: t.Context(), root: dir, out: &out}}
		if err := r.checkCompatibility(noSDKs); err == nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("%v, %q; want a failure and %q", err, &out, want)
		}
	}
}
