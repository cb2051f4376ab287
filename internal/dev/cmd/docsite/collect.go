package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// reference matches a code span, in which nothing is a link, or else the target of a link or an image.
var reference = regexp.MustCompile("`[^`]*`" + `|(\]\(|\b(?:href|src|srcset)=")([^()\s"#]+)`)

// copiedExtensions are those of the files that the site serves unchanged.
var copiedExtensions = []string{".png", ".jpg", ".gif", ".svg", ".json"}

const unsearched = "---\nsearch:\n  exclude: true\n---\n\n"

// A collector gathers the site's files. Pages keep the paths that they have in the repository.
type collector struct {
	tree     fs.FS
	names    sdkNames
	files    map[string]string
	problems []error
}

// collect returns the converted pages and everything that they link to, by path in the site. A linked source file or
// folder becomes a page, so the site needs no hosted repository.
func collect(tree fs.FS) (map[string]string, error) {
	api, err := fs.ReadFile(tree, apiPage)
	if err != nil {
		return nil, err
	}
	c := &collector{tree: tree, names: readNames(string(api)), files: map[string]string{}}
	for _, name := range []string{homePage, indexPage} {
		if _, err := c.add(name); err != nil {
			return nil, err
		}
	}
	return c.files, errors.Join(c.problems...)
}

// add includes a file or folder of the repository, and returns its path in the site.
func (c *collector) add(name string) (string, error) {
	info, err := fs.Stat(c.tree, name)
	if err != nil {
		return "", err
	}
	copied, markdown := slices.Contains(copiedExtensions, path.Ext(name)), path.Ext(name) == ".md"
	staged := name
	if !copied && !markdown {
		staged = strings.ReplaceAll("source/"+name, "/.", "/dot-") + ".md" // Zensical skips hidden files
	}
	if _, seen := c.files[staged]; seen {
		return staged, nil
	}
	c.files[staged] = "" // pages link to each other in cycles
	if info.IsDir() {
		c.files[staged], err = c.folderPage(name, staged)
		return staged, err
	}
	content, err := fs.ReadFile(c.tree, name)
	switch {
	case err != nil:
	case copied:
		c.files[staged] = string(content)
	case markdown:
		c.files[staged], err = c.page(name, string(content))
	default:
		c.files[staged] = sourcePage(name, string(content))
	}
	return staged, err
}

func (c *collector) page(name, text string) (string, error) {
	parts, err := parse(text)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	for i, p := range parts {
		if !p.code {
			parts[i].text = c.relink(name, p)
		}
	}
	c.names.translate(parts)
	return render(parts), nil
}

// relink includes the targets of a line's links, and points the links to source files at their pages.
func (c *collector) relink(page string, line part) string {
	return reference.ReplaceAllStringFunc(line.text, func(found string) string {
		match := reference.FindStringSubmatch(found)
		opening, target := match[1], match[2]
		if target == "" || strings.Contains(target, ":") {
			return found
		}
		name := path.Join(path.Dir(page), target)
		staged, err := c.add(name)
		if err != nil {
			c.problems = append(c.problems, fmt.Errorf("%s:%d: link to %s: %w", page, line.number, target, err))
		}
		if err != nil || staged == name {
			return found
		}
		return opening + relative(page, staged)
	})
}

func relative(from, to string) string { return strings.Repeat("../", strings.Count(from, "/")) + to }

func sourcePage(name, content string) string {
	fence := "```"
	for strings.Contains(content, fence) {
		fence += "`"
	}
	language := strings.TrimPrefix(path.Ext(name), ".")
	return fmt.Sprintf("%s# `%s`\n\n%s%s\n%s\n%[3]s\n", unsearched, name, fence, language, strings.TrimRight(content, "\n"))
}

// folderPage lists a folder. It links only Markdown files, or one link would pull in a whole source tree.
func (c *collector) folderPage(name, staged string) (string, error) {
	entries, err := fs.ReadDir(c.tree, name)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%s# `%s/`\n\nThis folder of the repository contains:\n\n", unsearched, name)
	for _, entry := range entries {
		item := "`" + entry.Name() + "`"
		if path.Ext(entry.Name()) == ".md" {
			page, err := c.add(path.Join(name, entry.Name()))
			if err != nil {
				return "", err
			}
			item = fmt.Sprintf("[%s](%s)", item, relative(staged, page))
		}
		text += "- " + item + "\n"
	}
	return text, nil
}
