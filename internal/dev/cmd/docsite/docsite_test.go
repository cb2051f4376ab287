package main

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

// ticks lets the cases write a backtick as an apostrophe.
var ticks = strings.NewReplacer("'", "`").Replace

func treeOf(files map[string]string) fstest.MapFS {
	tree := fstest.MapFS{homePage: {}, indexPage: {}, apiPage: {}}
	for name, text := range files {
		tree[name] = &fstest.MapFile{Data: []byte(ticks(text))}
	}
	return tree
}

func TestConversion(t *testing.T) {
	const (
		pair = "'''go run\na\n'''\n\n'''csharp\nb\n'''\n"
		tabs = "===! \"Go\"\n\n    '''go\n    a\n    '''\n\n=== \".NET\"\n\n    '''csharp\n    b\n    '''\n"
	)
	for name, c := range map[string]struct{ page, want string }{ // no want: the page stays as it is
		"adjacent fences":        {pair + "\nText", tabs + "\nText"},
		"a repeated language":    {pair + "\n" + pair, tabs + "\n" + tabs},
		"CRLF":                   {strings.ReplaceAll(pair, "\n", "\r\n"), tabs},
		"a lone marked fence":    {"'''go excerpt\na\n'''", "'''go\na\n'''"},
		"a rustdoc attribute":    {"'''rust,no_run\na\n'''", "'''rust\na\n'''"},
		"prose between fences":   {page: "'''go\n'''\n\nOr:\n\n'''ts\n'''"},
		"a program's output":     {page: "'''go\n'''\n\n'''text\n'''"},
		"Markdown in a fence":    {page: "''''md\n" + pair + "## Go\n## Rust\n- a\n  b\n''''"},
		"sections of two levels": {page: "### Go\n\na\n\n## Rust\n\nb"},
		"sections": {
			"## Go\n\na\n\n## Python\n\n'''python\n# b\n'''\n\n## Next",
			"===! \"Go\"\n\n    a\n\n=== \"Python\"\n\n    '''python\n    # b\n    '''\n\n## Next",
		},
		"a fence in a list":    {"1. a\n\n   '''sh\n   b\n   '''\n2. c", "1. a\n\n    '''sh\n    b\n    '''\n\n2. c"},
		"a nested list":        {"- a\n  - b\n    c\n- d", "- a\n    - b\n        c\n- d"},
		"a list after prose":   {"a:\n- b\n- c", "a:\n\n- b\n- c"},
		"bars in a table cell": {`| 'a\|b' \| c |`, `| 'a|b' \| c |`},
	} {
		parts, err := parse(ticks(c.page))
		if got, want := render(parts), ticks(cmp.Or(c.want, c.page)); err != nil || got != want {
			t.Errorf("%s: %v\n got %q\nwant %q", name, err, got, want)
		}
	}
}

func TestLinkedFilesJoinTheSite(t *testing.T) {
	const kept = `[a](../README.md#a) [b](#b) [c](https://example.org/c) '[d](no.md)' <source srcset="e.svg">` + "\n'''\n[f](no.md)\n'''\n"
	files, err := collect(treeOf(map[string]string{
		indexPage:    kept + "['g'](../src/g.go) [src](../src/) [run](../.ci/run)",
		"docs/e.svg": "<svg/>", "src/g.go": "// '''\n", "src/h.md": "[back](../docs/README.md)", "src/unlinked.go": "", ".ci/run": "true",
	}))
	if err != nil || len(files) != 7 {
		t.Fatal(files, err)
	}
	for name, want := range map[string]string{
		indexPage:              kept + "['g'](../source/src/g.go.md) [src](../source/src.md) [run](../source/dot-ci/run.md)",
		"docs/e.svg":           "<svg/>",
		"source/src/g.go.md":   "''''go\n// '''\n''''\n",
		"source/src.md":        "- 'g.go'\n- ['h.md'](../src/h.md)\n",
		"source/dot-ci/run.md": "true",
	} {
		if !strings.Contains(files[name], ticks(want)) {
			t.Errorf("%s lacks %q: %q", name, want, files[name])
		}
	}
}

func TestBrokenPagesFail(t *testing.T) {
	for page, want := range map[string]string{
		"'''\n'''\n[a](no.go)": "README.md:3: link to no.go",
		"[a](../outside.md)":   "README.md:1: link to ../outside.md",
		`<img src="no.png">`:   "README.md:1: link to no.png",
		"\n'''go\n":            "README.md: the code block at line 2 is not closed",
	} {
		if _, err := collect(treeOf(map[string]string{homePage: page})); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", page, err)
		}
	}
}

func TestNavigationMirrorsTheIndex(t *testing.T) {
	nav, err := navigation(treeOf(map[string]string{
		indexPage:   "[API](reference/api.md)\n## Guides\n\n[quick\n  start](a.md), [again](a.md), ['fitz'](../b.md)",
		"docs/a.md": "", "docs/lost.md": "",
	}))
	if !strings.HasSuffix(nav, "- \"Guides\":\n  - \"Quick start\": \"docs/a.md\"\n  - \"fitz\": \"b.md\"\n") {
		t.Error(nav)
	}
	if err == nil || err.Error() != "docs/README.md does not list docs/lost.md" {
		t.Error(err)
	}
}

func TestResourcesOfOtherHostsFail(t *testing.T) {
	for _, c := range []struct {
		name, content string
		remote        bool
	}{
		{"a.html", `<script defer src="https://example.org/a.js">`, true},
		{"a.html", `<link rel="stylesheet" href="//example.org/a.css">`, true},
		{"a.css", `@font-face{src:url(https://example.org/a.woff)}`, true},
		{"a.html", `<a href="https://example.org"><img src="a.png"> &lt;img src="https://example.org"`, false},
	} {
		if err := checkSelfContained(treeOf(map[string]string{c.name: c.content})); (err != nil) != c.remote {
			t.Errorf("%s: %v", c.content, err)
		}
	}
}

func TestProseGetsTheNamesOfEveryLanguage(t *testing.T) {
	names := readNames(ticks(`## Options
| 'Wait' | 'waitMs' | 'wait' | 'wait' | 'Wait' | duration |
| 'Only' | 'only' | – | 'only' | 'Only' | boolean |
## Methods
| 'Send' | 'send' | 'send' | 'send' | 'Send' | route |
| 'Send' | 'send' | 'send' | 'send' | 'Client.SendAsync', 'Client.Other' | route |
| 'Wait' | 'wait' | 'wait' | 'wait' | 'WaitAsync' | id |
`))
	for prose, want := range map[string]string{
		"'Send'":              `<code data-names="Send send send send SendAsync">Send</code>`,
		"'Wait'":              `<code data-names="Wait wait wait wait WaitAsync">Wait</code>`,
		"the option 'Wait'":   `the option <code data-names="Wait waitMs wait wait Wait">Wait</code>`,
		"'Only'":              `<code data-names="Only only Only only Only">Only</code>`,
		"'a'Send'b', 'Other'": "'a'Send'b', 'Other'",
		"## 'Send'":           "## 'Send'",
		"'''\n'Send'\n'''":    "'''\n'Send'\n'''",
	} {
		parts, err := parse(ticks(prose) + "\n" + namesNote + "api.md)")
		if err != nil {
			t.Fatal(err)
		}
		names.translate(parts[:1])
		if parts[0].text != ticks(prose) {
			t.Errorf("%q became %q on a page without the note", prose, parts[0].text)
		}
		names.translate(parts)
		if parts[0].text != ticks(want) {
			t.Errorf("%q became %q, want %q", prose, parts[0].text, want)
		}
	}
}

func TestManualConverts(t *testing.T) {
	tree := os.DirFS("../../../..")
	files, filesErr := collect(tree)
	_, navErr := navigation(tree)
	if err := errors.Join(filesErr, navErr); err != nil {
		t.Fatal(err)
	}
	const keepDead = `<code data-names="KeepDead keepDeadMs keep_dead keep_dead KeepDead">`
	if !strings.Contains(files["docs/guides/job-order.md"], keepDead) {
		t.Errorf("the guide on a queue's policy lacks %s", keepDead)
	}
	for _, guide := range []string{"quickstart", "kv", "streams", "schedules"} {
		for _, label := range labels {
			if !strings.Contains(files["docs/guides/"+guide+".md"], ` "`+label+"\"\n") {
				t.Errorf("%s has no tab %s", guide, label)
			}
		}
	}
}
