package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"unicode"
)

const (
	homePage  = "README.md"
	indexPage = "docs/README.md"
)

// indexEntry matches a section's heading, or a link to a whole page.
var indexEntry = regexp.MustCompile(`(?m)^## (.+)$|\[([^\]]+)\]\(([^():]+\.md)\)`)

// navigation returns the configuration's nav, which mirrors the manual's index. A page below docs that the index
// omits is an error.
func navigation(tree fs.FS) (string, error) {
	index, err := fs.ReadFile(tree, indexPage)
	if err != nil {
		return "", err
	}
	nav := fmt.Sprintf("nav:\n- Overview: %s\n- Contents: %s\n", homePage, indexPage)
	listed, indentation := map[string]bool{homePage: true, indexPage: true}, ""
	for _, match := range indexEntry.FindAllStringSubmatch(string(index), -1) {
		section, page := match[1], path.Join(path.Dir(indexPage), match[3])
		if section != "" {
			nav += fmt.Sprintf("- %q:\n", section)
			indentation = "  "
		} else if !listed[page] {
			nav += fmt.Sprintf("%s- %q: %q\n", indentation, title(match[2]), page)
			listed[page] = true
		}
	}
	var problems []error
	err = fs.WalkDir(tree, path.Dir(indexPage), func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".md" && !listed[name] {
			problems = append(problems, fmt.Errorf("%s does not list %s", indexPage, name))
		}
		return err
	})
	return nav, errors.Join(append(problems, err)...)
}

// title capitalizes a link's text, unless it begins with code.
func title(text string) string {
	letters := []rune(text)
	letters[0] = unicode.ToUpper(letters[0])
	return strings.Join(strings.Fields(strings.ReplaceAll(string(letters), "`", "")), " ")
}
