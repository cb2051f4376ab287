package rust

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"testing"
)

func TestTwoNamesNeverBecomeOneIdentifier(t *testing.T) {
	for scope, spell := range map[string]func(string) string{
		"member": member, "variable": variable, "function": function, "constant": constant,
	} {
		names := map[string]string{}
		for _, stem := range []string{"type", "self", "r", "options", "clone", "new", "all", "names", "route"} {
			for _, name := range []string{stem, stem + "_", stem + "__"} {
				if other, taken := names[spell(name)]; taken {
					t.Errorf("%s: %s and %s both become %s", scope, other, name, spell(name))
				}
				names[spell(name)] = name
			}
		}
	}
}

// A type cannot have two inherent methods of one name, whatever their visibility, and fitzgen check knows only the public ones.
func TestHandWrittenClientsHaveNoPrivateMethods(t *testing.T) {
	block := regexp.MustCompile(`(?ms)^impl \w*Client \{$.*?^\}`)
	private := regexp.MustCompile(`(?m)^    (?:pub\(\w+\) )?(?:async |const )*fn (\w+)`)
	sources, blocks := os.DirFS("../../sdk-templates/rust/src"), 0
	err := fs.WalkDir(sources, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".rs" || path.Dir(name) == "generated" {
			return err
		}
		content, err := fs.ReadFile(sources, name)
		for _, methods := range block.FindAll(content, -1) {
			blocks++
			for _, match := range private.FindAllSubmatch(methods, -1) {
				t.Errorf("%s: a generated method could have the name of %s; make it a function", name, match[1])
			}
		}
		return err
	})
	if err != nil || blocks == 0 {
		t.Fatalf("found %d blocks of methods: %v", blocks, err)
	}
}
