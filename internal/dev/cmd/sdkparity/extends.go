package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// extends reports whether every use of a recorded line still works with the detail that its name has today.
func extends(surface string, old line, detail string) bool {
	if old.detail == detail || old.detail == "" {
		return true
	}
	if old.kind == "default" || old.kind == "error" || old.kind == "sample" {
		return false
	}
	if old.kind == "minimum" {
		before, oldErr := strconv.ParseInt(old.detail, 10, 64)
		after, newErr := strconv.ParseInt(detail, 10, 64)
		return oldErr == nil && newErr == nil && after <= before
	}
	switch surface {
	case programs:
		return old.kind == "route" && subset(strings.Fields(detail), strings.Fields(old.detail))
	case "typescript":
		return typescriptExtends(old, detail)
	case "python":
		return pythonExtends(old, detail)
	case "rust":
		return rustNames.ReplaceAllString(old.detail, "$1") == rustNames.ReplaceAllString(detail, "$1")
	case "dotnet":
		return dotnetExtends(old, detail)
	}
	return false // in Go even a new variadic parameter breaks method values and the interfaces that callers declare
}

var (
	rustNames  = regexp.MustCompile(`(\(|, )\w+: `) // of parameters, which callers cannot use
	optionName = regexp.MustCompile(`(Options|_options)\.\w+$|\(\w+\)$`)
	dotnetBase = regexp.MustCompile(` : \S+`)
)

func typescriptExtends(old line, detail string) bool {
	before, after := strings.TrimSuffix(old.detail, ";"), strings.TrimSuffix(detail, ";")
	if strings.HasPrefix(before, "type ") {
		oldName, oldType, _ := strings.Cut(before, " = ")
		newName, newType, _ := strings.Cut(after, " = ")
		return oldName == newName && widens(oldType, newType)
	}
	declaration := withoutBases(before)
	if slices.Contains(declaration, "class") || slices.Contains(declaration, "interface") {
		// Inherited members have lines of their own. The base of an error is what programs catch.
		return old.kind != "class" && slices.Equal(declaration, withoutBases(after))
	}
	optional := func(p string) bool {
		name, _, _ := strings.Cut(p, ":")
		return strings.HasSuffix(name, "?") || strings.HasPrefix(name, "...")
	}
	accepts := func(old, new string) bool {
		_, oldType, _ := strings.Cut(old, ": ")
		_, newType, _ := strings.Cut(new, ": ")
		return (optional(new) || !optional(old)) && widens(oldType, newType)
	}
	if oldCall, ok := parseCall(before); ok && len(split(oldCall.head+"()", ':')) == 1 {
		newCall, _ := parseCall(after)
		return newCall.extends(oldCall, accepts, optional)
	}
	return optionName.MatchString(old.name) && accepts(before, after)
}

// withoutBases returns the words of a TypeScript declaration without its extends and implements clauses.
func withoutBases(declaration string) (words []string) {
	base := false
	for _, word := range split(declaration, ' ') {
		switch {
		case word == "extends" || word == "implements":
			base = true
		case base:
			base = strings.HasSuffix(word, ",")
		default:
			words = append(words, word)
		}
	}
	return words
}

func pythonExtends(old line, detail string) bool {
	unquoted := strings.NewReplacer(`'`, "", `"`, "").Replace
	before, after := unquoted(old.detail), unquoted(detail)
	if before == after {
		return true
	}
	if optionName.MatchString(old.name) {
		return widens(before, after)
	}
	oldCall, ok := parseCall(before)
	newCall, _ := parseCall(after)
	keywords := func(p string) bool { return strings.HasPrefix(p, "**") }
	if i := slices.IndexFunc(oldCall.parameters, keywords); i >= 0 { // it is last, so new parameters precede it
		if !slices.Contains(newCall.parameters, oldCall.parameters[i]) {
			return false
		}
		oldCall.parameters = oldCall.parameters[:i]
	}
	optional := func(p string) bool { return strings.HasPrefix(p, "*") || len(split(p, '=')) > 1 }
	accepts := func(old, new string) bool {
		oldName, oldType, _ := strings.Cut(split(old, '=')[0], ": ")
		newName, newType, _ := strings.Cut(split(new, '=')[0], ": ")
		return oldName == newName && (optional(new) || !optional(old)) && widens(oldType, newType)
	}
	return ok && newCall.extends(oldCall, accepts, optional)
}

func dotnetExtends(old line, detail string) bool {
	if old.kind == "type" { // it may get a base class
		return old.detail == dotnetBase.ReplaceAllString(detail, " : System.Object")
	}
	oldCall, ok := parseCall(old.detail)
	newCall, _ := parseCall(detail)
	optional := func(p string) bool { return strings.Contains(p, " = ") }
	accepts := func(old, new string) bool { return old == new || strings.HasPrefix(new, old+" = ") }
	overridable := strings.Contains(oldCall.head, "virtual ")
	return ok && !overridable && newCall.extends(oldCall, accepts, optional)
}

// widens reports whether a union type of Python or TypeScript keeps all its alternatives. An object type among them may
// get optional members.
func widens(old, new string) bool {
	members := func(object string) []string {
		return split(strings.TrimSuffix(strings.TrimPrefix(object, "{"), "}"), ';')
	}
	for _, before := range split(old, '|') {
		kept := slices.ContainsFunc(split(new, '|'), func(after string) bool {
			if !strings.HasPrefix(before, "{") || !strings.HasPrefix(after, "{") {
				return before == after
			}
			required := slices.DeleteFunc(members(after), func(m string) bool { return strings.HasSuffix(split(m, ':')[0], "?") })
			return subset(members(before), members(after)) && subset(required, members(before))
		})
		if !kept {
			return false
		}
	}
	return true
}

// call is a signature, split at its parameter list.
type call struct {
	head, tail string
	parameters []string
}

func parseCall(signature string) (c call, ok bool) {
	open := -1
	for i, depth := range depths(signature) {
		switch {
		case depth > 0:
		case signature[i] == '(' && open < 0:
			open = i
		case signature[i] == ')' && open >= 0:
			return call{signature[:open], signature[i+1:], split(signature[open+1:i], ',')}, true
		}
	}
	return call{head: signature}, false
}

// extends reports whether c accepts the parameters of old, in their order, and adds only optional ones.
func (c call) extends(old call, accepts func(old, new string) bool, optional func(string) bool) bool {
	n := len(old.parameters)
	return c.head == old.head && c.tail == old.tail && len(c.parameters) >= n &&
		slices.EqualFunc(old.parameters, c.parameters[:n], accepts) &&
		!slices.ContainsFunc(c.parameters[n:], func(p string) bool { return !optional(p) })
}

// depths returns for each byte how many pairs of brackets enclose it.
func depths(text string) []int {
	all, depth := make([]int, len(text)), 0
	for i := range len(text) {
		arrow := text[i] == '>' && i > 0 && (text[i-1] == '=' || text[i-1] == '-')
		if strings.IndexByte(")]}>", text[i]) >= 0 && !arrow {
			depth--
		}
		all[i] = depth
		if strings.IndexByte("([{<", text[i]) >= 0 {
			depth++
		}
	}
	return all
}

// split splits text at the separators outside of brackets, and drops empty parts.
func split(text string, separator byte) (parts []string) {
	start := 0
	text += string(separator)
	for i, depth := range depths(text) {
		if text[i] == separator && (depth == 0 || i == len(text)-1) {
			if part := strings.TrimSpace(text[start:i]); part != "" {
				parts = append(parts, part)
			}
			start = i + 1
		}
	}
	return parts
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}
