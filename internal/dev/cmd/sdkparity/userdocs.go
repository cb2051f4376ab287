package main

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/releases"
)

var (
	// userDocs matches the pages from which users learn Fitz, unless notUserDocs matches too.
	userDocs = regexp.MustCompile(`^(README\.md|generated/(docs/.*|.*/README\.md)|` +
		`docs/([^/]*|(guides|operating|reference)/.*|development/add-a-.*))$`)
	// notUserDocs matches the pages that name what is old, or that describe the project's own checks.
	notUserDocs = regexp.MustCompile(`/(upgrading.*|older-releases|migration|compatibility-guard|performance)\.md$`)

	codeText   = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	identifier = regexp.MustCompile(`\w+`)
	// affixes are what a language adds to a name that a guide gives in Go or in the words of the spec.
	affixes = regexp.MustCompile(`^(err|code|with|get|is)_|_(async|ms|error|exception)$`)
	// implicit matches the members that a program uses through syntax or its standard library, without naming them.
	implicit = regexp.MustCompile(`[^\w)]$|Symbol\.|\.(__\w+__|\.ctor|constructor|op_\w+|Dispose(Async)?|Get(Async)?Enumerator|` +
		`Deconstruct|Equals|ToString|toString|toJSON|next|return|then|String|Error|Unwrap|Is|(Unm|M)arshal\w+)$`)
)

// releasedDocs returns the Markdown files and the generated reference of a release, from the Git history.
func releasedDocs(ctx context.Context, r releases.Release) (fs.FS, error) {
	archive, err := gitOutput(ctx, "archive", "--format=zip", "-0", r.Commit, "--", "*.md", "generated/docs")
	if err != nil {
		return nil, fmt.Errorf("the docs of %s, which need the whole history: %w", r.Version, err)
	}
	return zip.NewReader(strings.NewReader(archive), int64(len(archive)))
}

// shownWords has the stems of all identifiers that the user docs set as code, in a block or in a sentence.
type shownWords map[string]bool

func readShownWords(docs fs.FS) (shownWords, error) {
	words := shownWords{}
	return words, fs.WalkDir(docs, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !userDocs.MatchString(file) || notUserDocs.MatchString(file) {
			return err
		}
		text, err := fs.ReadFile(docs, file)
		for _, code := range codeText.FindAllString(string(text), -1) {
			for _, word := range identifier.FindAllString(code, -1) {
				words[stem(word)] = true
			}
		}
		return err
	})
}

// stem returns what the spellings of a name in all languages have in common.
func stem(word string) string {
	return strings.ReplaceAll(affixes.ReplaceAllString(snake(word), ""), "_", "")
}

// show reports whether a program that follows the docs can notice a difference. The docs rarely name the type of a
// value, so a member counts by its own name, whichever type it belongs to. A type that has changed also counts if it is
// in the signature of a member that counts.
func (w shownWords) show(d difference, released []line) bool {
	if d.kind == "sample" || implicit.MatchString(d.name) || w[stem(lastWord(d.name))] {
		return true
	}
	return len(d.current) > 0 && d.kind != "member" && slices.ContainsFunc(released, func(l line) bool {
		return slices.Contains(identifier.FindAllString(l.detail, -1), lastWord(d.name)) && w[stem(lastWord(l.name))]
	})
}

// lastWord returns the member of Type.member, or the keyword of Type.method(keyword).
func lastWord(name string) string {
	name = strings.TrimSuffix(name, ")")
	return name[strings.LastIndexAny(name, "./(")+1:]
}
