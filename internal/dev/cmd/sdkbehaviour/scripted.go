package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// script describes how one language's programs run with a given SDK. A released SDK borrows the compiler and the
// third-party packages of today's, so nothing is installed for it.
type script struct {
	extension string
	// build fills the folder into with a release's SDK and its folder examples, from its generated package.
	build func(ctx context.Context, generated, tools, into string) error
	// compile prepares the programs of a side. It may be nil.
	compile func(ctx context.Context, s side) error
	command func(s side, file string) []string
}

// side is a folder with programs that use one SDK. Its paths are absolute.
type side struct {
	dir, sdk string
	tools    string // the folder of today's SDK
}

var scripted = map[string]script{
	"python": {
		extension: ".py",
		build: func(_ context.Context, generated, _, into string) error {
			return copyFolders(generated, into, "src", "examples")
		},
		command: func(s side, file string) []string {
			python := filepath.Join(s.tools, "../../.task/python/bin/python")
			return []string{"env", "PYTHONPATH=" + filepath.Join(s.sdk, "src"), python, filepath.Join(s.dir, file)}
		},
	},
	"typescript": {
		extension: ".ts",
		build:     buildTypeScript,
		compile:   compileTypeScript,
		command: func(s side, file string) []string {
			return []string{"node", filepath.Join(s.dir, "dist", strings.TrimSuffix(file, ".ts")+".js")}
		},
	},
}

func buildTypeScript(ctx context.Context, generated, tools, into string) error {
	if err := os.Symlink(filepath.Join(tools, "node_modules"), filepath.Join(generated, "node_modules")); err != nil {
		return err
	}
	// The release was checked against the types of its own Node, and users install it compiled.
	if err := tsc(ctx, tools, filepath.Join(generated, "tsconfig.esm.json"), "--noCheck"); err != nil {
		return err
	}
	manifest := os.Rename(filepath.Join(generated, "package.json"), filepath.Join(into, "package.json"))
	return errors.Join(manifest, copyFolders(generated, into, "dist/esm", "examples"))
}

// userProject is the configuration of a user's project with strict types.
const userProject = `{
  "compilerOptions": {
    "target": "ES2022", "lib": ["ES2022", "ESNext.Disposable", "DOM", "DOM.AsyncIterable"], "types": ["node"],
    "module": "NodeNext", "strict": true, "skipLibCheck": true, "rootDir": ".", "outDir": "dist"
  },
  "include": ["*.ts"]
}
`

// compileTypeScript installs a copy of the SDK, and checks and compiles the programs. Other packages are found one
// folder up, which a link to the SDK would not allow.
func compileTypeScript(ctx context.Context, s side) error {
	err := os.Symlink(filepath.Join(s.tools, "node_modules"), filepath.Join(s.dir, "../node_modules"))
	if err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	manifest, err := os.ReadFile(filepath.Join(s.sdk, "package.json"))
	if err != nil {
		return err
	}
	installed, project := filepath.Join(s.dir, "node_modules/@fitzwire/client"), filepath.Join(s.dir, "tsconfig.json")
	err = errors.Join(
		copyFolders(s.sdk, installed, "dist/esm"),
		os.WriteFile(filepath.Join(installed, "package.json"), manifest, 0o644),
		os.WriteFile(filepath.Join(s.dir, "package.json"), []byte(`{"type": "module"}`), 0o644),
		os.WriteFile(project, []byte(userProject), 0o644),
	)
	if err != nil {
		return err
	}
	return tsc(ctx, s.tools, project)
}

func tsc(ctx context.Context, tools, project string, flags ...string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(tools, "node_modules/.bin/tsc"), append(flags, "-p", project)...)
	if text, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, text)
	}
	return nil
}
