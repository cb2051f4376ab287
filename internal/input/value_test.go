package input_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/internal/input"
)

// reads checks a parser. A wanted result that starts with ! is a part of the error.
func reads[T any](t *testing.T, parse func(string) (T, error), cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		got, err := parse(text)
		if cause, fails := strings.CutPrefix(want, "!"); fails {
			if err == nil || !strings.Contains(err.Error(), cause) {
				t.Errorf("%q: %v, %v; want an error with %q", text, got, err, cause)
			}
		} else if err != nil || fmt.Sprint(got) != want {
			t.Errorf("%q: %v, %v; want %s", text, got, err, want)
		}
	}
}

func TestWords(t *testing.T) {
	reads(t, input.Bool, map[string]string{"False": "false", "TRUE\r": "true", `"yes"`: "true", "Off": "false", "maybe": "!true or false", "": "!true"})
	reads(t, func(text string) (string, error) { return input.Enum(text, "info", "warn") },
		map[string]string{"INFO": "info", " 'Warn' ": "warn", "loud": "!one of info, warn"})
	reads(t, func(text string) (string, error) { return input.Clean(text), nil },
		map[string]string{"'a b'": "a b", `"a","b"`: `"a","b"`, `"`: `"`, "\ufeffa\u00a0": "a"})
}

func TestNumbersAndSizes(t *testing.T) {
	reads(t, input.Number, map[string]string{"0": "0", `"7"`: "7", "10_000": "10000", "1_0": "!whole", "010": "!leading zero",
		"1,000": "!commas", "1.000": "!points", "-1": "!whole", "": "!whole", "9223372036854775808": "!fits"})
	reads(t, input.Size, map[string]string{"4096": "4096", "64MiB": "67108864", "1GB": "1000000000", "1.5 kib": "1536", "2Gi": "2147483648",
		"0.1KiB": "102", "64M": "!64MB (powers of 1000) or 64MiB", "1,5GB": "!not a size", "5s": "!not a size", "-1GB": "!not a size",
		"1GB2": "!not a size", "9999999TiB": "!too large"})
}

func TestDurations(t *testing.T) {
	reads(t, input.Duration, map[string]string{"7d": "168h0m0s", "1h30m": "1h30m0s", "1w 1.5d": "204h0m0s", "5 Minutes": "5m0s", "0": "0s",
		"-1s": "-1s", "30": "!needs a unit", "1M": "!ambiguous", "1y": "!not a duration", "1d5": "!not a duration", "": "!not a duration",
		"999999d": "!too long"})
	reads(t, func(text string) (int64, error) { return input.DurationIn(text, time.Second) },
		map[string]string{"90": "90", "2m": "120", "1500ms": "!multiple of 1s", "-1s": "!negative", "1GB": "!not a duration"})
}

func TestPaths(t *testing.T) {
	t.Chdir(t.TempDir())
	env := func(name string) string { return map[string]string{"HOME": "/home/me"}[name] }
	path := func(text string) (string, error) {
		path, warning, err := input.Path(text, env)
		if warning != "" {
			path += " with a warning"
		}
		return path, err
	}
	for _, dir := range []string{"~/used/data", "~/empty", "$OLD/data"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	reads(t, path, map[string]string{"~/a": "/home/me/a", `"${HOME}/a b"`: "/home/me/a b", "/a\r": "/a", "./~/a": "./~/a", "": "", "-": "-",
		"~nobody-here/a": "~nobody-here/a", "~/empty": "/home/me/empty", "~/used": "~/used with a warning", "$OLD": "$OLD with a warning",
		"$DATA/a": "!$DATA is not expanded", "C:\new": "!control character", " ": "!not a path"})
}

func TestURLGetsAScheme(t *testing.T) {
	scheme := func(port, path string) string { return "s" + port + strings.TrimPrefix(path, "/") }
	reads(t, func(text string) (string, error) { return input.URL(text, scheme), nil }, map[string]string{
		"broker:1": "s1://broker:1", ":1": "s1://localhost:1", "[::1]:1/ws": "s1ws://[::1]:1/ws", "localhost": "s://localhost",
		"10.0.0.5": "s://10.0.0.5", " tcp://a \r": "tcp://a", "hush": "hush", "me:hush@a:1": "me:hush@a:1", "": ""})
}

func TestSuggestionIsTheNearestName(t *testing.T) {
	reads(t, func(name string) (string, error) {
		return input.Suggestion(name, []string{"log_format", "log_level"}), nil
	},
		map[string]string{"LOG-LEVEL": "; did you mean log_level?", "log_fromat": "; did you mean log_format?", "colour": ""})
}

func TestFlags(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	reads(t, func(line string) (any, error) {
		var flags struct {
			For  time.Duration
			Yes  bool
			Side string `enum:"a,b" default:"a"`
			N    uint
			File string `type:"file"`
		}
		_, err := kong.Must(&flags, input.Flags()).Parse(strings.Fields(line))
		return flags, err
	}, map[string]string{
		"--for 1d --yes --side B --n 1_000 --file=~/f": "{24h0m0s true b 1000 /home/me/f}", "--yes=OFF --n=0x10": "{0s false a 16 }",
		"--n 010": "!leading zero", "--side c": "!must be one of", "--for 5": "!needs a unit", "--n": "!expected"})
}
