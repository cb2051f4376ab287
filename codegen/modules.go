package codegen

import (
	"path"
	"regexp"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

// moduleSyntax is how generated modules import and declare top-level names, by file extension. In these languages the
// operations, limits, grammars and helpers that a module uses share one scope.
var moduleSyntax = map[string]struct {
	language             string
	imports, declaration *regexp.Regexp
}{
	".ts": {
		"TypeScript",
		regexp.MustCompile(`(?m)^import \{([^}]*)\}`),
		regexp.MustCompile(`(?m)^(?:export )?(?:const|function) (\w+)`),
	},
	".py": {
		"Python",
		regexp.MustCompile(`(?m)^from \S+ import (\([^)]*|.*)`),
		regexp.MustCompile(`(?m)^(?:class (\w+)[(:]|def (\w+)\(|(\w+): (?:Final|TypeAlias)\b)`),
	},
}

// checkModules reports a name that a generated module declares twice.
// It reads the output because the backends derive names (queueRoutes, queueFeed) that any part could have too.
func checkModules(p *descriptor.Protocol, files []output.File) error {
	for _, file := range files {
		syntax, known := moduleSyntax[path.Ext(file.Path)]
		if !known || file.Origin != output.FromPrinter {
			continue
		}
		var names []string
		for _, match := range syntax.imports.FindAllStringSubmatch(string(file.Content), -1) {
			names = append(names, importedNames(match[1])...)
		}
		for _, match := range syntax.declaration.FindAllStringSubmatch(string(file.Content), -1) {
			names = append(names, strings.Join(match[1:], ""))
		}
		scope := map[string]bool{}
		for _, name := range names {
			if scope[name] {
				return descriptor.Errorf(placeOf(p, name), "%s would declare %s twice in generated/%s; rename one of the parts",
					syntax.language, name, file.Path)
			}
			scope[name] = true
		}
	}
	return nil
}

// importedNames returns the local names of an import list such as "a, type B, c as d".
func importedNames(list string) (names []string) {
	for item := range strings.SplitSeq(strings.TrimPrefix(list, "("), ",") {
		if words := strings.Fields(item); len(words) > 0 {
			names = append(names, words[len(words)-1])
		}
	}
	return names
}

// placeOf returns the place of the operation or record from which a generated name comes.
func placeOf(p *descriptor.Protocol, name string) model.Pos {
	for _, d := range p.Domains {
		for _, op := range d.Operations {
			if fold(d.Full(op.Name)) == fold(name) {
				return op.Pos
			}
		}
		for _, r := range d.Records {
			if fold(r.Full()) == fold(name) {
				return r.Pos
			}
		}
	}
	return p.SDK.Pos
}
