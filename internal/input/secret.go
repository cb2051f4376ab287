package input

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Secret returns the secret in the content of a file: every byte except the line ends after it. It is never decoded,
// because tokens signed with exactly these bytes must stay valid. The warning is that of SecretWarning.
func Secret(content []byte) (secret []byte, warning string) {
	secret = bytes.TrimRight(content, "\r\n")
	return secret, SecretWarning(secret)
}

// Blank reports whether content is what an editor or a shell leaves in an emptied file: nothing but a
// byte order mark, white space and quotes, in any encoding.
func Blank(content []byte) bool {
	text, err := Text(content)
	if err != nil {
		text = content
	}
	return len(bytes.TrimFunc(text, func(r rune) bool { return invisible(r) || r == 0 || r == '"' || r == '\'' })) == 0
}

// SecretWarning names the bytes that an editor or a shell probably added to a secret, or returns "" if there are none.
// It reveals nothing else of the secret. A binary secret gets no warning.
func SecretWarning(secret []byte) string {
	found := strayBytes(string(secret))
	if len(found) == 0 {
		return ""
	}
	return "the secret " + strings.Join(found, " and ") + "; these bytes count as part of it, so it differs from the visible " +
		"text, and removing them invalidates the tokens that were signed with it"
}

func strayBytes(secret string) (found []string) {
	marked := strings.HasPrefix(secret, bomUTF16LE) || strings.HasPrefix(secret, bomUTF16BE)
	switch {
	case strings.HasPrefix(secret, bomUTF32LE), strings.HasPrefix(secret, bomUTF32BE):
		return []string{fmt.Sprintf("is UTF-32 (byte order mark % X, and zero bytes)", secret[:4])}
	case marked && strings.Contains(secret, "\x00"):
		return []string{fmt.Sprintf("is UTF-16 (byte order mark % X, and a byte 00 with each character)", secret[:2])}
	case unmarkedUTF16([]byte(secret)):
		return []string{"is UTF-16 (a byte 00 with each character)"}
	case !utf8.ValidString(secret):
		return nil
	}
	secret, marked = strings.CutPrefix(secret, BOM)
	if marked {
		found = append(found, fmt.Sprintf("starts with a byte order mark (% X)", BOM))
	}
	rest := strings.TrimLeftFunc(secret, invisible)
	if n := len(secret) - len(rest); n > 0 {
		found = append(found, fmt.Sprintf("starts with white space (% .8X)", secret[:n]))
	}
	visible := strings.TrimRightFunc(rest, invisible)
	if len(visible) < len(rest) {
		found = append(found, fmt.Sprintf("ends with white space (% .8X)", rest[len(visible):]))
	}
	if strings.Contains(visible, "\r") {
		found = append(found, "contains a carriage return (0D)")
	}
	if Clean(visible) != visible {
		quote, _ := utf8.DecodeRuneInString(visible)
		found = append(found, fmt.Sprintf("is in quotes (% X)", string(quote)))
	}
	return found
}

// invisible reports whether r is white space, a zero-width character or cmd.exe's end-of-file mark.
func invisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '\x1a' }
