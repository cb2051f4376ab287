//lint:file-ignore SA1019 Operators have X25519 keys, and older releases of age know no others.

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

func TestFamilyMovesThroughAFileAndAPipe(t *testing.T) {
	t.Parallel()
	source, target, name := newSite(t), newSite(t), filepath.Join(t.TempDir(), "family.export")
	identity, _ := age.GenerateX25519Identity()
	key := " --age-identity-file " + secretFile(t, identity.String())
	source.ok("kv put kv://r/a/k colour blue", "")
	source.steps(
		step{line: "family freeze @", code: exitUsage, message: "--family"},
		step{line: "family drop @ --family 1 --yes", code: exitFailure, message: "not frozen"},
		step{line: "family freeze @ --family 1", out: "tenant 1 is frozen\n"},
		step{line: "family export @ --family 1 " + name + " --age-recipient " + identity.Recipient().String()},
		step{line: "queue ls @", code: exitUnavailable, message: "frozen"},
	)
	if status := source.ok("status @", ""); !strings.Contains(status, "frozen") {
		t.Error(status)
	}
	plain := source.ok("family export - @ --family 1", "")
	encrypted, _ := os.ReadFile(name)
	const line = "family import @ --family 1 --move "
	target.steps(
		step{line: line + name, code: exitFailure, message: "--age-identity-file"},
		step{line: line + fileWith(t, plain[:len(plain)-1]), code: exitFailure, message: "nothing was imported"},
		step{line: line + "-", input: strings.Replace(plain, "blue", "glue", 1), code: exitFailure, message: "corrupt"},
		step{line: line + "-" + key, input: plain[:len(plain)-1], code: exitFailure, message: "is not encrypted"},
		step{line: line + "-" + key, input: string(encrypted[:len(encrypted)-1]), code: exitFailure, message: "nothing was imported"},
		step{line: line + name + key, out: "tenant 1 is imported and serving\n"},
		step{line: line + "-", input: plain + strings.Repeat("x", 16<<20), code: exitFailure, message: "not empty"},
	)
	if preview := source.ok("family drop @ --family 1", ""); !strings.Contains(preview, "add --yes") {
		t.Error(preview)
	}
	source.steps(
		step{line: line + "-", input: plain, code: exitFailure, message: "not empty"},
		step{line: "family drop @ --family 1 --yes", out: "tenant 1 is empty, and stays frozen\n"},
		step{line: line + "-", input: plain, out: "tenant 1 is imported, and stays frozen until fitz family thaw\n"},
		step{line: "family thaw @ --family 1", out: "tenant 1 is serving\n"},
	)
	newSite(t).steps(step{line: "family import @ --family 1 -", input: plain, out: "tenant 1 is imported and serving\n",
		message: "repeat those made there since"})
	for _, s := range []*site{source, target} {
		if value := s.ok("kv get kv://r/a/k colour", ""); !strings.HasPrefix(value, "blue") {
			t.Errorf("%q", value)
		}
	}
}
