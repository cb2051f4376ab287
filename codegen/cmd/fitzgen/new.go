package main

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/fitzwire/fitz/codegen"
	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/internal/scaffold"
	"github.com/fitzwire/fitz/codegen/load"
	"github.com/fitzwire/fitz/codegen/overlay"
	"github.com/fitzwire/fitz/codegen/rules"
)

// newCmd groups the commands that write a starting point.
type newCmd struct {
	Domain newDomainCmd `cmd:"" help:"Write a small working domain: spec file, handler, test and conformance scenarios."`
}

type newDomainCmd struct {
	Name string `arg:"" help:"The domain's name and route scheme, in lower-case letters."`
}

// Run implements the command.
func (c *newDomainCmd) Run(a *app) error {
	spec, list, err := load.FS(a.files, a.Spec)
	if err != nil {
		return err
	}
	if len(list) > 0 {
		return a.refuse(list)
	}
	plan, err := scaffold.Domain(a.files, spec, c.Name)
	if err == nil {
		if err = a.checkPlan(plan); err != nil {
			if _, list, _ := a.checked(); len(list) > 0 {
				return a.refuse(list) // the name is not to blame
			}
		}
	}
	if err != nil {
		return &outcome{exitUsage, fmt.Errorf("cannot add the domain %q: %w", c.Name, err)}
	}
	if err := plan.Write(); err != nil {
		return err
	}
	for _, f := range plan.New {
		fmt.Fprintln(a.out, "written:", f.Path)
	}
	fmt.Fprintln(a.out, "changed:", plan.Index.Path)
	fmt.Fprintln(a.log, "next: ./task gen build (docs/development/add-a-domain.md)")
	return nil
}

// checkPlan returns the first problem that check would find once the plan is written.
func (a *app) checkPlan(plan *scaffold.Plan) error {
	tree := overlay.New(a.files)
	for _, f := range append(slices.Clone(plan.New), plan.Index) {
		tree.Put(f.Path, f.Content)
	}
	spec, list, err := load.FS(tree, a.Spec)
	if err != nil {
		return err
	}
	more, err := rules.Check(tree, spec)
	if err != nil {
		return err
	}
	if list = append(list, more...).Sorted(); len(list) > 0 {
		return errors.New(list[0].Problem)
	}
	_, err = codegen.Generate(spec, folder{tree, path.Join(spec.Dir, spec.Tree, "sdk-templates")})
	if found := (*findings.Finding)(nil); errors.As(err, &found) {
		return errors.New(found.Problem)
	}
	return err
}
