package input

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Errors for input that is not text.
var (
	ErrNUL         = errors.New("the text contains NUL bytes, like UTF-32 or UTF-16 without a byte order mark: save it as UTF-8")
	ErrBrokenUTF16 = errors.New("the text starts with the byte order mark of UTF-16 but is not valid UTF-16")
)

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text converts a document, as an editor or a shell saved it, to UTF-8 with LF line ends and no byte order mark. It
// rejects NUL. Bytes that are not UTF-8 pass through for the parser to reject.
func Text(content []byte) ([]byte, error) {
	text, err := decode(content)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, ErrNUL
	}
	return []byte(lineEnds.Replace(string(text))), nil
}

func decode(content []byte) ([]byte, error) {
	return io.ReadAll(transform.NewReader(bytes.NewReader(content), newDecoder()))
}

// NewReader returns r without a leading byte order mark, converted to UTF-8 if the mark is UTF-16's. All other bytes,
// line ends included, pass through. It waits for the first byte, and returns io.EOF if r is empty.
func NewReader(r io.Reader) (io.Reader, error) {
	source := bufio.NewReader(r)
	first, err := source.Peek(1)
	if err != nil {
		return nil, err
	}
	if first[0] < utf8.RuneSelf { // no mark; the decoder would hold a short line back until it has three bytes
		return source, nil
	}
	return transform.NewReader(source, newDecoder()), nil
}

// replacements has U+FFFD in each byte order of UTF-16, by its mark.
var replacements = map[string][]byte{"\xff\xfe": {0xfd, 0xff}, "\xfe\xff": {0xff, 0xfd}}

// decoder is unicode.BOMOverride, except that it fails where that would replace invalid UTF-16 with U+FFFD.
type decoder struct {
	transform.Transformer
	start string // the first two bytes of the input
}

func newDecoder() *decoder { return &decoder{Transformer: unicode.BOMOverride(transform.Nop)} }

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	at := 0
	if d.start == "" && nSrc >= 2 {
		d.start, at = string(src[:2]), 2
	}
	if replacement, isUTF16 := replacements[d.start]; isUTF16 {
		for i, r := range string(dst[:nDst]) {
			if r == utf8.RuneError && !bytes.HasPrefix(src[at:], replacement) {
				return i, at, ErrBrokenUTF16
			}
			at += 2 * utf16.RuneLen(r)
		}
	}
	return nDst, nSrc, err
}
