package input

import "regexp"

var indentation = regexp.MustCompile(`(?m)^[ \t\x{feff}]+`)

// PEM returns text without the indentation of its lines. encoding/pem skips an indented block without an error, and
// templates and YAML files often indent them. It would also skip a block after the byte order mark of an appended file.
func PEM(text []byte) []byte { return indentation.ReplaceAll(text, nil) }

// ReadPEM is ReadText for a file of certificates or keys, which may be indented.
func ReadPEM(path string, limit int64) ([]byte, error) {
	text, err := ReadText(path, limit)
	return PEM(text), err
}
