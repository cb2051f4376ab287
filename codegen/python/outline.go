package python

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// outline is what the generator knows of a hand-written module. It relies on the layout that ruff format produces.
type outline struct {
	imports map[string]imported  // how a generated module gets each name that this one imports, and each of its own types
	bases   map[string]string    // the base classes of each class, in parentheses
	classes map[string][]*header // the methods of each class, except those such as __init__
}

// imported is the two parts of the statement "from module import item".
type imported struct{ module, item string }

// header is a method of a hand-written class.
type header struct {
	name, result string
	decorators   string   // whole lines
	parameters   []string // as they are written, with self and a bare *
	doc, body    string   // as they are written, with their indentation
	isAsync      bool
}

var (
	importStatement = regexp.MustCompile(`(?m)^from (\S+) import (?:\(([^)]*)|(.*))`)
	importItem      = regexp.MustCompile(`(?:\w+ as )?(\w+)`)
	definition      = regexp.MustCompile(`(?m)^(?:class (\w+)|(\w+): TypeAlias)`)
	classStatement  = regexp.MustCompile(`(?m)^class (\w+)(.*):\n((?:(?: .*)?\n)*)`)
	methodStatement = regexp.MustCompile(`(?m)^((?:    @.*\n)*)    (async )?def (_?[a-z]\w*)\((?s:(.*?))\) -> ([^:\n]*):.*\n` +
		`(?: +"""(?s:(.*?))"""\n)?((?:(?:        .*)?\n)*)`)
	parameter  = regexp.MustCompile(`(?:[^,\[(]|\[(?:[^\[\]]|\[[^\]]*\])*\]|\([^)]*\))+`)
	dottedName = regexp.MustCompile(`[\w.]+`)
)

// outline reads a module such as _queue/client. One that does not exist has no classes, and any other error fails the file.
func (f *file) outline(module string) outline {
	o := outline{imports: map[string]imported{}, bases: map[string]string{}, classes: map[string][]*header{}}
	content, err := fs.ReadFile(f.templates, path.Join(path.Dir(Package.GenDir), module+".py"))
	if !errors.Is(err, fs.ErrNotExist) {
		f.err = errors.Join(f.err, err)
	}
	text := strings.ReplaceAll(string(content), "\r\n", "\n")
	for _, match := range importStatement.FindAllStringSubmatch(text, -1) {
		for _, item := range importItem.FindAllStringSubmatch(match[2]+match[3], -1) {
			o.imports[item[1]] = imported{fromGenerated(path.Dir(module), match[1]), item[0]}
		}
	}
	for _, match := range definition.FindAllStringSubmatch(text, -1) {
		o.imports[match[1]+match[2]] = imported{fromGenerated(path.Dir(module), "."+path.Base(module)), match[1] + match[2]}
	}
	for _, class := range classStatement.FindAllStringSubmatch(text, -1) {
		name := class[1]
		o.bases[name] = class[2]
		for _, match := range methodStatement.FindAllStringSubmatch(class[3], -1) {
			h := &header{
				decorators: match[1], isAsync: match[2] != "", name: match[3], result: match[5],
				doc: strings.TrimSpace(match[6]), body: strings.TrimRight(match[7], "\n"),
			}
			for _, p := range parameter.FindAllString(oneLine(match[4]), -1) {
				h.parameters = append(h.parameters, strings.TrimSpace(p))
			}
			o.classes[name] = append(o.classes[name], h)
		}
	}
	return o
}

// method returns a method of a class, or nil.
func (o outline) method(class, name string) *header {
	if i := slices.IndexFunc(o.classes[class], func(h *header) bool { return h.name == name }); i >= 0 {
		return o.classes[class][i]
	}
	return nil
}

// arguments returns what passes a method's parameters on to another one.
func arguments(parameters []string) (passed []string) {
	byKeyword := false
	for _, p := range parameters[1:] {
		name, _, _ := strings.Cut(p, ": ")
		isStarred := strings.HasPrefix(name, "*")
		switch {
		case name == "*", name == "/":
		case byKeyword && !isStarred:
			passed = append(passed, name+"="+name)
		default:
			passed = append(passed, name)
		}
		byKeyword = byKeyword || isStarred
	}
	return passed
}

// adopt returns code of a hand-written module, and gives the file the names that it uses. A capital letter is a TypeVar.
func (f *file) adopt(o outline, code string) string {
	for _, dotted := range dottedName.FindAllString(code, -1) {
		name, _, _ := strings.Cut(dotted, ".")
		switch from, isImported := o.imports[name]; {
		case isImported:
			f.use(from.module, from.item)
		case name == "fitzwire":
			f.use(name, wholeModule)
		case len(name) == 1 && name >= "A" && name <= "Z" && !slices.Contains(f.typeVars, name):
			f.use("typing", "TypeVar")
			f.typeVars = append(f.typeVars, name)
		}
	}
	return code
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// fromGenerated returns how a generated module names a module that another subpackage imports.
func fromGenerated(subpackage, module string) string {
	name := strings.TrimLeft(module, ".")
	if name == module {
		return module
	}
	absolute := path.Join(subpackage, strings.Repeat("../", len(module)-len(name)-1), name)
	absolute = strings.ReplaceAll(absolute, "/", ".")
	if rest, isGenerated := strings.CutPrefix(absolute, "_gen"); isGenerated {
		return "." + strings.TrimPrefix(rest, ".")
	}
	return ".." + absolute
}
