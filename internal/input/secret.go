package input

import (
	"bytes"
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
	text, err := decode(content)
	if err != nil {
		text = content
	}
	return len(bytes.TrimFunc(text, func(r rune) bool { return invisible(r) || r == 0 || r == '"' || r == '\'' })) == 0
}

// SecretWarning returns a warning if a secret differs from the text that an editor shows, and otherwise "". It reveals
// nothing of the secret. A binary secret gets no warning.
func SecretWarning(secret []byte) string {
	text, err := decode(secret)
	asShown := Clean(string(text)) == string(secret) && bytes.IndexByte(text, 0) < 0
	if err == nil && (asShown || !utf8.Valid(text)) {
		return ""
	}
	return "the secret has a byte order mark, NUL bytes, or white space or quotes around it; these bytes count as part of it, so " +
		"it differs from the visible text, and removing them invalidates the tokens that were signed with it"
}

// invisible reports whether r is white space, a zero-width character or cmd.exe's end-of-file mark.
func invisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '\x1a' }
