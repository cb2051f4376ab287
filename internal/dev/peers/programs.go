package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

// errMissing marks a row that this machine lacks a program for.
var errMissing = errors.New("a program is missing")

// The benchmark runs in the root of the source tree, to which these paths are relative.
const (
	programFolder  = "internal/dev/peers/jobs"
	restateFolder  = programFolder + "/restate"
	sdkPython      = ".task/python/bin/python"
	pythonPackages = ".task/peers-python"
	rustTarget     = ".task/peers-rust"
)

// A program is a client in another language. It uses that language's SDK, or a peer's library.
type program struct {
	language string
	builtSDK bool       // it imports the SDK's build output, and does not compile generated/ itself
	install  [][]string // in the root
	command  []string
	prepared bool
}

var (
	nodeProgram = &program{
		language: "typescript", builtSDK: true,
		install: [][]string{
			{"npm", "ci", "--silent", "--ignore-scripts", "--prefix", programFolder},
			{"sdk-templates/typescript/node_modules/.bin/tsc", "-p", programFolder},
		},
		command: []string{"node", programFolder + "/client.js"},
	}
	// restateProgram has a package of its own, so that only its rows download Restate's large server.
	restateProgram = &program{
		language: "typescript", builtSDK: true,
		install: [][]string{
			{"npm", "ci", "--silent", "--ignore-scripts", "--prefix", restateFolder},
			{"sdk-templates/typescript/node_modules/.bin/tsc", "-p", restateFolder},
		},
		command: []string{"node", restateFolder + "/client.js"},
	}
	pythonProgram = &program{
		language: "python", builtSDK: true,
		install: [][]string{{
			sdkPython, "-m", "pip", "install", "--quiet", "--upgrade", "--target", pythonPackages,
			"--requirement", programFolder + "/requirements.txt",
		}},
		command: []string{"env", "PYTHONPATH=" + pythonPackages, sdkPython, programFolder + "/client.py"},
	}
	celeryProgram = &program{
		language: "python", builtSDK: true, install: pythonProgram.install,
		command: []string{"env", "PYTHONPATH=" + pythonPackages, sdkPython, programFolder + "/celery_client.py"},
	}
	flowProgram = &program{
		language: "python", builtSDK: true, install: pythonProgram.install,
		command: []string{"env", "PYTHONPATH=" + pythonPackages, sdkPython, programFolder + "/flow_client.py"},
	}
	rustProgram = &program{
		language: "rust",
		install: [][]string{{
			"cargo", "build", "--quiet", "--locked", "--release", "--target-dir", rustTarget,
			"--manifest-path", programFolder + "/rust/Cargo.toml",
		}},
		command: []string{rustTarget + "/release/fitz-jobs"},
	}
	dotnetProgram = &program{
		language: "dotnet",
		install:  [][]string{{"dotnet", "build", "-c", "Release", programFolder + "/dotnet"}},
		command:  []string{"dotnet", programFolder + "/dotnet/artifacts/bin/Jobs/release/Jobs.dll"},
	}
)

// prepare builds the SDK and installs the peer's library, once in a run. The installation may use both cores.
func (p *program) prepare(ctx context.Context, cores string) error {
	if p.prepared {
		return nil
	}
	language, err := languages.Named(p.language)
	if err != nil {
		return err
	}
	if err := language.Check(ctx); err != nil {
		return fmt.Errorf("%w: %w", errMissing, err)
	}
	root, err := os.Getwd()
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(root, programFolder)); err != nil {
		return fmt.Errorf("run the benchmark in the root of the source tree: %w", err)
	}
	if p.builtSDK {
		if err := language.Prepare(ctx, root, os.Stderr); err != nil {
			return err
		}
	}
	for _, args := range p.install {
		install := exec.CommandContext(ctx, "taskset", append([]string{"-c", cores}, args...)...)
		if out, err := install.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
		}
	}
	p.prepared = true
	return nil
}

// startProgram runs a program on the client's core, connected to a queue of s, and notes the versions that it prints.
func (b *bench) startProgram(p *program, library string, s *server, queue string) (*server, error) {
	if err := b.build(func(ctx context.Context) error { return p.prepare(ctx, b.cores) }); err != nil {
		return nil, err
	}
	_, core, _ := strings.Cut(b.cores, ",")
	client, err := b.spawnOn(core, "", slices.Concat(s.enter, p.command, []string{library, s.Address, queue})...)
	if err != nil {
		return nil, err
	}
	var versions map[string]string
	if err := client.answers.Decode(&versions); err != nil {
		return nil, fmt.Errorf("the %s client did not start: %w", p.language, err)
	}
	maps.Copy(b.versions, versions)
	return client, nil
}
