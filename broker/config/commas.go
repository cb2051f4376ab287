package config

import (
	"regexp"
	"slices"
	"strings"
)

var (
	attribute   = regexp.MustCompile(`^\s*[A-Za-z][A-Za-z0-9.-]*=`) // starts a distinguished name such as CN=idp,O=acme
	numberEntry = regexp.MustCompile(`=\s*\d+\s*$`)
)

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
		return splitNames(text)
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

// splitNames splits at commas, but keeps a distinguished name whole: its parts must not become issuers or audiences.
// A distinguished name extends to the next URL or to the end.
func splitNames(text string) []string {
	var items []string
	for part := range strings.SplitSeq(text, ",") {
		last := len(items) - 1
		startsURL := strings.Contains(part, "://") && !attribute.MatchString(part)
		switch {
		case strings.TrimSpace(part) == "":
		case last >= 0 && attribute.MatchString(items[last]) && !startsURL:
			items[last] += "," + part
		default:
			items = append(items, part)
		}
	}
	for i, item := range items {
		items[i] = strings.TrimSpace(item)
	}
	return items
}
