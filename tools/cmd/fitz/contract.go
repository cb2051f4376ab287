package main

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// exitDrift says that generated code or a broker differs from the contract.
const exitDrift = 3

// contractCmds is the group "fitz contract". A command's Run gets it as a second parameter.
type contractCmds struct {
	File string `type:"file" completes:"files" default:"fitz.contract.yaml" placeholder:"FILE" help:"The contract (default fitz.contract.yaml)."`

	Init   contractInitCmd   `cmd:"" help:"Write a small contract, and a JSON Schema for editors."`
	Schema contractSchemaCmd `cmd:"" help:"Print the JSON Schema of contract files."`
	Check  contractCheckCmd  `cmd:"" help:"Report every error in the contract."`
	Gen    contractGenCmd    `cmd:"" help:"Generate the contract's types and handles in one language."`

	Breaking contractBreakingCmd `cmd:"" help:"Compare the contract with an earlier version, and show what would break."`
	Grants   contractGrantsCmd   `cmd:"" help:"Print the permissions that a service needs."`
	AsyncAPI contractAsyncAPICmd `cmd:"" name:"asyncapi" help:"Print the contract as an AsyncAPI 3 document."`
	Plan     contractPlanCmd     `cmd:"" help:"Show how a broker differs from the contract."`
	Apply    contractApplyCmd    `cmd:"" help:"Set up the contract's policies, retention, consumers and schedules."`
}

// load reads the contract of --file. If it has errors, load prints them and fails with exitFindings.
func (g *contractCmds) load(a *app) (*contract.Contract, error) {
	c, found, err := contract.Load(g.File)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%w (name the contract with --file, or create one with "fitz contract init")`, err)
	}
	if err != nil {
		return nil, err
	}
	return c, a.reportFindings(found)
}

// service returns a service of the contract, or an error that suggests the nearest name.
func (g *contractCmds) service(c *contract.Contract, name string) (*contract.Service, error) {
	if service := c.Service(name); service != nil {
		return service, nil
	}
	var names []string
	for _, s := range c.Services {
		names = append(names, s.Name)
	}
	return nil, fmt.Errorf("%s has no service %.64q%s", g.File, name, input.Suggestion(name, names))
}

// reportFindings prints findings, one a line, and fails with exitFindings if there are any.
func (a *app) reportFindings(found findings.List) error {
	if len(found) == 0 {
		return nil
	}
	found = found.Sorted()
	for _, f := range found {
		var err error
		if a.json {
			err = a.printJSON(a.stdout, contractFindingObject(f))
		} else {
			_, err = fmt.Fprintln(a.stderr, display.Text(f.String()))
		}
		if err != nil {
			break // the exit code still reports them
		}
	}
	return &failure{code: exitFindings, err: fmt.Errorf("%s has %s", found[0].Pos.File, counted(uint64(len(found)), "error"))}
}

func contractFindingObject(f findings.Finding) map[string]any {
	return map[string]any{
		"file": f.Pos.File, "line": max(f.Pos.Line, 1), "column": max(f.Pos.Col, 1), "rule": f.Rule, "problem": f.Problem, "fix": f.Mend,
	}
}

type contractCheckCmd struct{}

// Help is the long help text.
func (*contractCheckCmd) Help() string {
	return `Each error is one line, FILE:LINE:COLUMN: RULE: problem; fix, and the exit code is then 100. A contract that passes
compiles in all five languages. Warnings leave the exit code at 0. The command needs no broker.`
}

// Run checks the file, and its names in every language.
func (*contractCheckCmd) Run(a *app, group *contractCmds) error {
	c, err := group.load(a)
	if err != nil {
		return err
	}
	if err := a.reportFindings(checkContractNames(c)); err != nil {
		return err
	}
	warnings := []map[string]any{}
	for _, f := range c.Warnings() {
		warnings = append(warnings, contractFindingObject(f))
		if !a.json {
			a.note("warning: %s", f)
		}
	}
	return a.done(map[string]any{
		"file": group.File, "contract": c.Name, "types": len(c.Types), "entries": len(c.Entries), "warnings": warnings,
	})
}
