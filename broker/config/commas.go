package config

import (
	"regexp"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/input"
)

var numberEntry = regexp.MustCompile(`=\s*\d+\s*$`)

// splitValue splits one value of a flag or variable into the items of a setting of type typ. Commas separate items,
// except where they can only be part of an item.
func splitValue(typ, text string) []string {
	items := splitList(text)
	if len(items) < 2 {
		return items
	}
	whole := []string{strings.TrimSpace(text)}
	switch typ {
	case typeList:
		return input.Names(text)
	case typeNumberMap: // acme, inc=1
		if !slices.ContainsFunc(items[:len(items)-1], numberEntry.MatchString) {
			return whole
		}
	case typeTextMap: // idp=https://idp.example/keys?use=a,b
		if slices.ContainsFunc(items, func(item string) bool { return !strings.Contains(item, "=") }) {
			return whole
		}
	}
	return items
}
