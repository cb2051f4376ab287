// Package python generates a contract's Python module: a dataclass, Literal or union for each type,
// a class of handles for each of the two clients, and a codec for each type. The codecs are tables
// that prelude.py interprets, because the SDK's own codec renames no field and checks no integer's size.
package python

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/script"
)

//go:embed prelude.py
var prelude string

// module is a file in the making.
type module struct {
	*contract.Contract
	prelude *script.Prelude
}

// Generate returns the one file of types and handles.
func Generate(c *contract.Contract) (contract.File, error) {
	m := &module{c, script.NewPrelude(prelude)}
	types, handles, codecs := m.types(), m.handles(), m.codecs()
	support := m.prelude.Used()
	if i := slices.IndexFunc(support, func(s string) bool { return strings.HasPrefix(s, "class "+base+":") }); i >= 0 {
		types = slices.Insert(types, 0, support[i]) // a class needs its base at once
		support = slices.Delete(support, i, i+1)
	}
	if len(support) > 0 {
		support[0] = "# The rest of this file converts the types to JSON and back.\n" + support[0]
	}

	var b strings.Builder
	summary := fmt.Sprintf("The types and handles of the Fitz contract %s.", c.Name)
	b.WriteString(block(docstring("", summary, c.Description)...))
	previous := ""
	for _, statement := range slices.Concat(m.imports(block(support...)), types, handles, support, codecs) {
		b.WriteString(gap(previous, statement))
		b.WriteString(statement)
		previous = statement
	}
	notice := "# " + c.Notice() + "\n"
	text := notice + waivers(notice+b.String()) + b.String() + "\n"
	return contract.File{Name: moduleName(c) + ".py", Content: []byte(text)}, nil
}

// gap returns the line breaks between two top-level statements.
func gap(previous, next string) string {
	isDefinition := func(s string) bool {
		return strings.HasPrefix(s, "class ") || strings.HasPrefix(s, "def ") || strings.HasPrefix(s, "@")
	}
	isOneLine := func(s string) bool { return !strings.Contains(s, "\n") }
	switch {
	case isDefinition(previous) || isDefinition(next):
		return "\n\n\n"
	case isOneLine(previous) && isOneLine(next) && strings.HasPrefix(previous, "_") == strings.HasPrefix(next, "_") &&
		strings.Contains(previous, " = ") && !strings.Contains(next, ".fields"):
		return "\n"
	}
	return "\n\n"
}

// waivers turns off the linter's rules that the contract's own text would break: those on line length,
// and on characters that resemble ASCII. RUF100 would report a waiver of a rule that is off anyway.
func waivers(code string) string {
	var rules string
	if script.Widest(code) > width {
		rules += "E501, "
	}
	if !script.IsASCII(code) {
		rules += "RUF001, RUF002, "
	}
	if rules == "" {
		return ""
	}
	return "# ruff: noqa: " + rules + "RUF100\n"
}

// imports returns the groups of imports that the file needs, with this part of the prelude.
func (m *module) imports(support string) []string {
	if len(m.Types) == 0 {
		return nil
	}
	uses := func(text string) bool { return strings.Contains(support, text) }
	group := func(candidates []candidate) string {
		var lines []string
		for _, c := range candidates {
			if c.needed {
				lines = append(lines, c.statement)
			}
		}
		return block(lines...)
	}
	hasHandles := len(m.Entries) > 0
	standard := group([]candidate{
		{"import abc", true},
		{"import builtins", uses("builtins.")},
		{"import contextlib", uses("contextlib.")},
		{"import dataclasses", uses("class _Object")},
		{"import functools", uses("functools.")},
		{"import json", true},
		{"import math", uses("math.")},
		{"import typing", true},
		{"from collections.abc import Callable", true},
		{"from datetime import UTC, datetime", uses("(datetime)")},
	})
	sdk := group([]candidate{
		{"import fitzwire", hasHandles},
		{"import fitzwire.sync", hasHandles},
		{"import fitzwire.typed", hasHandles || uses("fitzwire.typed.")},
		{"import fitzwire.typed.sync", hasHandles},
	})
	groups := []string{"from __future__ import annotations", standard, sdk}
	return slices.DeleteFunc(groups, func(g string) bool { return g == "" })
}

// candidate is an import that a file may need.
type candidate struct {
	statement string
	needed    bool
}
