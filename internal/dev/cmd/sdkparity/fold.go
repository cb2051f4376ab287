package main

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/generated/go/route"
)

var (
	behindAcronym = regexp.MustCompile(`([A-Z])([A-Z][a-z])`)
	behindWord    = regexp.MustCompile(`([a-z0-9])([A-Z])`)
)

// anyScheme matches the name of a domain that has routes.
var anyScheme = strings.Join(slices.Sorted(maps.Keys(route.ByScheme)), "|")

// snake returns a name in the casing of the specification.
func snake(name string) string {
	return strings.ToLower(behindWord.ReplaceAllString(behindAcronym.ReplaceAllString(name, "${1}_$2"), "${1}_$2"))
}

// idiom is a habit of a language, or without one of several. It replaces a part of a name, which is in snake case. A
// name that becomes empty is not compared.
type idiom struct {
	language string
	pattern  *regexp.Regexp
	with     string
}

var re = regexp.MustCompile

// idioms are applied in their order.
var idioms = []idiom{
	// Prefixes and suffixes.
	{"", re(`^fitz_`), ""},
	{"", re(`\.is_`), "."},
	{"typescript", re(`_ms$`), ""},
	{"python", re(`\.aclose$`), ".close"},
	{"python", re(`_$`), ""}, // behind a keyword
	{"dotnet", re(`_async$`), ""},
	{"dotnet", re(`\.get_`), "."},
	{"dotnet", re(`\.dispose$`), ".close"},

	// Errors.
	{"dotnet", re(`exception\b`), "error"},
	{"", re(`\berror_(code|class)s?\b`), "$1"},
	{"", re(`^(class\.\w+)_error$`), "$1"},
	{"dotnet", re(`^class\.fitz_`), "class."},
	{"", re(`^(\w+)_error\.`), "$1."},
	{"", re(`^(class|class\.fitz|outcome\.(none)?)$`), ""}, // the root is the type error; no outcome is no value
	{"go", re(`^(\w+)_of$`), "error.$1"},
	{"go", re(`^\w+_lost$|^(error|\w+_lost)\.err$`), ""}, // a class that is a type, too; the cause

	// Functions that make a value, and the ways to hand options to them.
	{"go", re(`^parse_(\w+)$`), "$1.parse"},
	{"", re(`^(client|connect_options)\.connect$`), "connect"},
	{"", re(`^try_(\w+_options)`), "$1"},
	{"", re(`^(` + anyScheme + `)_(\w+_options)\b`), "$2"}, // Python has only the method's name
	{"python", re(`^stream_options\b`), "call_options"},
	{"", re(`^(update|put|insert|delete|append|writer)_options\b`), "write_options"},
	{"python", re(`^follow_options\b`), "read_options"},
	{"python", re(`^watch_options\b`), "subscribe_options"},
	{"go", re(`^with_`), "connect_options."},
	{"go", re(`^(option|limits|connect_options\.limits)\b`), "connect_options"},
	{"", re(`^(node_connect_|client_|tls_)?options\b`), "connect_options"},
	{"", re(`^connect_options\.tls$`), ""},

	// Enumerations whose values have fields.
	{"", re(`^change_kind\b`), "inventory_change"},

	// What other languages do with syntax or special methods: construct, print, count, iterate, cancel, match.
	{"go", re(`^\w+\.(parse|string|error|log_value|zero|is|unwrap)$`), ""},
	{"typescript", re(`^(\w+\.(parse|to_string|return)|\w+_options\.signal)$`), ""},
	{"rust", re(`^\w+\.(new|as_str|is)$`), ""},
	{"", re(`^(inventory|pager|(notice_)?subscription|stream_reader|updates)\.(len|size|count|empty|all|iter|next)$`), ""},
	{"", re(`^selector\.text$`), ""},
	{"dotnet", re(`^\w+\.(parse|(async_)?enumerator)$`), ""},

	// Constants that are printed beside the defaults.
	{"", re(`^spec\.default_`), "spec."},
	{"", re(`^spec\.(spec_\w+|scheme|\w+_(port|path)|(url|token_file|tls)_env\w*|flow_\w+_message)$`), ""},
}

// fold returns the name of a line without casing and idioms.
func fold(language string, l line) string {
	name := snake(l.name)
	switch l.kind {
	case "error":
		return name
	case "class":
		name = "class." + name
	case "constant":
		name = "spec." + name
	case "value": // the dot in a code is casing, too
		owner, value, _ := strings.Cut(name, ".")
		name = owner + "." + strings.ReplaceAll(value, ".", "_")
	}
	for _, i := range idioms {
		if i.language == "" || i.language == language {
			name = i.pattern.ReplaceAllString(name, i.with)
		}
	}
	// Only the members of a method's options count, because Python has no type for a method without any. The options
	// of a dialer belong to no method.
	if !strings.Contains(name, ".") && strings.HasSuffix(name, "_options") && name != "dial_options" {
		return ""
	}
	return name
}

// present is the cell of a name that has no value.
const present = "x"

// cell returns what must be equal in all languages. It is empty for a default that is nothing, 0 or false.
func cell(language string, l line) string {
	switch l.kind {
	case "error":
		words := strings.Fields(l.detail)
		for i, word := range words {
			words[i] = strings.TrimPrefix(fold(language, line{kind: "class", name: word}), "class.")
		}
		return strings.TrimSuffix(strings.TrimPrefix(strings.Join(words, " "), "0 "), " none")
	case "default", "constant":
		text := strings.ToLower(l.detail)
		if d, err := time.ParseDuration(text); err == nil {
			text = strconv.FormatFloat(d.Seconds(), 'f', -1, 64)
		} else if n, err := strconv.ParseFloat(text, 64); err == nil {
			text = strconv.FormatFloat(n, 'f', -1, 64)
		}
		if text == "none" || text == "0" || text == "false" || text == "{}" {
			return ""
		}
		return text
	}
	return present
}
