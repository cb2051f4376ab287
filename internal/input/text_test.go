package input_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/input/inputtest"
)

func TestTextIsTheSameInEverySavedForm(t *testing.T) {
	const clean = "a: é\n\nb: 上😀\ufffd\n"
	for name, saved := range inputtest.Forms(clean) {
		if got, err := input.Text([]byte(saved)); err != nil || string(got) != clean {
			t.Errorf("%s: %q, %v", name, got, err)
		}
		whole, _ := io.ReadAll(input.NewReader(strings.NewReader(saved)))
		slow, err := io.ReadAll(iotest.OneByteReader(input.NewReader(iotest.OneByteReader(strings.NewReader(saved)))))
		if err != nil || !bytes.Equal(slow, whole) {
			t.Errorf("%s, a byte at a time: %q, %v", name, slow, err)
		}
	}
	if got, err := input.Text([]byte("\ufeffa\r\n\ufeffb\rc\x1a")); err != nil || string(got) != "a\nb\nc" {
		t.Errorf("concatenated files: %q, %v", got, err)
	}
}

func TestUnreadableEncodingsAreNamed(t *testing.T) {
	for saved, want := range map[string]error{
		"\xff\xfe\x00\x00a\x00\x00\x00": input.ErrUTF32,
		"\x00\x00\xfe\xff\x00\x00\x00a": input.ErrUTF32,
		"a\x00\r\x00\n\x00b\x00":        input.ErrUnmarkedUTF16,
		"\x00a\x00b\x00c\x00d":          input.ErrUnmarkedUTF16,
		"\xff\xfea\x00b":                input.ErrBrokenUTF16,
		"\xff\xfe\x00":                  input.ErrBrokenUTF16,
		"\xff\xfe\x3d\xd8a\x00":         input.ErrBrokenUTF16,
	} {
		if got, err := input.Text([]byte(saved)); !errors.Is(err, want) {
			t.Errorf("%q: %q, %v", saved, got, err)
		}
	}
}

func TestReaderLeavesOtherBytesAlone(t *testing.T) {
	for _, data := range []string{"", "\xef", "\xef\xbb", "\x00\x00", "\x00\n", "a\x00\nb\x00\n", "\xff\xfeab\ncd\n", "a\r\n\ufeffb\r\xe9"} {
		if got, err := io.ReadAll(input.NewReader(strings.NewReader(data))); err != nil || string(got) != data {
			t.Errorf("%q: %q, %v", data, got, err)
		}
	}
}

func TestReaderDoesNotWaitForInputAfterALine(t *testing.T) {
	for _, saved := range []string{"\n", "\ufeff\n", "\xff\xfe\n\x00", "\xfe\xff\x00\n"} {
		source := io.MultiReader(strings.NewReader(saved), tripwire{t})
		got := make([]byte, 10)
		if n, err := input.NewReader(source).Read(got); err != nil || string(got[:n]) != "\n" {
			t.Errorf("%q: %q, %v", saved, got[:n], err)
		}
	}
}

type tripwire struct{ t *testing.T }

func (w tripwire) Read([]byte) (int, error) {
	w.t.Error("read past the line")
	return 0, io.EOF
}

func TestFileAboveItsLimitIsRejected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := input.ReadText(path, 5); err != nil || string(got) != "12345" {
		t.Errorf("at the limit: %q, %v", got, err)
	}
	if _, err := fs.ReadFile(input.TextDir(filepath.Dir(path), 4), "file"); !errors.As(err, new(*input.TooLargeError)) {
		t.Errorf("in a tree: %v", err)
	}
	_, err := input.ReadText(path, 4)
	if tooLarge := new(input.TooLargeError); !errors.As(err, &tooLarge) || err.Error() != "read "+path+": larger than 4 bytes" {
		t.Errorf("above the limit: %v", err)
	}
}

func TestSecretKeepsItsBytesAndWarns(t *testing.T) {
	for _, c := range []struct{ file, secret, warning string }{
		{"hush\r\n", "hush", ""},
		{"hu\nsh\n", "hu\nsh", ""},
		{"\x80\x01hush ", "\x80\x01hush ", ""},
		{"\ufeffhush\r\n", "\ufeffhush", "byte order mark (EF BB BF)"},
		{"hush \t\n", "hush \t", "ends with white space (20 09)"},
		{"\u00a0hush", "\u00a0hush", "starts with white space (C2 A0)"},
		{"hu\r\nsh", "hu\r\nsh", "(0D)"},
		{"\"hush\" \r\n", "\"hush\" ", "(20) and is in quotes (22)"},
		{"\xff\xfeh\x00\r\x00\n\x00", "\xff\xfeh\x00\r\x00\n\x00", "UTF-16 (byte order mark FF FE"},
		{"h\x00u\x00s\x00h\x00", "h\x00u\x00s\x00h\x00", "UTF-16"},
	} {
		secret, warning := input.Secret([]byte(c.file))
		if string(secret) != c.secret || !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") ||
			strings.Contains(warning, "hush") {
			t.Errorf("%q: %q, %q", c.file, secret, warning)
		}
	}
}

func TestSyntaxErrorsGiveTheirPlace(t *testing.T) {
	for _, c := range []struct {
		text  string
		line  int
		cause string
	}{
		{"a: 1\nb: [1,\n  2]\n", 0, ""},
		{"a: b: c\nd: 1\n", 1, "mapping values"},
		{"a: 1\nb:\n  c: 1\n  d: 2\n e: 3\nf: 4\n", 5, "expected key"},
		{"a: 1\nb: \"open\nc: 1\n", 2, "end of stream"},
		{"a:\n\tb: 1\nc: 1\n", 2, "tab"},
		{"a: 1\n# caf\xe9 noir\nb: 1\n", 2, "not UTF-8"},
		{"a:\u00a01\nb: 1\n", 1, "no-break space"},
		{"a: 1\nb:\u00a01\nc: 1\n", 2, "no-break space"},
		{"a: 1\nb: *hush\nc: 1\n", 2, "aliases"},
		{"a: \"C:\\data\"\n", 1, "single quotes"},
	} {
		if line, cause := input.YAMLSyntax([]byte(c.text)); line != c.line || !strings.Contains(cause, c.cause) {
			t.Errorf("%q: line %d: %s", c.text, line, cause)
		}
	}
	if err := input.JSONSyntax([]byte("{\n \"é\": [1,]\n}")); err == nil || err.Error() != "line 2, column 10: invalid JSON" {
		t.Error(err)
	}
	if err := input.JSONSyntax([]byte("{}\n")); err != nil {
		t.Error(err)
	}
}
