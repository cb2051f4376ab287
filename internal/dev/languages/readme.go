package languages

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// Repository is where the source of a release can be read, under its tag.
const Repository = "https://github.com/fitzwire/fitz"

var (
	// packagedText matches a part of a README that only holds in the repository. Its comment has the packages' text.
	packagedText = regexp.MustCompile(`(?s)<!-- in a package:\s(.*?)\s-->\n.*?<!-- end -->`)
	// codeOrLink matches a fenced block, a code span, an image, or the target of a link.
	codeOrLink = regexp.MustCompile("(?ms)^ *```.*?^ *```$|`[^`\n]+`|" + `(!\[[^\]]*)?\]\(([^()\s]+)\)`)
	hasScheme  = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9+.-]*:`)
)

// PackagedReadme returns the README of a folder of the source tree as a package carries it. Relative links lead
// nowhere on a registry's page or in an installed package, so they become links to the release's tag.
func PackagedReadme(text []byte, folder, version string) []byte {
	text = packagedText.ReplaceAll(text, []byte("$1"))
	return codeOrLink.ReplaceAllFunc(text, func(match []byte) []byte {
		parts := codeOrLink.FindSubmatch(match)
		image, target := string(parts[1]), string(parts[2])
		if target == "" || target[0] == '#' || hasScheme.MatchString(target) {
			return match
		}
		view := "/blob/v"
		if image != "" {
			view = "/raw/v"
		}
		name, anchor, anchored := strings.Cut(target, "#")
		url := Repository + view + version + "/" + path.Join(folder, name)
		if anchored {
			url += "#" + anchor
		}
		return []byte(image + "](" + url + ")")
	})
}

// packageReadme rewrites the README in work, which is a copy of Generated.
func (l *Language) packageReadme(work, version string) error {
	name := filepath.Join(work, "README.md")
	text, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	return os.WriteFile(name, PackagedReadme(text, l.Generated(), version), 0o644)
}
