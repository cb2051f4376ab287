package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

func TestClosedOutputFailsACommandThatItLeavesIncomplete(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("kv put kv://r/a/k name tea --attach -", "file")
	for line, input := range map[string]string{
		"kv export kv://r/a/k":                        "",
		"kv get kv://r/a/k name --attachment-to -":    "",
		"kv import kv://r/a/copy --json":              `{"key":"a","value":""}`,
		"queue send queue://r/a/k --lines --json":     "a\n",
		"stream append stream://r/a/k --lines --json": "a\n",
	} {
		stdin, err := os.Open(fileWith(t, input))
		if err != nil {
			t.Fatal(err)
		}
		var told strings.Builder
		code := run(t.Context(), cli.Stdio{Args: s.args(line), Stdin: stdin, Stdout: brokenPipe{}, Stderr: &told})
		if _ = stdin.Close(); code != exitFailure || !regexp.MustCompile("the output was closed|the sink failed").MatchString(told.String()) {
			t.Errorf("%s: exit code %d: %s", line, code, &told)
		}
	}
}
