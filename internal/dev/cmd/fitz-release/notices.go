package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// noticesFile is committed, so that it is found in the tree, and is in every archive.
const noticesFile = "THIRD_PARTY_NOTICES.md"

// ownModules are dependencies of fitz-connect, but not the work of others.
var ownModules = []string{"github.com/fitzwire/fitz", "github.com/fitzwire/fitz/tools/zmq"}

// election is the choice among the licences that a module offers.
type election struct {
	offered, chosen string
	file            string // contains the chosen licence, whose terms are checked like any other's
}

// elected lists the modules that offer a choice of licences.
var elected = map[string]election{
	"github.com/eclipse/paho.golang": {offered: "EPL-2.0 or EDL-1.0", chosen: "EDL-1.0", file: "edl-v10"},
}

// noticesCommand compares the committed notices with the modules in use.
type noticesCommand struct {
	Write bool `help:"Write the file instead."`
}

// Run compares or writes.
func (c *noticesCommand) Run(s *session) error {
	text, err := notices(s.ctx, s.root)
	if err != nil {
		return err
	}
	name := filepath.Join(s.root, noticesFile)
	if c.Write {
		return os.WriteFile(name, []byte(text), 0o644)
	}
	committed, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	if string(committed) != text {
		return fmt.Errorf("%s does not fit the modules in use; ./task gen:notices writes it", noticesFile)
	}
	return nil
}

// part is the work of others in the programs, with the texts that must go with it.
type part struct {
	name, version string
	texts         []licenceText
}

// licenceText is one file.
type licenceText struct {
	name, text string
	ids        []string // none for a notice
}

// listed is the description of a package by the Go tool.
type listedPackage struct {
	ImportPath string
	Dir        string
	Standard   bool
	Module     *struct {
		Path, Version, Dir string
		Main               bool
		Replace            *struct{ Path string }
	}
}

// notices is the text of the notices file: everything that is linked into a program of any target.
func notices(ctx context.Context, root string) (string, error) {
	packages, err := linked(ctx, root)
	if err != nil {
		return "", err
	}
	goroot, err := output(ctx, root, nil, "go", "env", "GOROOT")
	if err != nil {
		return "", err
	}
	parts, err := partsOf(packages)
	if err != nil {
		return "", err
	}
	std := part{name: "Go standard library and runtime"}
	if std.texts, err = texts(goroot, goroot); err != nil {
		return "", fmt.Errorf("standard library of Go: %w", err)
	}
	return written(append([]part{std}, parts...)), nil
}

// linked are the packages of others in the programs, for all targets together.
func linked(ctx context.Context, root string) ([]listedPackage, error) {
	var mu sync.Mutex
	found := map[string]listedPackage{}
	var wrong []error
	var running sync.WaitGroup
	places := make(chan struct{}, runtime.NumCPU())
	for _, t := range targets {
		running.Go(func() {
			places <- struct{}{}
			defer func() { <-places }()
			packages, err := linkedFor(ctx, root, t)
			mu.Lock()
			defer mu.Unlock()
			wrong = append(wrong, err)
			for _, p := range packages {
				found[p.Dir] = p // two programs may have different versions of a package
			}
		})
	}
	running.Wait()
	if err := errors.Join(wrong...); err != nil {
		return nil, err
	}
	var all []listedPackage
	for _, p := range found {
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b listedPackage) int {
		return cmp.Or(strings.Compare(a.ImportPath, b.ImportPath), strings.Compare(a.Dir, b.Dir))
	})
	return all, nil
}

func linkedFor(ctx context.Context, root string, t target) ([]listedPackage, error) {
	text := ""
	for _, m := range goModules() {
		args := append([]string{"list", "-deps", "-tags", m.tags, "-json=ImportPath,Dir,Standard,Module"}, m.packages...)
		more, err := output(ctx, filepath.Join(root, m.folder), t.environment(""), "go", args...)
		if err != nil {
			return nil, err
		}
		text += more
	}
	var all []listedPackage
	for decoder := json.NewDecoder(strings.NewReader(text)); ; {
		var p listedPackage
		if err := decoder.Decode(&p); err == io.EOF {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		if !p.Standard && p.Module != nil && !slices.Contains(ownModules, p.Module.Path) && !p.Module.Main {
			all = append(all, p)
		}
	}
}

// partsOf collects the licence files of modules, and those that are deeper, beside packages that are linked: code that a module has taken over.
func partsOf(packages []listedPackage) ([]part, error) {
	byModule := map[string]*part{}
	seen := map[string]bool{}
	var wrong []error
	for _, p := range packages {
		m := p.Module
		if m.Replace != nil {
			return nil, fmt.Errorf("%s is replaced: its version does not determine the build", m.Path)
		}
		if byModule[m.Dir] == nil {
			byModule[m.Dir] = &part{name: m.Path, version: m.Version}
			if found, err := moduleTexts(m.Path, m.Dir); err != nil {
				wrong = append(wrong, fmt.Errorf("%s %s: %w", m.Path, m.Version, err))
			} else {
				byModule[m.Dir].texts = found
			}
		}
		for dir := p.Dir; dir != m.Dir && len(dir) > len(m.Dir) && !seen[dir]; dir = filepath.Dir(dir) {
			seen[dir] = true
			deeper, err := texts(m.Dir, dir)
			if err != nil && !errors.Is(err, errNoLicence) {
				wrong = append(wrong, fmt.Errorf("%s %s: %w", m.Path, m.Version, err))
			}
			byModule[m.Dir].texts = append(byModule[m.Dir].texts, deeper...)
		}
	}
	var parts []part
	for _, p := range byModule {
		slices.SortStableFunc(p.texts, func(a, b licenceText) int { return cmp.Compare(strings.Count(a.name, "/"), strings.Count(b.name, "/")) })
		parts = append(parts, *p)
	}
	slices.SortFunc(parts, func(a, b part) int {
		return cmp.Or(strings.Compare(a.name, b.name), strings.Compare(a.version, b.version))
	})
	return parts, errors.Join(wrong...)
}

var (
	licenceName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|unlicense)`)
	noticeName  = regexp.MustCompile(`(?i)^notice(\.(txt|md))?$`)
	sourceName  = regexp.MustCompile(`(?i)\.(go|s|c|h)$`)
)

var errNoLicence = errors.New("no licence file")

// moduleTexts are the texts of a module's root, or the one licence that is elected.
func moduleTexts(module, dir string) ([]licenceText, error) {
	choice, found := elected[module]
	if !found {
		return texts(dir, dir)
	}
	content, err := os.ReadFile(filepath.Join(dir, choice.file))
	if err != nil {
		return nil, err
	}
	ids, err := identify(string(content))
	return []licenceText{{name: choice.file, text: string(content), ids: ids}}, err
}

// texts are the licence and notice files of a folder. Each licence must be one that is known, and one must be there.
func texts(module, dir string) ([]licenceText, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var found []licenceText
	licensed := false
	for _, entry := range entries {
		isLicence, isNotice := licenceName.MatchString(entry.Name()), noticeName.MatchString(entry.Name())
		if entry.IsDir() || sourceName.MatchString(entry.Name()) || !isLicence && !isNotice {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		inside, err := filepath.Rel(module, filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, err
		}
		text := licenceText{name: filepath.ToSlash(inside), text: string(content)}
		if isLicence {
			licensed = true
			if text.ids, err = identify(text.text); err != nil {
				return nil, fmt.Errorf("%s: %w", text.name, err)
			}
		}
		found = append(found, text)
	}
	if !licensed {
		return nil, errNoLicence
	}
	return found, nil
}

// written is the file: a table, then every text as it is.
func written(parts []part) string {
	var b bytes.Buffer
	b.WriteString("# Third-party notices\n\nThe programs of Fitz contain the software below. `./task gen:notices` makes this file from the modules that are linked into " +
		"a program of any platform.\n\n| part | version | licences |\n|---|---|---|\n")
	for _, p := range parts {
		var ids []string
		for _, text := range p.texts {
			for _, id := range text.ids {
				if !slices.Contains(ids, id) {
					ids = append(ids, id)
				}
			}
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", p.name, p.version, strings.Join(ids, ", "))
	}
	for _, p := range parts {
		fmt.Fprintf(&b, "\n## %s\n", strings.TrimSpace(p.name+" "+p.version))
		if choice, found := elected[p.name]; found {
			fmt.Fprintf(&b, "\nThis module is offered under %s. Fitz uses it under %s.\n", choice.offered, choice.chosen)
		}
		for _, text := range p.texts {
			fmt.Fprintf(&b, "\n`%s`\n\n", path.Clean(text.name))
			for line := range strings.Lines(strings.TrimRight(text.text, "\n") + "\n") {
				b.WriteString(strings.TrimRight("    "+strings.TrimRight(line, "\r\n"), " \t") + "\n")
			}
		}
	}
	return b.String()
}
