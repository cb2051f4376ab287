package view

import (
	"regexp"
	"strings"
)

var (
	// statusCode is a number that names a cause, with its label, such as "HTTP 429" or "exit status 2".
	statusCode = regexp.MustCompile(
		`(?i)\b(http(/[\d.]+|[ _]?(error|status))?|status|errno|(status|error|exit|response)[ _]?code)["':= ]+\d{1,3}\b`)
	// errorWord is a mail address, a UUID or any other word. Words are ASCII, because some scripts have no spaces.
	errorWord = regexp.MustCompile(`[\w.+-]+@[\w-]+(\.[\w-]+)+|[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|_?[[:alnum:]]+`)
	// maskRun is what is left of a negative number, a fraction, a time, an address or a list.
	maskRun = regexp.MustCompile(`(\B-)?#(([-+.:]|, ?)#)*`)
)

// randomLetters is the length from which a word without a digit may be an ID.
const randomLetters = 8

// errorPattern returns an error with # in place of its numbers and IDs, so that errors with one cause are equal.
// Status codes stay, because they may be all that tells two causes apart.
func errorPattern(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	var pattern strings.Builder
	from := 0
	for _, code := range statusCode.FindAllStringIndex(text, -1) {
		pattern.WriteString(maskIDs(text[from:code[0]]))
		pattern.WriteString(text[code[0]:code[1]])
		from = code[1]
	}
	return pattern.String() + maskIDs(text[from:])
}

// withCauses appends its causes to an error, because one error such as "fetch failed" may have many causes.
func withCauses(reason, causes string) string {
	if causes == "" {
		return reason
	}
	return reason + " (caused by " + strings.ReplaceAll(causes, "\n", "; ") + ")"
}

// maskIDs replaces every number and ID with #.
func maskIDs(text string) string {
	masked := errorWord.ReplaceAllStringFunc(text, func(match string) string {
		word, prefixed := strings.CutPrefix(match, "_")
		hex := strings.Trim(word, "abcdefABCDEF-") == ""
		mixedCase := word != strings.ToLower(word) && word != strings.ToUpper(word) // as in cus_NffrFeUfNV
		if strings.ContainsAny(word, "0123456789@") || len(word) >= randomLetters && (hex || prefixed && mixedCase) {
			return strings.TrimSuffix(match, word) + "#"
		}
		return match
	})
	return maskRun.ReplaceAllString(masked, "#")
}
