package lines

import "strings"

// Select returns a prelude for a contract with or without free JSON. The lines between "//if json" and
// "//else" are only for the former, and those between "//else" and "//end" only for the latter. The
// second part is optional.
func Select(prelude string, hasJSON bool) string {
	var b strings.Builder
	keep := true
	for line := range strings.Lines(prelude) {
		switch strings.TrimSpace(line) {
		case "//if json":
			keep = hasJSON
		case "//else":
			keep = !hasJSON
		case "//end":
			keep = true
		default:
			if keep {
				b.WriteString(line)
			}
		}
	}
	return b.String()
}
