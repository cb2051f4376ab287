package dotnet

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestNoAccessorCanHideANameThatTheClientUses(t *testing.T) {
	text, err := os.ReadFile("../../sdk-templates/dotnet/src/Fitzwire.Client/Client.cs")
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`(?s)^.*class FitzClient|///[^\n]*`).ReplaceAll(text, nil)
	classOrMethod := regexp.MustCompile(`(?m)[^.\w]([A-Z]\w*)\.\w|^    (?:public|private|internal) [^=(\n]* ([A-Z]\w*)\(`)
	matches := classOrMethod.FindAllStringSubmatch(string(text), -1)
	if len(matches) == 0 {
		t.Fatal("found no names in Client.cs")
	}
	for _, match := range matches {
		if name := match[1] + match[2]; !slices.Contains(usedByClient, name) {
			t.Errorf("usedByClient lacks %s", name)
		}
	}
}
