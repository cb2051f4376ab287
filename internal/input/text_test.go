package input_test

import (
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
		whole, _ := streamed(strings.NewReader(saved))
		if slow, err := streamed(iotest.OneByteReader(strings.NewReader(saved))); err != nil || slow != whole {
			t.Errorf("%s, a byte at a time: %q, %v", name, slow, err)
		}
	}
	long := strings.Repeat(clean, 2000) // several buffers of the decoder
	for name, saved := range inputtest.Forms(long) {
		if got, err := input.Text([]byte(saved)); err != nil || string(got) != long {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
	}
}

// streamed returns what NewReader makes of r.
func streamed(r io.Reader) (string, error) {
	reader, err := input.NewReader(r)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(reader)
	return string(text), err
}

func TestBrokenTextIsAnError(t *testing.T) {
	for saved, want := range map[string]error{
		"\xff\xfe\x00\x00a\x00\x00\x00": input.ErrNUL,
		"\x00\x00\xfe\xff\x00\x00\x00a": input.ErrNUL,
		"a\x00\r\x00\n\x00b\x00":        input.ErrNUL,
		"\x00a\x00b\x00c\x00d":          input.ErrNUL,
		"a: 1\nb: \x00\n":               input.ErrNUL,
		"\xff\xfea\x00b":                input.ErrBrokenUTF16,
		"\xff\xfe\x00":                  input.ErrBrokenUTF16,
		"\xff\xfe\x3d\xd8a\x00":         input.ErrBrokenUTF16,
		"\xfe\xff\xff\xfd\xde\x00":      input.ErrBrokenUTF16,
	} {
		if got, err := input.Text([]byte(saved)); !errors.Is(err, want) {
			t.Errorf("%q: %q, %v", saved, got, err)
		}
	}
}

func TestReaderReturnsTheTextBeforeBrokenUTF16(t *testing.T) {
	good := strings.Repeat("😀\ufffd\n", 2000)
	saved := inputtest.Forms(good)["UTF-16BE"] + "\xd8\x3d\x00\n"
	if got, err := streamed(strings.NewReader(saved)); got != good || !errors.Is(err, input.ErrBrokenUTF16) {
		t.Errorf("%d of %d bytes, %v", len(got), len(good), err)
	}
}

func TestReaderLeavesOtherBytesAlone(t *testing.T) {
	for _, data := range []string{"\xef", "\xef\xbb", "\x00\n", "\xe9\n\xff\xfe", "a\r\n\ufeffb\r\xe9"} {
		if got, err := streamed(strings.NewReader(data)); err != nil || got != data {
			t.Errorf("%q: %q, %v", data, got, err)
		}
	}
}

func TestReaderDoesNotWaitForInputAfterALine(t *testing.T) {
	for saved, want := range map[string]string{
		"\n": "\n", "a\n": "a\n", "é\n": "é\n", "\ufeff\n": "\n", "\xff\xfe\n\x00": "\n", "\xfe\xff\x00\n": "\n",
	} {
		reader, err := input.NewReader(io.MultiReader(strings.NewReader(saved), tripwire{t}))
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 10)
		if n, err := reader.Read(got); err != nil || string(got[:n]) != want {
			t.Errorf("%q: %q, %v", saved, got[:n], err)
		}
	}
}

func TestPEMLosesWhatWouldHideABlock(t *testing.T) {
	if got := input.PEM([]byte("  a\n\tb c\n\ufeffd\n")); string(got) != "a\nb c\nd\n" {
		t.Errorf("%q", got)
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
	for _, c := range []struct {
		file, secret string
		warns        bool
	}{
		{"hush\r\n", "hush", false},
		{"hu\nsh\n", "hu\nsh", false},
		{"\x80\x01hush ", "\x80\x01hush ", false},
		{"\ufeffhush\r\n", "\ufeffhush", true},
		{"hush \t\n", "hush \t", true},
		{"\"hush\"\r\n", "\"hush\"", true},
		{"\xff\xfeh\x00\r\x00\n\x00", "\xff\xfeh\x00\r\x00\n\x00", true},
		{"h\x00u\x00", "h\x00u\x00", true},
		{"\xfe\xff\x00h\x00\n", "\xfe\xff\x00h\x00", true},
	} {
		secret, warning := input.Secret([]byte(c.file))
		if string(secret) != c.secret || (warning != "") != c.warns || strings.Contains(warning, "hush") {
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
		{"```yaml\na: 1\n```\n", 1, "Markdown code fence"},
		{"# pasted\r\n  ```\r\na: 1\r\n", 2, "Markdown code fence"},
		{"a: 1\nb:\n  - c\n```\n", 4, "Markdown code fence"},
		{"a: |\n  ```\n", 0, ""},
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
