package builder

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

const allRenamed = `{typescript: "@acme/fitz", python: acme-fitz, rust: acme-rs, dotnet: Acme.Fitz}`

func withPackages(packages string) (*Repository, error) {
	config, err := parseConfig(ConfigFile, []byte("source: fitz\ndomains: []\npackages: "+packages))
	return &Repository{config: config}, err
}

// stockSDKs returns the checkout's generated SDKs, except Go's, with a manifest.
func stockSDKs(t *testing.T) (files []output.File) {
	generated := os.DirFS("../../../generated")
	manifest, err := output.ReadManifest(generated)
	must(t, err)
	for _, entry := range manifest.Files {
		if language, _, _ := strings.Cut(entry.Path, "/"); renamings[language].form != nil {
			content, err := fs.ReadFile(generated, entry.Path)
			must(t, err)
			files = append(files, output.File{Path: entry.Path, Content: content})
		}
	}
	files, err = output.Complete(&model.Spec{}, files)
	must(t, err)
	return files
}

func TestRenamedPackagesKeepTheirImports(t *testing.T) {
	r, err := withPackages(allRenamed)
	must(t, err)
	files, err := r.RenamePackages(stockSDKs(t))
	must(t, err)
	const injection = "Fitzwire.Extensions.DependencyInjection"
	for _, want := range []struct{ path, text string }{
		{"typescript/package.json", `"name": "@acme/fitz"`},
		{"typescript/README.md", "from '@acme/fitz/typed'"},
		{"python/pyproject.toml", `name = "acme-fitz"`},
		{"python/README.md", "\nimport fitzwire\n"},
		{"python/src/fitzwire/otel.py", `pip install "acme-fitz[otel]"`},
		{"rust/Cargo.toml", "[lib]\nname = \"fitzwire\"\n\n[package]\nname = \"acme-rs\"\n"},
		{"dotnet/src/Fitzwire.Client/Gen/Package.props", ">Acme.Fitz<"},
		{"dotnet/src/" + injection + "/" + injection + ".csproj", ">Acme.Fitz.Extensions.DependencyInjection<"},
	} {
		content := files[slices.IndexFunc(files, func(f output.File) bool { return f.Path == want.path })].Content
		if !strings.Contains(string(content), want.text) {
			t.Errorf("%s lacks %s", want.path, want.text)
		}
	}
}

func TestPackageThatCannotBeRenamedIsAnError(t *testing.T) {
	r, err := withPackages("{rust: acme}")
	must(t, err)
	files := slices.DeleteFunc(stockSDKs(t), func(f output.File) bool { return f.Path == "rust/Cargo.toml" })
	if _, err := r.RenamePackages(files); err == nil || !strings.Contains(err.Error(), "generated/rust/Cargo.toml of the source") {
		t.Error(err)
	}
}

func TestInvalidPackagesAreRejected(t *testing.T) {
	longest := strings.Repeat("a", nameBytesMax)
	for _, valid := range []string{"", "{}", "{rust: " + longest + "}"} {
		_, err := withPackages(valid)
		must(t, err)
	}
	for packages, cause := range map[string]string{
		"acme":                     "must map languages to names",
		"{go: acme.example/fitz}":  "replace directive",
		"{pyton: acme}":            "did you mean python?",
		"{cobol: acme}":            "the languages are dotnet, python, rust, typescript",
		"{rust: a, rust: b}":       "rust is listed twice",
		"{rust: a" + longest + "}": "longer than 64",
		"{rust: acme.fitz}":        "is not a name for rust",
		"{rust: [acme]}":           "is not a name for rust",
		"{typescript: Acme}":       "is not a name for typescript",
		"{python: acme-}":          "is not a name for python",
		"{dotnet: a<b}":            "is not a name for dotnet",
	} {
		if _, err := withPackages(packages); err == nil || !strings.Contains(err.Error(), ":3: packages") || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", packages, err)
		}
	}
}
