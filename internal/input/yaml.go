package input

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"
)

// YAMLKeysMax limits the keys of one mapping of settings. Each unknown key is compared with all known ones for a
// suggestion, so a file without this limit could keep its reader busy for minutes.
const YAMLKeysMax = 4096

// YAMLKeys returns an error if a mapping has more than YAMLKeysMax keys.
func YAMLKeys(mapping *yaml.Node) error {
	if keys := len(mapping.Content) / 2; mapping.Kind == yaml.MappingNode && keys > YAMLKeysMax {
		return fmt.Errorf("has %d keys, and a mapping of settings may have %d", keys, YAMLKeysMax)
	}
	return nil
}

var yamlPrefix = regexp.MustCompile(`^yaml: (line \d+: )?`)

// noBreakSpace follows the colon in text that was copied from a web page.
var noBreakSpace = []byte(":\u00a0")

const causeNoBreakSpace = "a no-break space (U+00A0) after the colon: YAML needs an ordinary space"

// YAMLSyntax returns the line and the cause of the first syntax error in text, or 0 if there is none. The cause quotes
// nothing of text.
//
// The parser names no line for some errors, and the start of the enclosing block for others. So this searches for the
// fewest lines that fail the same way as the whole text.
func YAMLSyntax(text []byte) (line int, cause string) {
	whole := yamlError(text)
	if whole == "" {
		return 0, ""
	}
	lines := bytes.SplitAfter(text, []byte("\n"))
	at := sort.Search(len(lines)-1, func(i int) bool { return yamlError(bytes.Join(lines[:i+1], nil)) == whole })
	cause = yamlPrefix.ReplaceAllString(whole, "")
	switch content := lines[at]; {
	case !utf8.Valid(content):
		cause = "the text is not UTF-8: save it as UTF-8"
	case bytes.HasPrefix(bytes.TrimLeft(content, " "), []byte("```")):
		cause = "this is a Markdown code fence: remove the lines with ```"
	case strings.HasPrefix(cause, "unknown anchor"):
		cause = "anchors and aliases are not supported: quote a text that begins with *" // it could be a secret
	case bytes.HasPrefix(bytes.TrimLeft(content, " "), []byte("\t")):
		cause = "a tab in the indentation: YAML needs spaces"
	case bytes.Contains(content, noBreakSpace):
		return at + 1, causeNoBreakSpace
	case at > 0 && bytes.Contains(lines[at-1], noBreakSpace): // the parser took that line for the start of a value
		return at, causeNoBreakSpace
	case strings.Contains(cause, "escape"), strings.Contains(cause, "hexdecimal"):
		cause += ": put a value with backslashes in single quotes"
	}
	return at + 1, cause
}

// yamlError returns the parser's message for text, or "".
func yamlError(text []byte) string {
	// The parser takes a mark in the first line for none, and then names another line.
	decoder := yaml.NewDecoder(io.MultiReader(strings.NewReader("\n"), bytes.NewReader(text)))
	for {
		switch err := decoder.Decode(new(yaml.Node)); {
		case err == io.EOF:
			return ""
		case err != nil:
			return err.Error()
		}
	}
}
