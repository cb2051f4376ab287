package languages

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestPackagedReadmeChangesLinksAndNoCode(t *testing.T) {
	const blob, raw = Repository + "/blob/v1.2.3/", Repository + "/raw/v1.2.3/"
	const kept = "[a](#b) [c](https://example.org/d) `e[f](g)`\n```go\nNew[T](x)\n```\n"
	for text, want := range map[string]string{
		kept:                                 kept,
		"[`a`](../../docs/a.md#b) [c](e.py)": "[`a`](" + blob + "docs/a.md#b) [c](" + blob + "generated/x/e.py)",
		"[![a](b.png)](c.md)":                "[![a](" + raw + "generated/x/b.png)](" + blob + "generated/x/c.md)",
		"a\n<!-- in a package:\nnew\n-->\nold\n<!-- end -->\nb": "a\nnew\nb",
	} {
		if got := string(PackagedReadme([]byte(text), "generated/x", "1.2.3")); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestPackagedReadmesLinkToFilesOfTheTag(t *testing.T) {
	const root = "../../.."
	link := regexp.MustCompile(`\]\(([^()\s#]+)[#)]`)
	for _, l := range Table {
		if l.Packing.Commands == nil {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, l.Generated(), "README.md"))
		if err != nil {
			t.Fatal(err)
		}
		packaged := string(PackagedReadme(text, l.Generated(), "1.2.3"))
		links := link.FindAllStringSubmatch(packaged, -1)
		if len(links) == 0 || strings.Contains(packaged, "not published") {
			t.Errorf("%s has no links, or says that it is not published", l.Name)
		}
		for _, found := range links {
			name, ours := strings.CutPrefix(found[1], Repository+"/blob/v1.2.3/")
			if _, err := os.Stat(filepath.Join(root, name)); ours && err != nil || !hasScheme.MatchString(found[1]) {
				t.Errorf("%s links to %s", l.Name, found[1])
			}
		}
	}
}
