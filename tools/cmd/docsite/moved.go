package main

import (
	"errors"
	"fmt"
	"html"
	"strings"
)

// redirectPage sends a browser on at once. The script keeps the anchor, which a refresh would lose.
const redirectPage = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>This page has moved</title>
<meta http-equiv="refresh" content="1; url=%[1]s">
<p>This page has moved to <a href="%[1]s">%[2]s</a>.</p>
<script>location.replace(document.links[0].href + location.hash)</script>
</html>
`

// addRedirects keeps the addresses of renamed and merged pages reachable. Each line of moved has a page's former path
// and its present one.
func addRedirects(files map[string]string, moved string) error {
	address := func(page string) string { return strings.TrimSuffix(page, ".md") + ".html" }
	var problems []error
	for line := range strings.Lines(moved) {
		paths := strings.Fields(line)
		switch {
		case len(paths) == 0 || strings.HasPrefix(line, "#"):
		case len(paths) != 2:
			problems = append(problems, fmt.Errorf("moved.txt: %q is not two paths", strings.TrimSpace(line)))
		case files[paths[0]] != "":
			problems = append(problems, fmt.Errorf("moved.txt: %s is still a page", paths[0]))
		case files[paths[1]] == "":
			problems = append(problems, fmt.Errorf("moved.txt: %s is not a page", paths[1]))
		default:
			target := html.EscapeString(relative(paths[0], address(paths[1])))
			files[address(paths[0])] = fmt.Sprintf(redirectPage, target, html.EscapeString(paths[1]))
		}
	}
	return errors.Join(problems...)
}
