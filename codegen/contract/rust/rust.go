// Package rust generates a contract's Rust module: serde declarations for the SDK's JSON codec, and
// a struct with a method for each handle. The text is as rustfmt's default settings leave it.
package rust

import (
	_ "embed"
	"strings"

	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/internal/lines"
	"github.com/fitzwire/fitz/codegen/internal/wrap"
)

// The fixed parts of a module. Each starts with an empty line.
var (
	//go:embed prelude/object.rs.txt
	objectPrelude string
	//go:embed prelude/union.rs.txt
	unionPrelude string
	//go:embed prelude/json.rs.txt
	jsonPrelude string
	//go:embed prelude/times.rs.txt
	timesPrelude string
)

// file is a module's items, with what they need to have imported.
type file struct {
	lines.Buffer
	usesMap, usesFmt, usesChrono, usesTyped, usesContract bool

	defaults map[*contract.Type]bool // the results of hasDefault
}

// Generate returns the module of types and handles.
func Generate(c *contract.Contract) (contract.File, error) {
	f := &file{defaults: map[*contract.Type]bool{}}
	for _, t := range c.Types {
		f.declare(t)
	}
	if len(c.Entries) > 0 {
		f.handles(c)
	}
	f.readers(c)
	if c.HasJSON() {
		f.WriteString(jsonPrelude)
	}
	if f.usesChrono {
		f.WriteString(timesPrelude)
	}
	return contract.File{Name: moduleName(c) + ".rs", Content: append(f.header(c), f.Bytes()...)}, nil
}

// allowances are the lints that depend on the contract's names, sizes and descriptions, which the
// program's author cannot fix in this file.
const allowances = `// A program may use only part of the contract, which also decides the names and sizes here.
#![allow(dead_code, missing_docs, clippy::pedantic)]
#![allow(clippy::disallowed_names, clippy::enum_variant_names)]
#![allow(clippy::large_enum_variant, clippy::len_without_is_empty)]
#![allow(clippy::should_implement_trait, clippy::too_many_arguments)]
#![allow(clippy::type_complexity, clippy::upper_case_acronyms)]
#![allow(clippy::wrong_self_convention)]`

// header returns the text before the items, which must have been generated.
func (f *file) header(c *contract.Contract) []byte {
	usesSerde := len(c.Types) > 0
	var h file
	h.P("// %s", c.Notice())
	if usesSerde {
		h.P("//\n// This module needs these dependencies:\n//")
		h.lineIf(f.usesContract, "//     cargo add fitzwire")
		h.P("//     cargo add serde --features derive")
		h.lineIf(c.HasJSON(), "//     cargo add serde_json --features preserve_order")
		h.lineIf(f.usesChrono, "//     cargo add chrono --features serde")
	}
	h.P("")
	h.comment("//!", c.Description, "Types and handles of the contract `"+c.Name+"`.")
	h.P("\n%s", allowances)
	h.lineIf(f.usesMap || f.usesFmt, "")
	h.lineIf(f.usesMap, "use std::collections::BTreeMap;")
	h.lineIf(f.usesFmt, "use std::fmt;")
	h.lineIf(usesSerde, "")
	h.lineIf(f.usesChrono, "use chrono::{DateTime, Utc};")
	h.lineIf(f.usesTyped, "use fitzwire::typed;")
	h.lineIf(f.usesContract, "use fitzwire::typed::contract;")
	h.lineIf(usesSerde, "use serde::{Deserialize, Serialize};")
	return h.Bytes()
}

func (f *file) lineIf(needed bool, line string) {
	if needed {
		f.P("%s", line)
	}
}

// comment adds a doc comment: the description as plain text, then paragraphs of Markdown.
func (f *file) comment(marker, description string, markdown ...string) {
	room := width - len(marker) - 1
	text := wrap.Text(lines.Legible(description), room, plainWord)
	for _, paragraph := range markdown {
		if len(text) > 0 {
			text = append(text, "")
		}
		text = append(text, wrap.Text(lines.Legible(paragraph), room, wrap.Verbatim)...)
	}
	for _, line := range text {
		f.P("%s", strings.TrimRight(marker+" "+line, " "))
	}
}
