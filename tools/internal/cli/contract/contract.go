// Package contract is "fitz contract", whose commands check an application's contract file,
// generate code from it and apply it to a broker. The contract's model and generators are in
// codegen/contract.
package contract

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// exitDrift says that generated code or a broker differs from the contract.
const exitDrift = 3

// Commands are the commands of "fitz contract", with their common flag. A command's Run gets them
// as its second parameter.
type Commands struct {
	File string `type:"file" completes:"files" default:"fitz.contract.yaml" placeholder:"FILE" help:"The contract (default fitz.contract.yaml)."`

	Init   initCmd   `cmd:"" help:"Write a small contract, and a JSON Schema for editors."`
	Schema schemaCmd `cmd:"" help:"Print the JSON Schema of contract files."`
	Check  checkCmd  `cmd:"" help:"Report every error in the contract."`
	Gen    genCmd    `cmd:"" help:"Generate the contract's types and handles in one language."`

	Breaking breakingCmd `cmd:"" help:"Compare the contract with an earlier version, and show what would break."`
	Grants   grantsCmd   `cmd:"" help:"Print the permissions that a service needs."`
	AsyncAPI asyncAPICmd `cmd:"" name:"asyncapi" help:"Print the contract as an AsyncAPI 3 document."`
	Plan     planCmd     `cmd:"" help:"Show how a broker differs from the contract."`
	Apply    applyCmd    `cmd:"" help:"Set up the contract's policies, retention, consumers and schedules."`
}

// load reads the contract of --file. If it has errors, load prints them and fails with cli.ExitFindings.
func (g *Commands) load(a *cli.App) (*contract.Contract, error) {
	c, found, err := contract.Load(g.File)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%w (name the contract with --file, or create one with "fitz contract init")`, err)
	}
	if err != nil {
		return nil, err
	}
	return c, reportFindings(a, found)
}

// service returns a service of the contract, or an error that suggests the nearest name.
func (g *Commands) service(c *contract.Contract, name string) (*contract.Service, error) {
	if service := c.Service(name); service != nil {
		return service, nil
	}
	var names []string
	for _, s := range c.Services {
		names = append(names, s.Name)
	}
	return nil, fmt.Errorf("%s has no service %.64q%s", g.File, name, input.Suggestion(name, names))
}

// reportFindings prints findings, one a line, and fails with cli.ExitFindings if there are any.
func reportFindings(a *cli.App, found findings.List) error {
	if len(found) == 0 {
		return nil
	}
	found = found.Sorted()
	for _, f := range found {
		var err error
		if a.JSON {
			err = a.PrintJSON(a.Stdout, contractFindingObject(f))
		} else {
			_, err = fmt.Fprintln(a.Stderr, display.Text(f.String()))
		}
		if err != nil {
			break // the exit code still reports them
		}
	}
	return &cli.Failure{Code: cli.ExitFindings, Err: fmt.Errorf("%s has %s", found[0].Pos.File, display.Counted(uint64(len(found)), "error"))}
}

func contractFindingObject(f findings.Finding) map[string]any {
	return map[string]any{
		"file": f.Pos.File, "line": max(f.Pos.Line, 1), "column": max(f.Pos.Col, 1), "rule": f.Rule, "problem": f.Problem, "fix": f.Mend,
	}
}

type checkCmd struct{}

// Help is the long help text.
func (*checkCmd) Help() string {
	return `Each error is one line, FILE:LINE:COLUMN: RULE: problem; fix, and the exit code is then 100. A contract that passes
compiles in all five languages. Warnings leave the exit code at 0. The command needs no broker.`
}

// Run checks the file, and its names in every language.
func (*checkCmd) Run(a *cli.App, group *Commands) error {
	c, err := group.load(a)
	if err != nil {
		return err
	}
	if err := reportFindings(a, checkNames(c)); err != nil {
		return err
	}
	warnings := []map[string]any{}
	for _, f := range c.Warnings() {
		warnings = append(warnings, contractFindingObject(f))
		if !a.JSON {
			a.Note("warning: %s", f)
		}
	}
	return a.PrintDone(map[string]any{
		"file": group.File, "contract": c.Name, "types": len(c.Types), "entries": len(c.Entries), "warnings": warnings,
	})
}
