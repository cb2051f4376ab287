package codegen

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/output"
)

// handWritten tells where each SDK has its hand-written source, and how that declares a type.
var handWritten = []struct {
	dir, extension string
	declaration    *regexp.Regexp
}{
	{"go/fitz", ".go", regexp.MustCompile(`(?m)^(?:type|func) ([A-Z]\w*)`)},
	{"typescript/src", ".ts", regexp.MustCompile(`(?m)^(?:export )?(?:class|interface|type) (\w+)`)},
	{"python/src", ".py", regexp.MustCompile(`(?m)^class (\w+)`)},
	{"rust/src", ".rs", regexp.MustCompile(`(?m)^pub (?:struct|enum|trait|type) (\w+)`)},
	{"dotnet/src", ".cs", regexp.MustCompile(`(?m)^(?:public|internal) [a-z ]*(?:class|record|struct|enum|interface) (\w+)`)},
}

// clientMethod is a hand-written method of the client or a domain's client in Go. The other SDKs have the same ones (sdk:parity).
var clientMethod = regexp.MustCompile(`(?m)^func \(\w+ \*(\w*)Client\) ([A-Z]\w*)\(`)

// ownMembers finds the members that the client has in one language only, by file. A domain's accessor would replace one.
var ownMembers = map[string]*regexp.Regexp{
	"python/src/fitzwire/_client.py":      regexp.MustCompile(`\n    (?:async )?def ([a-z]\w*)\(\s*self`),
	"python/src/fitzwire/sync/_client.py": regexp.MustCompile(`\n    def ([a-z]\w*)\(\s*self`),
}

// checkHandWrittenNames reports a generated method or public type whose name hand-written code of some SDK has taken.
func checkHandWrittenNames(p *descriptor.Protocol, templates fs.FS) error {
	taken := map[string]string{} // the file that has each folded name
	for _, sdk := range handWritten {
		err := fs.WalkDir(templates, sdk.dir, func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.IsDir() && slices.Contains(GenDirs, name):
				return fs.SkipDir
			case entry.IsDir() || path.Ext(name) != sdk.extension || strings.HasSuffix(name, "_test.go") || slices.Contains(GenFiles, name):
				return nil
			}
			content, err := fs.ReadFile(templates, name)
			for _, match := range sdk.declaration.FindAllSubmatch(content, -1) {
				taken[fold(string(match[1]))] = name
			}
			for _, member := range captured(ownMembers[name], content) {
				taken[fold("."+member)] = name
			}
			if sdk.extension == ".go" {
				for _, match := range clientMethod.FindAllSubmatch(content, -1) {
					taken[fold(string(match[1])+"."+string(match[2]))] = name
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	var errs []error
	for _, d := range p.Domains {
		if file := taken[fold("."+d.Name)]; d.Client != nil && file != "" {
			errs = append(errs, descriptor.Remedyf(d.Pos, "rename the domain", "the SDKs' client has a method %s already (%s)", d.Name, file))
		}
	}
	for _, m := range p.Methods() {
		if file := taken[fold(m.Text())]; file != "" {
			return descriptor.Errorf(m.Where("method"), "the SDKs have a method %s already (%s)", m.Text(), file)
		}
	}
	return errors.Join(append(errs, checkTypeNames(p, taken))...)
}

// checkSharedTypes reports a public type that has the name of a generated error class or state, such as QueueError.
// Python would export the new type in its place, so that `except` stops working.
func checkSharedTypes(p *descriptor.Protocol, files []output.File) error {
	taken := map[string]string{} // the file that has each folded name
	for _, file := range files {
		module := strings.ToLower(strings.TrimSuffix(path.Base(file.Path), path.Ext(file.Path)))
		if module != "errors" && module != "names" {
			continue
		}
		for _, sdk := range handWritten {
			if path.Ext(file.Path) != sdk.extension {
				continue
			}
			for _, match := range sdk.declaration.FindAllSubmatch(file.Content, -1) {
				taken[fold(string(match[1]))] = "generated/" + file.Path
			}
		}
	}
	return checkTypeNames(p, taken)
}

// checkTypeNames reports each public type whose folded name some file has taken.
func checkTypeNames(p *descriptor.Protocol, taken map[string]string) error {
	var errs []error
	for _, n := range p.PublicNames() {
		if file := taken[fold(n.Name)]; file != "" {
			errs = append(errs, descriptor.Remedyf(n.Pos, "rename it", "the public type %s needs a name of its own (%s has it)", n.Name, file))
		}
	}
	return errors.Join(errs...)
}

// fold removes from a name what differs between languages.
func fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }
