package builder

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/internal/input"
)

// nameBytesMax leaves room for the suffix of .NET's second package within NuGet's 100 bytes. It is also Cargo's limit.
const nameBytesMax = 64

// renaming is how an SDK's package gets another name. Wherever a language allows it, programs import the SDK by the
// same name as before, so that the guides and the code that is generated from contracts still apply.
type renaming struct {
	form    *regexp.Regexp
	example string
	edits   []edit
}

// edit replaces text in the generated files whose path starts with a prefix. In the new text, NAME is the new name.
type edit struct{ prefix, old, new string }

var renamings = map[string]renaming{
	"typescript": {regexp.MustCompile(`^(@[a-z0-9][a-z0-9._-]*/)?[a-z0-9][a-z0-9._-]*$`), `"@acme/fitz"`, []edit{
		{"typescript/package.json", `"name": "@fitzwire/client"`, `"name": "NAME"`},
		{"typescript/README.md", "@fitzwire/client", "NAME"},
		{"typescript/examples/", "@fitzwire/client", "NAME"},
	}},
	"python": {regexp.MustCompile(`^[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?$`), "acme-fitz", []edit{
		{"python/pyproject.toml", `name = "fitzwire"`, `name = "NAME"`},
		{"python/README.md", "pip install fitzwire`", "pip install NAME`"},
		{"python/src/", `version("fitzwire")`, `version("NAME")`},
		// The advice to install an extra would otherwise replace this SDK with the stock one.
		{"python/", `pip install "fitzwire[`, `pip install "NAME[`},
	}},
	"rust": {regexp.MustCompile(`^[A-Za-z][\w-]*$`), "acme-fitz", []edit{
		{"rust/Cargo.toml", "[package]\nname = \"fitzwire\"", "[lib]\nname = \"fitzwire\"\n\n[package]\nname = \"NAME\""},
		{"rust/README.md", "cargo add fitzwire ", "cargo add NAME "},
	}},
	"dotnet": {regexp.MustCompile(`^\w+([.-]\w+)*$`), "Acme.Fitz", []edit{
		{"dotnet/src/Fitzwire.Client/Gen/Package.props", "<PackageId>Fitzwire.Client<", "<PackageId>NAME<"},
		{"dotnet/src/Fitzwire.Extensions.DependencyInjection/", "<PackageId>Fitzwire.Extensions.", "<PackageId>NAME.Extensions."},
		{"dotnet/README.md", "package Fitzwire.Client", "package NAME"},
	}},
}

// setPackages reads the value of the key packages.
func (c *Config) setPackages(value *yaml.Node) error {
	if value.Kind != yaml.MappingNode && value.Tag != "!!null" {
		return errors.New("packages must map languages to names, as in {python: acme-fitz}")
	}
	c.Packages = map[string]string{}
	languages := slices.Sorted(maps.Keys(renamings))
	for pair := range slices.Chunk(value.Content, 2) {
		language, name := pair[0].Value, scalar(pair[1])
		switch how, known := renamings[language]; {
		case language == "go":
			return fmt.Errorf("packages: the Go SDK is part of the module %s; select yours with a replace directive in go.mod", fitzModule)
		case !known:
			if suggestion := input.Suggestion(language, languages); suggestion != "" {
				return fmt.Errorf("packages: unknown language %q%s", language, suggestion)
			}
			return fmt.Errorf("packages: unknown language %q; the languages are %s", language, strings.Join(languages, ", "))
		case c.Packages[language] != "":
			return fmt.Errorf("packages: %s is listed twice", language)
		case len(name) > nameBytesMax:
			return fmt.Errorf("packages: the name for %s is longer than %d characters", language, nameBytesMax)
		case !how.form.MatchString(name):
			return fmt.Errorf("packages: %q is not a name for %s, such as %s", pair[1].Value, language, how.example)
		}
		c.Packages[language] = name
	}
	return nil
}

// RenamePackages returns the generated files with the package names of ConfigFile.
func (r *Repository) RenamePackages(generated []output.File) ([]output.File, error) {
	files := slices.Clone(generated)
	for _, language := range slices.Sorted(maps.Keys(r.config.Packages)) {
		for _, e := range renamings[language].edits {
			if !e.apply(files, r.config.Packages[language]) {
				return nil, fmt.Errorf("%s: cannot rename the package for %s, because generated/%s of the source %s lacks %q",
					ConfigFile, language, e.prefix, r.config.source(), e.old)
			}
		}
	}
	return files, nil
}

// apply changes the files, and reports whether any had the old text.
func (e edit) apply(files []output.File, name string) (found bool) {
	for i, f := range files {
		if strings.HasPrefix(f.Path, e.prefix) && bytes.Contains(f.Content, []byte(e.old)) {
			files[i].Content = bytes.ReplaceAll(f.Content, []byte(e.old), []byte(strings.Replace(e.new, "NAME", name, 1)))
			found = true
		}
	}
	return found
}
