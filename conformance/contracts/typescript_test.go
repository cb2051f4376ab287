package contracts

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"testing"
)

func init() {
	toolchains["typescript"] = toolchain{
		place: func(_, file string) string { return path.Join("gen", file) },
		build: buildTypeScript,
		lint: func(t *testing.T, w *workspace) {
			w.run(t, filepath.Join(w.sdk, "node_modules/.bin/biome"), "check", "--error-on-warnings", "gen", "main.ts", "edges.ts")
		},
	}
}

// buildTypeScript links the built SDK as a package, compiles with the SDK's strict settings, and tests the codecs.
func buildTypeScript(t *testing.T, w *workspace) []string {
	addScriptContracts(t, w)
	if !w.released {
		w.generate(t, "members", "testdata/typescript/members.yaml")
	}
	for name, target := range map[string]string{"@fitzwire/client": ".", "@types/node": "node_modules/@types/node"} {
		link := filepath.Join(w.dir, "node_modules", name)
		check(t, os.MkdirAll(filepath.Dir(link), 0o755))
		relative, err := filepath.Rel(filepath.Dir(link), filepath.Join(w.sdk, target))
		check(t, err)
		if err := os.Symlink(relative, link); !errors.Is(err, fs.ErrExist) {
			check(t, err)
		}
	}
	w.put(t, "biome.json", biomeSettings)
	w.run(t, filepath.Join(w.sdk, "node_modules/.bin/tsc"), "-p", ".")
	w.run(t, "node", "dist/edges.js")
	return []string{"node", filepath.Join(w.dir, "dist/main.js")}
}

// biomeSettings has the SDK's format, and all recommended rules.
const biomeSettings = `{
  "formatter": {"indentStyle": "space", "indentWidth": 2, "lineWidth": 120},
  "javascript": {"formatter": {"quoteStyle": "single"}}
}
`
