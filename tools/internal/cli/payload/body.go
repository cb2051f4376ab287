// Package payload reads and prints the data that users store: keys, values, bodies and attachments.
// The data comes from an argument, a file or the lines of standard input, as it is or in
// hexadecimal digits or base64.
package payload

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/arg"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// BodyMax is the size of the largest body or value of a queue, stream, keyspace or call.
const BodyMax = fitz.DefaultBodyMax

// ErrTooLarge is wrapped by the error for data that exceeds its limit. Its text ends the message
// "at most N bytes fit".
var ErrTooLarge = errors.New("bytes fit")

// tooLarge is the error of data that exceeds its limit.
func tooLarge(what string, most int) error {
	if most == BodyMax {
		return cli.Usage("%s: at most %d %w; send anything larger with --attach", what, most, ErrTooLarge)
	}
	return cli.Usage("%s: at most %d %w", what, most, ErrTooLarge)
}

// TextLimit returns how long the encoded text of so many bytes may be, with room for escapes, white
// space and UTF-16.
func TextLimit(most int) int { return 8 * max(most, bounds.RecordValueMax) }

// Encoding has the flags that choose how keys, values and bodies are written: as they are, in
// hexadecimal digits or in base64. They do not affect JSON.
type Encoding struct {
	Hex    bool `xor:"encoding" help:"Keys, values and bodies are read and printed as hexadecimal digits."`
	Base64 bool `name:"base64" xor:"encoding" help:"Keys, values and bodies are read and printed in base64."`
}

// Used reports whether --hex or --base64 is given.
func (e Encoding) Used() bool { return e.Hex || e.Base64 }

// Encode returns data in the chosen encoding.
func (e Encoding) Encode(data []byte) string {
	switch {
	case e.Hex:
		return hex.EncodeToString(data)
	case e.Base64:
		return base64.StdEncoding.EncodeToString(data)
	}
	return string(data)
}

// Decode returns the bytes that a text encodes, and fails if there are more than most. It ignores
// white space between digits. what names the text in errors.
func (e Encoding) Decode(what, text string, most int) (data []byte, err error) {
	switch {
	case e.Hex:
		data, err = hex.DecodeString(strings.Join(strings.Fields(text), ""))
	case e.Base64:
		data, err = base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), ""))
	default:
		data = []byte(text)
	}
	if len(data) > most {
		return nil, tooLarge(what, most)
	}
	if err != nil {
		return nil, cli.Usage("%s: %w", what, err)
	}
	return data, nil
}

// Read decodes an argument, or standard input if the argument is "-". The result has at most so
// many bytes. what names the argument in errors.
func Read(a *cli.App, what string, argument arg.Bytes, e Encoding, most int) ([]byte, error) {
	if argument.Value != "-" {
		return e.Decode(what, argument.Value, most)
	}
	limit := most
	if e.Used() {
		limit = TextLimit(most)
	}
	text, err := io.ReadAll(io.LimitReader(a.Stdin, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(text) > limit {
		return nil, tooLarge(what, most)
	}
	if e.Used() { // digits are text; any other body keeps every byte
		if text, err = input.Text(text); err != nil {
			return nil, cli.Usage("%s: %w", what, err)
		}
	}
	return e.Decode(what, string(text), most)
}

// WithBytes adds data to a JSON object: as a string under name if it is UTF-8, and otherwise in
// base64 under name_base64.
func WithBytes(object map[string]any, name string, data []byte) map[string]any {
	if utf8.Valid(data) {
		object[name] = string(data)
	} else {
		object[name+"_base64"] = data
	}
	return object
}

// OutputFlags are the flags of a command that prints bodies.
type OutputFlags struct {
	Encoding Encoding `embed:""`
	Raw      bool     `help:"Print the bytes and nothing else: no route and no newline."`
}

// Printer prints bodies. It changes no byte, except that it escapes control characters for a
// terminal.
type Printer struct {
	*cli.App
	OutputFlags
	// Escaped reports whether the output is a terminal.
	Escaped bool
}

// NewPrinter returns a printer for the command's standard output.
func NewPrinter(a *cli.App, o OutputFlags) *Printer {
	_, terminal := a.Terminal()
	return &Printer{a, o, terminal}
}

// unspaced is what stands between tabs and ends of lines, which a terminal may get.
var unspaced = regexp.MustCompile(`[^\t\n]+`)

// Show prints a route, which may be empty, and then a body. With --json it prints the object, with
// the body under name.
func (p *Printer) Show(object map[string]any, name, route string, body []byte) error {
	if p.JSON {
		return p.PrintJSON(p.Stdout, WithBytes(object, name, body))
	}
	text, routed := p.Encoding.Encode(body), route != "" && !p.Raw
	switch {
	case p.Escaped && routed: // a further line could pretend to have another route
		text = display.Text(text)
	case p.Escaped:
		text = unspaced.ReplaceAllStringFunc(text, display.Text)
	}
	if routed {
		text = display.Text(route) + " " + text
	}
	if !p.Raw {
		text += "\n"
	}
	_, err := io.WriteString(p.Stdout, text)
	return err
}

// Key is like Decode for a KV key.
func (e Encoding) Key(what, text string) (string, error) {
	key, err := e.Decode(what, text, bounds.KVKeyBytesMax)
	return string(key), err
}

// Word writes bytes as one word that "kv apply" reads, and that is safe for a terminal.
func (e Encoding) Word(data string) string {
	text := e.Encode([]byte(data))
	if quoted := strconv.Quote(text); text == "" || strings.Contains(text, " ") || quoted != `"`+text+`"` {
		return quoted
	}
	return text
}

// StartOf returns the first end bytes of longer data, or a few less, so that UTF-8 stays valid.
func StartOf(data []byte, end int) []byte {
	for least := end - utf8.UTFMax; end > least && !utf8.RuneStart(data[end]); {
		end--
	}
	return data[:end:end]
}
