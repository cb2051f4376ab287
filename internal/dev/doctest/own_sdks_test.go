package doctest

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const buildFilePage = "docs/reference/build-file.md"

// ownSDKs has, by language, a program that prints the name of the counter's client, and a command whose output has
// the name of the installed package.
var ownSDKs = map[string]struct{ program, list, name string }{
	languages.Go: {
		`package main; import ("fmt"; "github.com/fitzwire/fitz/generated/go/fitz"); func main() { fmt.Printf("%T", &fitz.CounterClient{}) }`,
		"cat go.mod", "require github.com/fitzwire/fitz ",
	},
	"typescript": {
		"import '@acme/fitz'; import { counter } from '@acme/fitz/counter'; console.log(String(counter));",
		"npm ls", "@acme/fitz@",
	},
	"python": {"import fitzwire; print(fitzwire.CounterClient)", "pip freeze", "acme-fitz @"},
	"rust":   {`fn main() { println!("{}", std::any::type_name::<fitzwire::CounterClient>()); }`, "cargo tree --depth 1", "acme-fitz v"},
	"dotnet": {"Console.WriteLine(typeof(Fitzwire.CounterClient));", "cat obj/project.assets.json", `"Acme.Fitz/`},
}

// With the commands and the package names of the build file's page, each SDK of a user's repository installs from its
// folder, and has the user's domain.
func TestOwnSDKsInstallFromTheirFolders(t *testing.T) {
	if !*install {
		t.Skip("takes minutes: ./task test:install")
	}
	r := newReader(t)
	r.shell("fitzgen new domain counter --source ../fitz")
	shell(t, r.tree, r.env, `printf %s "$1" >>fitz.build.yaml; fitzgen gen`, guideBlocks(t, buildFilePage, "yaml")[1].Text)
	env := []string{r.sdksVariable()}
	forEachLanguage(t, func(t *testing.T, language string) {
		sdk := ownSDKs[language]
		script := ownSDKScript(t, language) + "\n" + sdk.list
		if out := shell(t, t.TempDir(), env, script, sdk.program); !strings.Contains(out, "CounterClient") || !strings.Contains(out, sdk.name) {
			t.Errorf("want CounterClient and %s:\n%s", sdk.name, out)
		}
	})
}

// sdksVariable returns the environment variable that the page's commands use to find the reader's SDKs.
func (r *reader) sdksVariable() string { return "SDKS=" + filepath.Join(r.tree, ".fitz/src/generated") }

// ownSDKScript returns a script that creates a project, installs an SDK with the page's command, and runs the program
// in its first argument.
func ownSDKScript(t *testing.T, language string) string {
	t.Helper()
	p := projects[language]
	row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(p.heading) + " \\| `(.*SDKS.*)` \\|$").FindStringSubmatch(read(t, buildFilePage))
	if row == nil {
		t.Fatalf("%s has no command for %s", buildFilePage, p.heading)
	}
	return strings.Join([]string{"mkdir quick", "cd quick", p.create, `printf %s "$1" > ` + p.file, row[1], p.run}, "\n")
}
