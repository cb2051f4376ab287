//go:build unix

package shell

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestShellReadsTheWordsBack(t *testing.T) {
	words := []string{"plain", "", "a b", "it's", "*", "^A$", "$HOME", "`a`", "~", "#", "{a,b}", "a\nb", "a\n", `\"`, "a;b"}
	out, err := exec.Command("sh", "-c", `printf '%s\0' `+Join(words)).Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, words) {
		t.Errorf("got %q, error %v", got, err)
	}
}

func TestLiteralWordsAreNotQuoted(t *testing.T) {
	const line = "A=b,c go test -vet=off ./a/... unix::"
	if got := Join(strings.Fields(line)); got != line {
		t.Errorf("got %s", got)
	}
}
