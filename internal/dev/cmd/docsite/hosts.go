package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
)

// remoteResources match, by file extension, a reference that makes a browser contact another host without a click.
var remoteResources = map[string]*regexp.Regexp{
	".html": regexp.MustCompile(`<(?:link\b[^<>]*\shref|\w[^<>]*\s(?:src|srcset))=["']?((?:https?:)?//[^"'\s>]+)`),
	".css":  regexp.MustCompile(`(?:url\(|@import\s*)["']?((?:https?:)?//[^"')]+)`),
}

// checkSelfContained reports every script, style, font or image that the built site loads from another host.
func checkSelfContained(site fs.FS) error {
	var problems []error
	err := fs.WalkDir(site, ".", func(name string, entry fs.DirEntry, err error) error {
		remote := remoteResources[path.Ext(name)]
		if err != nil || remote == nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(site, name)
		for _, match := range remote.FindAllSubmatch(content, -1) {
			problems = append(problems, fmt.Errorf("%s loads %s from another host", name, match[1]))
		}
		return err
	})
	return errors.Join(append(problems, err)...)
}
