package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// The broker's packages bring fitzd and fitz to people who have pip or npm and no Go.
const brokerSummary = "The Fitz broker, fitzd, and its command line tool, fitz."

// brokerPrograms are the programs in those packages.
var brokerPrograms = []string{"fitzd", "fitz"}

// brokerReadme is their README. Its links are relative to the root of the source tree.
//
//go:embed broker.md.in
var brokerReadme []byte

// isBrokerPackage reports whether a file of a release is one of the broker's wheels or npm packages.
func isBrokerPackage(name string) bool {
	return strings.HasPrefix(name, wheelModule+"-") || strings.HasPrefix(name, npmFilePrefix+"-")
}

// brokerPacker makes the broker's packages from a source tree.
type brokerPacker struct {
	root   string
	source source
}

// platform returns a target's wheel and npm package, with the programs that it finds among built.
func (p brokerPacker) platform(t target, built []file) ([]file, error) {
	var carried []file
	for _, program := range brokerPrograms {
		f := fileNamed(built, t.executable(program))
		if len(f.content) == 0 {
			return nil, fmt.Errorf("%s was not built for %s", program, t)
		}
		carried = append(carried, file{f.name, modeProgram, f.content})
	}
	wheel, err := p.wheel(wheelPlatforms[t], carried)
	if err != nil {
		return nil, err
	}
	npm, err := p.npmPlatform(t, carried)
	return []file{wheel, npm}, err
}

// common returns the packages that are for no platform: the npm launcher, and the wheel that pip takes where no other
// fits. That wheel has no programs, and says how to get them when it is used.
func (p brokerPacker) common(chosen []target) ([]file, error) {
	wheel, err := p.wheel(anyPlatform, nil)
	if err != nil {
		return nil, err
	}
	npm, err := p.npmLauncher(chosen)
	return []file{wheel, npm}, err
}

// legal returns the licences that every package carries.
func (p brokerPacker) legal() ([]file, error) { return read(p.root, "LICENSE", "NOTICE", noticesFile) }

func (brokerPacker) readme() []byte { return languages.PackagedReadme(brokerReadme, ".", version) }

// readFolder reads files of one folder of the tree, and names them without it.
func (p brokerPacker) readFolder(folder string, names ...string) ([]file, error) {
	return read(filepath.Join(p.root, filepath.FromSlash(folder)), names...)
}

// verifyBrokerPackages checks that a target's wheel and npm package carry the programs of its archive, and that
// PyPI would accept the wheel.
func verifyBrokerPackages(contents map[string][]byte, t target, archive []file) error {
	for name, folder := range map[string]string{wheelName(wheelPlatforms[t]): wheelScripts, t.npmFile(): "package/bin"} {
		if contents[name] == nil {
			return fmt.Errorf("%s is missing", name)
		}
		files, err := unpacked(name, contents[name])
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		for _, program := range brokerPrograms {
			got := fileNamed(files, path.Join(folder, t.executable(program)))
			want := fileNamed(archive, path.Join(t.folder(), t.executable(program)))
			if got.mode != modeProgram || !bytes.Equal(got.content, want.content) {
				return fmt.Errorf("%s: %s is not the executable of the archive", name, program)
			}
		}
	}
	wheel := wheelName(wheelPlatforms[t])
	if _, err := checkPythonPackage(file{wheel, modeFile, contents[wheel]}); err != nil {
		return fmt.Errorf("%s: %w", wheel, err)
	}
	return nil
}

// brokerFiles returns the names of the broker's packages in a release for these targets. Those for no platform come
// last, which is the order to publish them in: they must not be installed before their platform's package exists.
func brokerFiles(chosen []target) (wheels, npm []string) {
	for _, t := range chosen {
		wheels, npm = append(wheels, wheelName(wheelPlatforms[t])), append(npm, t.npmFile())
	}
	return append(wheels, wheelName(anyPlatform)), append(npm, npmLauncherFile)
}

// requireBrokerFiles fails unless a release has exactly the broker's packages of these targets.
func requireBrokerFiles(contents map[string][]byte, chosen []target) error {
	wanted := slices.Concat(brokerFiles(chosen))
	for _, name := range wanted {
		if contents[name] == nil {
			return fmt.Errorf("%s is missing: run ./task release, or name the release's platforms with --targets", name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		if isBrokerPackage(name) && !slices.Contains(wanted, name) {
			return fmt.Errorf("%s is for a platform that --targets omits", name)
		}
	}
	return nil
}

// packCommand packs programs that are already built, for people who install from a clone.
type packCommand struct {
	Dir string `arg:"" type:"existingdir" help:"Folder that holds fitzd and fitz for this platform, and gets the packages."`
}

// Run replaces the broker's packages in the folder, and prints their paths.
func (c *packCommand) Run(s *session) error {
	host := target{runtime.GOOS, runtime.GOARCH}
	if !slices.Contains(targets, host) {
		return fmt.Errorf("there are packages for %s, not for %s: put %s on PATH instead", listed(targets), host, c.Dir)
	}
	state, err := look(s.ctx, s.root)
	if err != nil {
		return err
	}
	built, err := read(c.Dir, host.executable("fitzd"), host.executable("fitz"))
	if err != nil {
		return err
	}
	packer := brokerPacker{s.root, state}
	files, err := packer.platform(host, built)
	if err != nil {
		return err
	}
	launcher, err := packer.npmLauncher([]target{host})
	if err != nil {
		return err
	}
	// The manual installs *.whl and *.tgz, which must not match the packages of an earlier version.
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if isBrokerPackage(entry.Name()) {
			if err := os.Remove(filepath.Join(c.Dir, entry.Name())); err != nil {
				return err
			}
		}
	}
	for _, f := range append(files, launcher) {
		if err := os.WriteFile(filepath.Join(c.Dir, f.name), f.content, modeFile); err != nil {
			return err
		}
		s.say("%s", filepath.Join(c.Dir, f.name))
	}
	return nil
}
