package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Byte order marks.
const (
	BOM        = "\ufeff" // of UTF-8
	bomUTF16LE = "\xff\xfe"
	bomUTF16BE = "\xfe\xff"
	bomUTF32LE = "\xff\xfe\x00\x00"
	bomUTF32BE = "\x00\x00\xfe\xff"
)

// Errors for encodings that cannot be read without guessing.
var (
	ErrUTF32         = errors.New("the text is UTF-32: save it as UTF-8")
	ErrUnmarkedUTF16 = errors.New("the text looks like UTF-16 without a byte order mark: save it as UTF-8")
	ErrBrokenUTF16   = errors.New("the text starts with the byte order mark of UTF-16 but is not valid UTF-16")
)

// lineEnds also drops the byte order marks that concatenating files leaves at the start of a line.
var lineEnds = strings.NewReplacer("\r\n"+BOM, "\n", "\n"+BOM, "\n", "\r\n", "\n", "\r", "\n")

// Text converts a document, as an editor or a shell saved it, to UTF-8 with LF line ends and no byte order mark. Bytes
// that are not UTF-8 pass through for the parser to reject.
func Text(content []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(content)))
	if err != nil {
		return nil, err
	}
	text = bytes.TrimSuffix(text, []byte("\x1a")) // the end-of-file mark that cmd.exe's copy appends
	return []byte(lineEnds.Replace(string(text))), nil
}

// NewReader returns r without a leading byte order mark, converted to UTF-8 if the mark is UTF-16's. All other bytes,
// line ends included, pass through. It never waits for more input than the next character needs.
func NewReader(r io.Reader) io.Reader { return &reader{source: bufio.NewReader(r)} }

type reader struct {
	source  *bufio.Reader
	started bool
	order   binary.ByteOrder // nil unless the input is UTF-16
	pending []byte           // the rest of a converted character
	err     error            // sticky: a terminal must not be read again after its end
}

func (r *reader) Read(p []byte) (int, error) {
	if !r.started {
		r.started = true
		r.detect()
	}
	if r.order == nil {
		if r.err != nil && r.source.Buffered() == 0 {
			return 0, r.err
		}
		return r.source.Read(p)
	}
	if len(r.pending) == 0 && r.err == nil {
		r.convert()
	}
	if len(r.pending) == 0 {
		return 0, r.err
	}
	n := copy(p, r.pending)
	r.pending = r.pending[n:]
	return n, nil
}

// detect consumes the byte order mark and chooses the encoding.
func (r *reader) detect() {
	var start []byte
	for r.err == nil && beginsMark(string(start)) {
		start, r.err = r.source.Peek(len(start) + 1)
	}
	start, _ = r.source.Peek(r.source.Buffered())
	skip := 0
	switch head := string(start); {
	case strings.HasPrefix(head, BOM):
		skip = len(BOM)
	case strings.HasPrefix(head, bomUTF32LE), strings.HasPrefix(head, bomUTF32BE):
		skip, r.err = len(start), ErrUTF32
	case strings.HasSuffix(head, "\n") && !strings.Contains(head, "\x00"):
		// A line end in UTF-16 has a zero byte, so these are lines of bytes, whatever they start with.
	case strings.HasPrefix(head, bomUTF16LE):
		skip, r.order = len(bomUTF16LE), binary.LittleEndian
	case strings.HasPrefix(head, bomUTF16BE):
		skip, r.order = len(bomUTF16BE), binary.BigEndian
	case unmarkedUTF16(start):
		skip, r.err = len(start), ErrUnmarkedUTF16
	}
	_, _ = r.source.Discard(skip) // they are buffered
	if r.order != nil && r.err == io.EOF && r.source.Buffered() > 0 {
		r.err = ErrBrokenUTF16 // one byte after the mark
	}
}

// beginsMark reports whether more bytes could make start a byte order mark, or a longer one.
func beginsMark(start string) bool {
	for _, mark := range []string{BOM, bomUTF16BE, bomUTF32LE, bomUTF32BE} {
		if len(start) < len(mark) && strings.HasPrefix(mark, start) {
			return true
		}
	}
	return false
}

// unmarkedUTF16 reports whether start, read as UTF-16, is a line of mostly printable ASCII.
func unmarkedUTF16(start []byte) bool {
	return asciiLine(start, binary.LittleEndian) || asciiLine(start, binary.BigEndian)
}

func asciiLine(start []byte, order binary.ByteOrder) bool {
	const convincing = 4 // characters, when no line end confirms the guess
	ascii, other := 0, 0
	for ; len(start) >= 2; start = start[2:] {
		switch unit := order.Uint16(start); {
		case unit == '\n' && ascii > 0:
			return ascii >= other
		case unit == '\n', unit == '\r', unit == '\t':
		case unit < ' ':
			return false
		case unit <= '~':
			ascii++
		default:
			other++
		}
	}
	return ascii >= convincing && other == 0
}

// convert turns the next character of UTF-16, and those that have arrived with it, into pending UTF-8.
func (r *reader) convert() {
	const longest = 4 // bytes of a surrogate pair
	for more := true; more; more = r.source.Buffered() >= longest {
		var c rune
		if c, r.err = r.character(); r.err != nil {
			return
		}
		r.pending = utf8.AppendRune(r.pending, c)
	}
}

// character reads one character of UTF-16. Unlike golang.org/x/text, it does not replace an invalid one silently.
func (r *reader) character() (rune, error) {
	first, err := r.unit()
	if err != nil || !utf16.IsSurrogate(first) {
		return first, err
	}
	second, err := r.unit()
	if err != nil && err != io.EOF {
		return 0, err
	}
	if c := utf16.DecodeRune(first, second); c != utf8.RuneError {
		return c, nil
	}
	return 0, ErrBrokenUTF16
}

func (r *reader) unit() (rune, error) {
	var unit [2]byte
	_, err := io.ReadFull(r.source, unit[:])
	if err == io.ErrUnexpectedEOF {
		err = ErrBrokenUTF16
	}
	return rune(r.order.Uint16(unit[:])), err
}
