package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const (
	npmBroker       = "@fitzwire/broker"
	npmFilePrefix   = "fitzwire-broker" // as npm pack names its files
	npmLauncherFile = npmFilePrefix + "-" + version + ".tgz"
)

// npmManifest is a package.json. It has no scripts: an install runs nothing and downloads nothing else.
type npmManifest struct {
	Name        string `json:"name"`
	Version     string `json:"version"`
	Description string `json:"description"`
	License     string `json:"license"`
	Homepage    string `json:"homepage"`
	GitHead     string `json:"gitHead"` // publish tags this commit

	OS              []string `json:"os,omitempty"`
	CPU             []string `json:"cpu,omitempty"`
	PreferUnplugged bool     `json:"preferUnplugged,omitempty"` // Yarn must not keep a program in a zip file

	Engines              map[string]string `json:"engines,omitempty"`
	Main                 string            `json:"main,omitempty"`
	Types                string            `json:"types,omitempty"`
	Bin                  map[string]string `json:"bin,omitempty"`
	OptionalDependencies map[string]string `json:"optionalDependencies,omitempty"`
}

// nodeNames returns Node's process.platform and process.arch on a target.
func (t target) nodeNames() (platform, arch string) {
	return strings.Replace(t.os, "windows", "win32", 1), strings.Replace(t.arch, "amd64", "x64", 1)
}

// npmSuffix tells a target's package from the launcher.
func (t target) npmSuffix() string {
	platform, arch := t.nodeNames()
	return "-" + platform + "-" + arch
}

func (t target) npmFile() string { return npmFilePrefix + t.npmSuffix() + "-" + version + ".tgz" }

// npmPlatform returns the package that carries a target's programs.
func (p brokerPacker) npmPlatform(t target, carried []file) (file, error) {
	platform, arch := t.nodeNames()
	return p.npmPackage(t.npmFile(), below("bin", carried), npmManifest{
		Name:        npmBroker + t.npmSuffix(),
		Description: fmt.Sprintf("The programs of %s for %s. Install that package instead.", npmBroker, t),
		OS:          []string{platform}, CPU: []string{arch}, PreferUnplugged: true,
	})
}

// npmLauncher returns the package that users install, which depends on the packages of the chosen targets.
func (p brokerPacker) npmLauncher(chosen []target) (file, error) {
	files, err := p.readFolder("sdk-templates/typescript/broker", "index.cjs", "index.d.cts", "run.cjs", "fitzd.cjs", "fitz.cjs")
	if err != nil {
		return file{}, err
	}
	for i, f := range files {
		if bytes.HasPrefix(f.content, []byte("#!")) {
			files[i].mode = modeProgram
		}
	}
	platforms := map[string]string{}
	for _, t := range chosen {
		platforms[npmBroker+t.npmSuffix()] = version
	}
	return p.npmPackage(npmLauncherFile, files, npmManifest{
		Name: npmBroker, Description: brokerSummary, Engines: map[string]string{"node": ">=26"},
		Main: "index.cjs", Types: "index.d.cts", OptionalDependencies: platforms,
		// Of several commands, npx runs the one that has the package's name without its scope.
		Bin: map[string]string{"broker": "fitzd.cjs", "fitzd": "fitzd.cjs", "fitz": "fitz.cjs"},
	})
}

// npmPackage completes a manifest, and packs it with the files, the licences and the README.
func (p brokerPacker) npmPackage(name string, files []file, m npmManifest) (file, error) {
	legal, err := p.legal()
	if err != nil {
		return file{}, err
	}
	m.Version, m.License, m.Homepage, m.GitHead = version, "Apache-2.0", languages.Repository, p.source.commit
	manifest, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return file{}, err
	}
	files = slices.Concat(files, legal, []file{{"package.json", modeFile, append(manifest, '\n')}, {"README.md", modeFile, p.readme()}})
	content, err := packed(name, below("package", files), p.source.made)
	return file{name, modeFile, content}, err
}

// npmIdentity is what publishing needs of a package.json.
type npmIdentity struct {
	Name, Version, GitHead string
	Private                bool
}

// identifyNpm reads the manifest of a packed npm package.
func identifyNpm(f file) (identity npmIdentity, err error) {
	files, err := unpacked(f.name, f.content)
	if err == nil {
		err = json.Unmarshal(fileNamed(files, "package/package.json").content, &identity)
	}
	if err != nil {
		return identity, fmt.Errorf("%s: %w", f.name, err)
	}
	return identity, nil
}
