package main

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// Bodies pass unchanged, from an argument and from standard input, in every form of output.
func TestNotices(t *testing.T) {
	url := tcpURL(startBroker(t))
	for flag, want := range map[string]string{
		"--raw=false": "notice://demo/a hi\nnotice://demo/b \xfe\nnotice://demo/c \x00\xff\n\n",
		"--raw":       "hi\xfe\x00\xff\n",
		"--json": `{"body":"hi","route":"notice://demo/a"}
{"body_base64":"/g==","route":"notice://demo/b"}
{"body_base64":"AP8K","route":"notice://demo/c"}
`,
	} {
		var out bytes.Buffer
		messages, stderr := io.Pipe()
		ended := make(chan int)
		go func() {
			ended <- run(t.Context(), cli.Stdio{Args: []string{"notice", "sub", "notice://demo/**", "--count=3", flag, "--url", url}, Stdout: &out, Stderr: stderr})
		}()
		if line, _ := bufio.NewReader(messages).ReadString('\n'); line != "fitz: subscribed to notice://demo/**\n" {
			t.Fatal(line)
		}
		stdin, input, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer stdin.Close()
		_, _ = input.WriteString("\x00\xff\n")
		_ = input.Close()
		for _, n := range [][2]string{{"other", "no"}, {"demo/a", "hi"}, {"demo/b", "\xfe"}, {"demo/c", "-"}} {
			args := []string{"notice", "pub", "notice://" + n[0], n[1], "--url", url}
			if code := run(t.Context(), cli.Stdio{Args: args, Stdin: stdin, Stdout: t.Output(), Stderr: t.Output()}); code != exitOK {
				t.Fatalf("%q: exit code %d", n, code)
			}
		}
		if code := <-ended; code != exitOK || out.String() != want {
			t.Errorf("%s: exit code %d, output %q", flag, code, out.String())
		}
	}
}

func TestNoticeThatIsNotTaken(t *testing.T) {
	url := tcpURL(startBroker(t, "--limit", "domain_mailbox_bytes_max=4096"))
	for _, c := range []struct {
		route      string
		size, code int
		text       string
	}{
		{"notice://a", 4096, exitUnavailable, "notice.busy"},
		{"notice://a", bounds.NoticeBodyMax, exitUsage, "bytes fit"},
		{"notice://*", 1, exitUsage, "wildcard_not_allowed"},
	} {
		code, _, message := inProcess("notice", "pub", c.route, strings.Repeat("x", c.size), "--url", url)
		if code != c.code || !strings.Contains(message, c.text) {
			t.Errorf("%+v: exit code %d, %s", c, code, message)
		}
	}
}
