package nametest

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/codegen/output"
)

// notCode matches the comments and strings of a language, by file extension.
var notCode = map[string]*regexp.Regexp{
	".go": regexp.MustCompile("//.*|`[^`]*`|" + quoted),
	".ts": regexp.MustCompile(`//.*|(?s:/\*.*?\*/)|'(?:[^'\\\n]|\\.)*'|` + quoted),
	".py": regexp.MustCompile(`#.*|(?s:"""(?:[^\\]|\\.)*?""")|` + quoted),
	".rs": regexp.MustCompile(`//.*|` + quoted),
	".cs": regexp.MustCompile(`//.*|` + quoted),
}

const quoted = `"(?:[^"\\\n]|\\.)*"`

var (
	identifier = regexp.MustCompile(`\b_*([A-Za-z]\w*)`)
	// ownMember is a member that a class or its methods refer to, or that Rust declares.
	ownMember = regexp.MustCompile(`\b(?:self\.|this\.|fn )_*([A-Za-z]\w*)`)
	// probedClient is the start of a class that gets the probes' methods.
	probedClient = regexp.MustCompile(`\b(?:class|impl) (?:Queue|Trial)(?:Client|Methods)\b`)
	capital      = regexp.MustCompile(`([^_])([A-Z])`)
)

// count returns how often the code of the files has each name that the pattern's group matches.
func count(files []output.File, pattern *regexp.Regexp) map[string]int {
	counts := map[string]int{}
	for _, f := range files {
		skip := notCode[path.Ext(f.Path)]
		if skip == nil {
			continue
		}
		for _, match := range pattern.FindAllSubmatch(skip.ReplaceAll(f.Content, []byte(" ")), -1) {
			counts[string(match[1])]++
		}
	}
	return counts
}

// harvest returns, as names of a specification, the identifiers that occur more often after a change than before it.
// Those are the ones that the code for the new parts uses.
func harvest(before, after []output.File) (names []string) {
	handWritten := func(f output.File) bool { return f.Origin != output.FromPrinter }
	old := count(slices.DeleteFunc(slices.Clone(before), handWritten), identifier)
	for word, n := range count(slices.DeleteFunc(slices.Clone(after), handWritten), identifier) {
		if n > old[word] {
			names = append(names, snake(word))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// clientMembers returns the names that the probed clients use for their own members in some language.
func clientMembers(files []output.File) (names []string) {
	files = slices.DeleteFunc(slices.Clone(files), func(f output.File) bool { return !probedClient.Match(f.Content) })
	for _, word := range slices.Sorted(maps.Keys(count(files, ownMember))) {
		names = append(names, snake(word))
	}
	return names
}

// snake returns the name of a specification that some backend spells as the identifier. Each capital starts a word, so
// that toJSON becomes to_j_s_o_n.
func snake(word string) string {
	if word != strings.ToUpper(word) {
		for capital.MatchString(word) {
			word = capital.ReplaceAllString(word, "${1}_$2")
		}
	}
	return strings.ToLower(word)
}

// fold removes from a name what differs between languages.
func fold(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }
