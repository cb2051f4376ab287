package config_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/settings"
)

// S-34: the strongest source has all rules. A selector with a comma or an equals sign needs the file.
func TestStreamRetention(t *testing.T) {
	s := settings.SettingStreamRetention
	file := []string{"--config", written(t, "stream_retention:\n  stream://a=b,c/**: age=90m bytes=7\n  stream://**: bytes=9\n")}
	env := map[string]string{s.Env: "stream://a/b/*=age=1s, stream://*/*/c=bytes=1"}
	for _, c := range []struct {
		args []string
		env  map[string]string
		want string
	}{
		{nil, nil, "[]"},
		{file, nil, "[stream://a=b,c/**=age=1h30m0s bytes=7 stream://**=bytes=9]"},
		{file, env, "[stream://a/b/*=age=1s stream://*/*/c=bytes=1]"},
		{append(file, "--"+s.Flag, "stream://a/b/c=bytes=2 age=3h"), env, "[stream://a/b/c=age=3h0m0s bytes=2]"},
	} {
		if got := fmt.Sprint(load(t, c.args, c.env).StreamRetention); got != c.want {
			t.Errorf("%v, %v: %s", c.args, c.env, got)
		}
	}
}

func TestWrongStreamRetention(t *testing.T) {
	s := settings.SettingStreamRetention
	for value, want := range map[string]string{
		"stream://**":                            "not NAME=VALUE",
		"stream://**=":                           "needs age=TIME",
		"stream://** age=1h":                     "stream://** age",
		"stream://a/b/**=age=1h":                 "shape",
		"queue://**=age=1h":                      "scheme",
		"stream://**=age=3y":                     `age "3y"`,
		"stream://**=age=1h,bytes=5":             "stream_retention: bytes: ",
		"stream://**=age=1h,stream://**=bytes=5": "listed twice",
	} {
		if lines := problems(t, nil, map[string]string{s.Env: value}); len(lines) != 1 || !strings.Contains(lines[0], want) || !strings.Contains(lines[0], s.Env) {
			t.Errorf("%s: %q", value, lines)
		}
	}
	lines := problems(t, []string{"--config", written(t, "stream_retention:\n  stream://**: age=1h\n  stream://a/**: 72h\n")}, nil)
	if len(lines) != 1 || !strings.Contains(lines[0], "fitzd.yaml:3") || !strings.Contains(lines[0], "age=TIME") {
		t.Errorf("%q", lines)
	}
}
