package host

import (
	"crypto/sha256"
	"fmt"
	"strings"
)

// init prints whom each form of a line in the admin tokens file admits.
func init() {
	const token, other = "0123456789abcdef", "Zm9v+/_-.~0123456789=="
	for _, file := range []string{
		"",
		"# a comment\n\n \t\n",
		"prometheus metrics all " + token,
		"A.b_c@d-9 viewer 2 " + other + "\n",
		"\tann \t operator  1  " + token + " # a comment\r\n",
		strings.Repeat("n", 64) + " admin all " + token + "#comment",
		"ann admin all " + token + "\nann viewer 2 " + other,
	} {
		tokens, err := parseNamedTokens("file", file, 2)
		var admitted []string
		for _, shown := range []string{token, other} {
			if holder, ok := tokens[sha256.Sum256([]byte(shown))]; ok {
				admitted = append(admitted, fmt.Sprintf("%s: %s, %s, family %d", shown, holder.Name, holder.Role, holder.Family))
			}
		}
		result := fmt.Sprintf("admits %q", admitted)
		if err != nil {
			result = err.Error()
		}
		fmt.Printf("sample\tadmin tokens file %q\t%s\n", file, result)
	}
}
