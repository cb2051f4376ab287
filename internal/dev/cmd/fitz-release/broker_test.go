package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t testing.TB, dir, name string) file {
	t.Helper()
	files, err := read(dir, name)
	must(t, err)
	return files[0]
}

// standIns returns small files in place of a target's programs.
func standIns(to target) (files []file) {
	for _, program := range brokerPrograms {
		files = append(files, file{to.executable(program), modeProgram, []byte(program + " for " + to.String())})
	}
	return files
}

// brokerPackages returns the broker's packages of a release, by name.
func brokerPackages(t testing.TB, state source, chosen []target, built func(target) []file) map[string][]byte {
	t.Helper()
	packer := brokerPacker{root, state}
	files, err := packer.common(chosen)
	must(t, err)
	for _, to := range chosen {
		more, err := packer.platform(to, built(to))
		must(t, err)
		files = append(files, more...)
	}
	contents := map[string][]byte{}
	for _, f := range files {
		contents[f.name] = f.content
	}
	return contents
}

func TestBrokerPackagesCarryTheProgramsOfTheirPlatform(t *testing.T) {
	state := source{commit: "abc", made: someDay}
	contents, again := brokerPackages(t, state, targets, standIns), brokerPackages(t, state, targets, standIns)
	must(t, requireBrokerFiles(contents, targets))
	for i, to := range targets {
		must(t, verifyBrokerPackages(contents, to, below(to.folder(), standIns(to))))
		if err := verifyBrokerPackages(contents, to, below(to.folder(), standIns(targets[i^1]))); err == nil {
			t.Errorf("%s: the programs of %s passed", to, targets[i^1])
		}
	}
	for name, content := range contents {
		if !bytes.Equal(content, again[name]) || !isBrokerPackage(name) {
			t.Errorf("%s is not reproducible, or would count as an SDK's package", name)
		}
		files, err := unpacked(name, content)
		must(t, err)
		manifest := "package.json"
		if strings.HasSuffix(name, ".whl") {
			manifest = "METADATA"
			checkRecord(t, files)
		}
		legal, err := brokerPacker{root: root}.legal()
		must(t, err)
		must(t, verifySDK(files, manifest, legal))
	}
	if _, err := (brokerPacker{root, state}).platform(targets[0], standIns(targets[0])[:1]); err == nil {
		t.Error("packages without fitz were made")
	}
}

func TestPlatformOfAReleaseHasItsArchiveWheelAndNpmPackage(t *testing.T) {
	const verdicts = "docs/development/conformance.md"
	windows, binaries := target{"windows", "amd64"}, t.TempDir()
	must(t, unpackTo(binaries, archiveFiles(windows)))
	files, err := (&release{source: source{made: someDay, files: []string{"spec/fitz.yaml", verdicts}}}).pack(root, windows, binaries)
	must(t, err)
	contents := map[string][]byte{}
	for _, f := range files {
		contents[f.name] = f.content
	}
	archive, err := unpacked(windows.archive(), contents[windows.archive()])
	must(t, err)
	must(t, verifyBrokerPackages(contents, windows, archive))
	for _, name := range []string{"fitzd-test.exe", "suite/spec/fitz.yaml", "suite/" + verdicts} {
		if len(fileNamed(archive, windows.folder()+"/"+name).content) == 0 {
			t.Errorf("the archive lacks %s, which the conformance runner needs", name)
		}
	}
	if readme := fileNamed(archive, windows.folder()+"/README.md").content; len(readme) == 0 || bytes.Contains(readme, []byte("](docs/")) {
		t.Error("the archive has no README, or one that links to files that it lacks")
	}
}

// checkRecord checks that a wheel's record lists each file with its digest, which PyPI requires and pip does not check.
func checkRecord(t *testing.T, files []file) {
	t.Helper()
	record := string(fileNamed(files, wheelInfo+"/RECORD").content)
	for _, f := range files {
		digest := sha256.Sum256(f.content)
		want := fmt.Sprintf("%s,sha256=%s,%d\n", f.name, base64.RawURLEncoding.EncodeToString(digest[:]), len(f.content))
		if strings.HasSuffix(f.name, "/RECORD") {
			want = f.name + ",,\n"
		}
		if !strings.Contains(record, want) {
			t.Errorf("the record lacks %q", want)
		}
	}
}
