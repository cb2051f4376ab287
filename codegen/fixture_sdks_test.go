package codegen

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/output"
	"github.com/fitzwire/fitz/internal/languages"
)

// codecTests are the tests of each SDK that know no domain. In commands, $root is the source tree.
var codecTests = map[string]struct {
	files    string
	commands []string
}{
	"typescript": {
		"tsconfig.tools.json test/codec.test.ts test/codec.property.test.ts test/pattern.test.ts test/vectors.ts",
		[]string{
			"ln -s $root/sdk-templates/typescript/node_modules", "npm run build", "npx tsc -p tsconfig.tools.json",
			"node --test dist/test/codec.test.js dist/test/codec.property.test.js dist/test/pattern.test.js",
		},
	},
	"python": {
		"pytest.ini test/vectors.py test/test_codec.py test/test_codec_property.py test/test_pattern.py",
		[]string{
			"env PYTHONPATH=src $root/.task/python/bin/python -m pytest",
			"env PYTHONPATH=src $root/.task/python/bin/python -m pyright --pythonpath $root/.task/python/bin/python src",
		},
	},
	"rust": {
		"Cargo.lock tests/codec.rs tests/routes.rs tests/support/mod.rs tests/support/read.rs",
		// The packages of others are built already. Without a profile of its own, cargo would later take this crate for the real one.
		[]string{"cargo test --locked --all-features --test codec --test routes --target-dir $root/.task/rust " +
			"--config profile.dev.package.fitzwire.codegen-units=16"},
	},
	"dotnet": {
		"test/CodecTests.cs test/RouteTests.cs test/Schedules.cs test/Vectors.cs test/Fitzwire.Tests.csproj",
		// The analyzers judge the style of the plain source, and no test here runs an example.
		[]string{"rm -r examples", "env RunAnalyzers=false dotnet run -c Release --project test"},
	},
}

// What is generated for all seven domains compiles together with the plain source of each language, and its codecs and grammars pass every
// golden vector. TestOtherDomains is the same for Go.
func TestOtherDomainsInEveryLanguage(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles trees of its own")
	}
	tree, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := output.Write(filepath.Join(dir, "generated"), otherDomains(t)); err != nil {
		t.Fatal(err)
	}
	for _, l := range languages.Table[1:] {
		t.Run(l.Name, func(t *testing.T) {
			err := l.Check(t.Context())
			if errors.Is(err, languages.ErrMissing) && !languages.InCI() {
				t.Skip(err)
			}
			sdk, tests := filepath.Join(dir, l.Folder()), codecTests[l.Name]
			err = errors.Join(err, l.Prepare(t.Context(), tree, io.Discard), os.CopyFS(sdk, os.DirFS(filepath.Join(dir, l.Generated()))))
			for name := range strings.FieldsSeq(tests.files) {
				text, readErr := os.ReadFile(filepath.Join(tree, l.Folder(), name))
				to := filepath.Join(sdk, name)
				err = errors.Join(err, readErr, os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o644))
			}
			if err != nil || len(tests.commands) == 0 {
				t.Fatalf("%d commands, %v", len(tests.commands), err)
			}
			for _, line := range tests.commands {
				args := strings.Fields(line)
				for i := range args {
					args[i] = strings.ReplaceAll(args[i], "$root", tree)
				}
				cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
				cmd.Dir = sdk
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", line, err, out)
				}
			}
		})
	}
}
