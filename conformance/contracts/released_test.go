package contracts

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
	"github.com/fitzwire/fitz/internal/dev/releases"
)

// everyField is a value of the probe's type All, in the form in which every language writes it.
const everyField = `{"from":"a","tags":["b"],"id":"c","small":-1,"bigId":9007199254740993,"real":1.5,"flag":true,
	"data":"AP8=","color":"dark-blue","pay":{"kind":"card","last4":"1234"},"move":{"type":"up","by":2},
	"counts":{"d":3},"grid":[[0.5]],"children":[{"from":"e","tags":[]}]}`

// The last release's probe stands for a user's program. It must compile and work with today's SDK, both with the code that
// its release generated and after that code is generated again.
func TestProgramsOfReleasesKeepWorking(t *testing.T) {
	root, err := filepath.Abs("../..")
	check(t, err)
	r, err := releases.Last(root)
	check(t, err)
	for _, l := range chosenLanguages(t) {
		for _, code := range []string{"kept", "regenerated"} {
			t.Run(l.Name+"/"+r.Version+"/"+code, func(t *testing.T) {
				name := l.Name + "-" + strings.ReplaceAll(r.Version, ".", "-") + "-" + code
				w := buildReleased(t, l, root, name, releasedFiles(t, root, r), code == "kept")
				testRoundTrip(t, w)
				testShop(t, w, w)
				if isScript(l.Name) {
					w.run(t, append(flowCommand(w), startBroker(t).url)...)
				}
			})
		}
	}
}

func isScript(language string) bool { return language == "python" || language == "typescript" }

// contractsOf returns the names of the contracts that a language's programs import.
func contractsOf(language string) []string {
	if isScript(language) {
		return []string{"probe", "shop", "edges", "flow"}
	}
	return []string{"probe", "shop"}
}

// releasedFiles returns a folder with a release's testdata, and with its generated code in gen/LANGUAGE/CONTRACT.
func releasedFiles(t *testing.T, root string, r releases.Release) string {
	folder, err := releases.Cached(root, r, "contracts", func(tree, into string) error {
		const testdata = "conformance/contracts/testdata"
		commands := [][]string{
			{"go", "build", "-buildvcs=false", "-gcflags=./...=-N -l -dwarf=false", "-ldflags=-s -w", "-o", "bin/", "./tools/cmd/fitz"},
		}
		for _, l := range languages.Table {
			for _, name := range contractsOf(l.Name) {
				commands = append(commands, []string{
					filepath.Join(tree, "bin/fitz"), "contract", "gen", "--file", testdata + "/" + name + ".yaml",
					"--language", l.Name, "--out", filepath.Join(into, "gen", l.Name, name),
				})
			}
		}
		for _, args := range commands {
			cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
			cmd.Dir, cmd.Env = tree, environment()
			if out, err := cmd.CombinedOutput(); err != nil {
				return fmt.Errorf("%v: %w\n%s", cmd, err, out)
			}
		}
		return os.CopyFS(filepath.Join(into, "testdata"), os.DirFS(filepath.Join(tree, testdata)))
	})
	check(t, err)
	return folder
}

// buildReleased compiles a release's probe with today's SDK, in the workspace with the given name.
func buildReleased(t *testing.T, l *languages.Language, root, name, released string, keepCode bool) *workspace {
	check(t, l.Prepare(t.Context(), root, t.Output()))
	testdata := filepath.Join(released, "testdata")
	w := &workspace{
		language: l.Name, toolchain: toolchains[l.Name], root: root, released: true, shop: filepath.Join(testdata, "shop.yaml"),
		dir: filepath.Join(root, ".task/contracts", name), sdk: filepath.Join(root, l.Folder()),
	}
	// Go's imports name the workspace, and Rust's probes share a target folder, so each needs its own name.
	moved := strings.NewReplacer(".task/contracts/go/", ".task/contracts/"+name+"/", "contract-probe", name)
	check(t, fs.WalkDir(os.DirFS(filepath.Join(testdata, l.Name)), ".", func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			w.put(t, file, moved.Replace(read(t, filepath.Join(testdata, l.Name, file))))
		}
		return err
	}))
	for _, contract := range contractsOf(l.Name) {
		if keepCode {
			w.add(t, contract, filepath.Join(released, "gen", l.Name, contract))
		} else {
			w.generate(t, contract, filepath.Join(testdata, contract+".yaml"))
		}
	}
	w.command = w.toolchain.build(t, w)
	w.command[0] = strings.Replace(w.command[0], "debug/contract-probe", "debug/"+name, 1)
	return w
}

// testRoundTrip has the probe read a value with every kind of field, and write it back.
func testRoundTrip(t *testing.T, w *workspace) {
	b := startBroker(t)
	_, err := b.client.KV().Set(t.Context(), shelf, "in", []byte(everyField), nil)
	check(t, err)
	p := w.startProbe(t, b, everyShelf)
	p.expect(t, "ok", "read", "a", "in")
	p.expect(t, "ok", "write", "out")
	written, _, err := b.client.KV().Get(t.Context(), shelf, "out")
	check(t, err)
	if !reflect.DeepEqual(values(t, written), values(t, []byte(everyField))) {
		t.Errorf("wrote %s, want %s", written, everyField)
	}
}
