package input

import (
	"fmt"
	"strings"
)

// Clean removes the white space and one pair of quotes around a value. Environment files and cmd.exe leave both.
func Clean(text string) string {
	text = strings.TrimFunc(text, invisible)
	for _, quote := range []string{`"`, "'"} {
		inner, opened := strings.CutPrefix(text, quote)
		inner, closed := strings.CutSuffix(inner, quote)
		if opened && closed && !strings.Contains(inner, quote) {
			return inner
		}
	}
	return text
}

// Bool reads true, yes, on or 1, and false, no, off or 0, in any case.
func Bool(text string) (bool, error) {
	switch strings.ToLower(Clean(text)) {
	case "true", "yes", "on", "1":
		return true, nil
	case "false", "no", "off", "0":
		return false, nil
	}
	return false, fmt.Errorf("%q is not true or false", text)
}

// Enum returns the one of values that text spells in any case.
func Enum(text string, values ...string) (string, error) {
	for _, value := range values {
		if strings.EqualFold(Clean(text), value) {
			return value, nil
		}
	}
	return "", fmt.Errorf("%q is not one of %s", text, strings.Join(values, ", "))
}

// Suggestion returns "; did you mean NAME?" for the Nearest name, or "" if there is none.
func Suggestion(name string, known []string) string {
	if nearest := Nearest(name, known); nearest != "" {
		return "; did you mean " + nearest + "?"
	}
	return ""
}

// Nearest returns the known name that a misspelt one most likely means, or "" if none is near.
func Nearest(name string, known []string) string {
	const longest = 100 // beyond any known name; it bounds the cost of comparing
	if len(name) > longest {
		return ""
	}
	name = strings.ToLower(name)
	nearest, least := "", max(len(name)/3, 2)+1
	for _, candidate := range known {
		if d := distance(name, strings.ToLower(candidate)); d < least && d < len(name) {
			nearest, least = candidate, d
		}
	}
	return nearest
}

// distance is the Levenshtein distance in bytes.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
