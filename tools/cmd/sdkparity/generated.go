package main

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// sampleContract has every kind of type and entry. Only add to it: the record has the names of its generated code.
//
//go:embed testdata/contract.yaml
var sampleContract []byte

// nameRules find the public names in generated code, which has one declaration a line. The name is a rule's groups,
// joined with dots. conformance/contracts checks the types, by compiling each release's programs.
type nameRules struct {
	top    *regexp.Regexp // an unindented line that declares a name, or opens a block of that name's members
	member *regexp.Regexp // an indented line in such a block
}

func rules(top, member string) nameRules {
	return nameRules{regexp.MustCompile(top), regexp.MustCompile(member)}
}

var publicNames = map[string]nameRules{
	"go": rules(`^(?:package (\w+)|(const) \(|(?:type|func|var|const) ([A-Z]\w*)|func \((?:\w+ )?\*?([A-Z]\w*)\) ([A-Z]\w*))`,
		`^\t([A-Z]\w*) +[^ :=]`),
	"typescript": rules(`^export (?:interface|type|class|function|const) (\w+)`,
		`^  (?:readonly |get )?'?([a-zA-Z][\w-]*)'?\??(?::.*;\n|\()`),
	"python": rules(`^(?:class ([A-Z]\w*)|([A-Z]\w*)(?::| =))`, `^    (?:def ([a-z]\w*)\(|([a-z]\w*): )`),
	"rust": rules(`^(?:pub (?:struct|enum|type|const|fn) (\w+)|impl (\w+) \{)`,
		`^    (?:pub (?:fn )?(?:r#)?(\w+)|([A-Z]\w*)[,(])`),
	"dotnet": rules(`^(?:namespace (\w+)|public (?:\w+ )*?(?:record|class|enum|interface|struct) (\w+))`,
		`^    (?:public [^=(]*?(\w+)(?:<\w+>)?(?:\(| \{| =>)|([A-Z]\w*),)`),
}

// generatedNames adds the files and the public names that fitz contract gen writes for the sample contract.
func (s *surface) generatedNames(ctx context.Context) error {
	work, err := os.MkdirTemp("", "fitz-generated-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }()
	contract := filepath.Join(work, "contract.yaml")
	if err := os.WriteFile(contract, sampleContract, 0o600); err != nil {
		return err
	}
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", work, "./tools/cmd/fitz")
	if _, err := output(build); err != nil {
		return err
	}
	for language, rules := range publicNames {
		out := filepath.Join(work, language)
		gen := exec.CommandContext(ctx, filepath.Join(work, "fitz"),
			"contract", "gen", "--file", contract, "--language", language, "--out", out)
		if _, err := output(gen); err != nil {
			return fmt.Errorf("the contract tools/cmd/sdkparity/testdata/contract.yaml: %w", err)
		}
		files, err := os.ReadDir(out)
		if err != nil {
			return err
		}
		for _, file := range files {
			code, err := os.ReadFile(filepath.Join(out, file.Name()))
			if err != nil {
				return err
			}
			for _, name := range rules.find(string(code)) {
				s.add("name", "", "fitz contract gen", file.Name(), name)
			}
		}
	}
	return nil
}

// find returns the public names of a file. A member has the form Type.name.
func (r nameRules) find(code string) (names []string) {
	match := func(rule *regexp.Regexp, text string) string {
		groups := rule.FindStringSubmatch(text)
		if groups == nil {
			return ""
		}
		return strings.Join(strings.Fields(strings.Join(groups[1:], " ")), ".")
	}
	const constants = "const" // a block of Go, whose members have no owner
	owner := ""
	for text := range strings.Lines(code) {
		switch {
		case strings.TrimSpace(text) == "" || text == "{\n":
		case text[0] != ' ' && text[0] != '\t':
			owner = match(r.top, text)
			if owner != "" && owner != constants {
				names = append(names, owner)
			}
		case owner != "":
			if member := match(r.member, text); member != "" {
				names = append(names, strings.TrimPrefix(owner+"."+member, constants+"."))
			}
		}
	}
	return names
}
