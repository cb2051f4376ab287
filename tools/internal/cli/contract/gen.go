package contract

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/codegen/contract"
	files "github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

type genCmd struct {
	Language string `required:"" enum:"go,typescript,python,rust,dotnet" placeholder:"LANGUAGE" help:"One of go, typescript, python, rust and dotnet."`
	Out      string `required:"" type:"file" completes:"files" placeholder:"DIR" help:"The folder of the generated file. It is created if needed."`
	Check    bool   `help:"Write nothing, and exit with 3 if the file is missing or out of date."`
}

// Help is the long help text.
func (*genCmd) Help() string {
	return `The command writes one file, named after the contract, and prints its path. It never overwrites a file that it did not
generate from a contract of the same name. If the contract has errors, it exits with 100.`
}

// Run generates one file, or compares it.
func (cmd *genCmd) Run(a *cli.App, group *Commands) error {
	backend := backends[cmd.Language]
	c, err := group.load(a)
	if err != nil {
		return err
	}
	if err := reportFindings(a, backend.checkNames(c)); err != nil {
		return err
	}
	file, err := backend.generate(c)
	if err != nil {
		return err
	}
	if err := checkOutFolder(cmd.Out, file.Name); err != nil {
		return err
	}
	path := filepath.Join(cmd.Out, file.Name)
	present, err := readGenerated(path, c)
	if err != nil {
		return err
	}
	changed := !bytes.Equal(present, file.Content)
	switch {
	case cmd.Check && changed:
		state := "is out of date"
		if present == nil {
			state = "is missing"
		}
		return &cli.Failure{Code: exitDrift, Err: fmt.Errorf("%s %s: run the command without --check", path, state)}
	case cmd.Check:
		return a.PrintDone(map[string]any{"file": path, "changed": false})
	case changed:
		if err := files.Replace(cmd.Out, files.File{Path: file.Name, Content: file.Content}); err != nil {
			return err
		}
	}
	return a.PrintEither(map[string]any{"file": path, "changed": changed}, path)
}

// readGenerated returns a file that gen has written for the contract, or nil if it does not exist. The
// line ends and the byte order mark that Git or an editor may have added are removed.
func readGenerated(path string, c *contract.Contract) ([]byte, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	text, err := input.Text(content)
	owner, generated := contract.GeneratedFrom(text)
	if err != nil || !generated {
		return nil, fmt.Errorf("%s was not generated from a contract, and stays as it is: move it, or choose another --out", path)
	}
	if owner != c.Name {
		return nil, fmt.Errorf("%s belongs to the contract %.100q, not to %q, and stays as it is: choose another --out, "+
			"or delete the file if you have renamed the contract", path, owner, c.Name)
	}
	return text, nil
}
