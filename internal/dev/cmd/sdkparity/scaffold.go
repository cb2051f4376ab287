package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// scaffolds has a folder for each release, with the files that its fitzgen writes for a new domain.
const scaffolds = "codegen/cmd/fitzgen/testdata/scaffolds"

// writeScaffold records the domain that a release's fitzgen writes. It adds that domain to the checkout.
func (c *command) writeScaffold(ctx context.Context, tree, version string) error {
	folder := path.Join(scaffolds, version)
	if _, err := os.Stat(folder); err == nil {
		fmt.Fprintln(c.out, "kept", folder)
		return nil
	}
	text, err := output(exec.CommandContext(ctx, "go", "-C", tree, "run", "./codegen/cmd/fitzgen", "new", "domain", "counter"))
	if err != nil {
		return err
	}
	partial := filepath.Join(tree, "scaffold") // so that a failure leaves no incomplete record
	for one := range strings.Lines(text) {
		name, written := strings.CutPrefix(strings.TrimSpace(one), "written: ")
		if !written {
			continue
		}
		target := filepath.Join(partial, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(target), 0o755), os.Rename(filepath.Join(tree, name), target)); err != nil {
			return err
		}
	}
	if err := errors.Join(os.MkdirAll(scaffolds, 0o755), os.Rename(partial, folder)); err != nil {
		return fmt.Errorf("recording the scaffold: %w\n%s", err, text)
	}
	fmt.Fprintln(c.out, "wrote", folder)
	return nil
}
