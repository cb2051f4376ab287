package contracts

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/codegen/contract"
)

// The generated modules are private to a binary, so the compiler sees which parts are unused.
func init() {
	toolchains["rust"] = toolchain{
		place: func(_, file string) string { return path.Join("src/generated", file) },
		build: buildRust,
		lint: func(t *testing.T, w *workspace) {
			w.run(t, "cargo", "fmt", "--check")
			cargo(t, w, "clippy", "--", "-D", "warnings")
			// Markdown in a description would show as a broken link, HTML, or a block of invalid code.
			cargo(t, w, "rustdoc", "--", "-D", "warnings")
			t.Run("long names", func(t *testing.T) { testRustLayout(t, w) })
		},
	}
}

// upgradeRustProbe applies the upgrade step for regenerated types to the probe of 0.5.0: a struct literal ends with
// the default of the other fields, and a program does not construct an unknown variant.
var upgradeRustProbe = strings.NewReplacer(
	"0xff].into()),", "0xff].into()), ..Default::default()",
	"Placed { items }", "Placed { items, ..Default::default() }",
	"count: number(count),", "count: number(count), ..Default::default()",
	" sent_at,\n", " sent_at, ..Default::default()\n",
	"Stock { item, count }", "Stock { item, count, ..Default::default() }",
	"Some(Move::Unknown)", "None",
)

func buildRust(t *testing.T, w *workspace) []string {
	if w.released && strings.HasSuffix(w.dir, "-0-5-0-regenerated") {
		w.put(t, "src/main.rs", upgradeRustProbe.Replace(read(t, filepath.Join(w.dir, "src/main.rs"))))
	}
	var modules []string
	for _, file := range w.files {
		modules = append(modules, "pub mod "+strings.TrimSuffix(path.Base(file), ".rs")+";\n")
	}
	slices.Sort(modules)
	w.put(t, "src/generated/mod.rs", strings.Join(modules, ""))
	w.put(t, "Cargo.lock", read(t, filepath.Join(w.sdk, "Cargo.lock"))) // pins the versions
	cargo(t, w, "build")
	return []string{filepath.Join(w.root, ".task/rust/debug/contract-probe")}
}

func cargo(t *testing.T, w *workspace, command string, args ...string) {
	t.Helper()
	w.run(t, append([]string{"cargo", command, "--quiet", "--target-dir", filepath.Join(w.root, ".task/rust")}, args...)...)
}

// testRustLayout has names of every length in every place where rustfmt may break a line. The result
// is only formatted, because compiling it would take long.
func testRustLayout(t *testing.T, w *workspace) {
	var types, entries strings.Builder
	for n := 2; n <= contract.NameBytesMax; n++ {
		name := func(first string) string { return first + strings.Repeat("x", n-1) }
		ref := fmt.Sprintf(`{$ref: "#/types/%s"}`, name("E"))
		fmt.Fprintf(&types, "  %s: {type: string, enum: [%s]}\n", name("E"), name("v"))
		fmt.Fprintf(&types, "  %s: {type: object, properties: {}}\n", name("N"))
		fmt.Fprintf(&types, "  %s: {oneOf: [{$ref: \"#/types/%s\"}], x-open: true}\n", name("U"), name("V"))
		fmt.Fprintf(&types, "  %s: {type: object, required: [%s], properties: {%[2]s: {const: %[2]s}, a: %s}}\n", name("V"), name("k"), ref)
		fmt.Fprintf(&types, "  A%d: {type: object, properties: {a: {$ref: \"#/types/%s\"}}}\n", n, name("V")) // a variant alone
		// One field in each struct, as rustfmt leaves a whole struct alone if any field cannot fit.
		for i, field := range []string{"a", name("F"), strings.Repeat("f", 30)} {
			for depth, schema := 0, ref; depth < 4; depth++ {
				fmt.Fprintf(&types, "  O%dx%dx%d: {type: object, required: [%s], properties: {%[4]s: %s}}\n", n, i, depth, field, schema)
				schema = fmt.Sprintf([]string{"{type: array, items: %s}", "{type: object, additionalProperties: %s}"}[depth%2], schema)
			}
		}
		for i, e := range []struct{ name, route, more string }{
			{name("a"), "", "job: Ex"},
			{name("b"), "/{a}", "job: Ex"},
			{"", "/" + name("x"), "job: Ex"},
			{"", "/{" + name("p") + "}", "job: Ex"},
			{"", "/{" + name("p") + "}", "job: Ex, parameters: {" + name("p") + ": " + name("E") + "}"},
			{"", "/{a}", "job: Ex, parameters: {a: " + name("E") + "}"},
			{"", "", "job: " + name("E")},
			{"", "/{a}", "job: " + name("E")},
			{"", "/{a}", "job: " + name("E") + ", result: " + name("N")},
		} {
			if e.name == "" {
				e.name = fmt.Sprintf("e%dx%d", n, i)
			}
			if e.route == "" {
				e.route = "/x"
			}
			fmt.Fprintf(&entries, "  %s: {route: \"queue://r%d/a%d%s\", %s}\n", e.name, n, i, e.route, e.more)
		}
	}
	w.put(t, "layout/contract.yaml", "contract: long\nformat: 1\ntypes:\n"+types.String()+"queues:\n"+entries.String())
	dir := filepath.Join(w.dir, "layout")
	runFitz(t, nil, "contract", "gen", "--file", filepath.Join(dir, "contract.yaml"), "--language", "rust", "--out", dir)
	for _, edition := range []string{"2021", "2024"} {
		w.run(t, "rustfmt", "--check", "--edition", edition, "layout/long.rs")
	}
}
