// Package languages is the table of the languages that have an SDK: what each needs, how it is built and tested, and
// which of its programs take part in the conformance suite and in fleets. A further language is a further row.
package languages

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Language is one row. Its commands run in the root of the source tree, where nothing else is said.
type Language struct {
	Name  string // of its folders below sdk-templates and generated, in flags, tasks and reports
	Tools []Tool // its toolchain

	Install Install
	Build   [][]string // in Folder, after Install
	Test    []string   // in Folder, after Build: unit tests
	Lint    [][]string // in Folder, after Build; Test covers the same. Go has check:lint, and .NET analyzers run in Build
	Bench   []string   // in Folder, after Build: benchmarks; those of Go are in its packages
	Printed string     // folder of printed code, copied from the generated package into Folder before the build; may be empty

	Imports ImportRule

	Driver []string // of the conformance suite; of Go the tools build their own
	Fleet  []string // worker of internal/dev/cmd/fleet; of Go that program itself
	Up     []string // worker of tools/cmd/fitz-up; of Go the command line tool

	DriverEnv []string // added to the environment of Driver

	Example []string // program of a guide, after Build; $name is its name, such as kv or commit

	Packing Packing  // Go has none: its package is the module
	API     []string // in Folder, with the files of Pack as further arguments: prints what internal/dev/cmd/sdkparity reads

	APINeedsBuild bool // API runs only after Prepare
}

// Tool is a program that must be there.
type Tool struct {
	Name  string
	Least string // version; empty: any
}

// Install is how the packages of others are installed, in Folder. It is done again when Lock is newer than Mark.
// Without a command there is nothing to install.
type Install struct {
	Command    []string
	Lock, Mark string
}

// Go is the language that is always there.
const Go = "go"

// Table has all languages, Go first.
var Table = []Language{
	{
		Name: Go, Tools: []Tool{{Name: "go"}},
		Test: []string{"go", "test", "-short", "./..."},
		API:  []string{"go", "run", "./api"},

		Example: []string{"go", "run", "./sdk-templates/go/examples/$name"},
	},
	{
		Name: "typescript", Tools: []Tool{{"node", "26"}, {"npm", ""}}, Printed: "src/gen",
		Install: Install{[]string{"npm", "ci"}, "package-lock.json", "node_modules/.package-lock.json"},
		Build:   [][]string{{"npm", "run", "build"}, {"npx", "tsc", "-p", "tsconfig.tools.json"}},
		Test:    []string{"npm", "test"},
		Bench:   []string{"node", "dist/bench/main.js"},
		Driver:  []string{"node", "sdk-templates/typescript/dist/driver/main.js"},
		Fleet:   []string{"node", "sdk-templates/typescript/dist/driver/fleet.js"},
		Up:      []string{"node", "sdk-templates/typescript/dist/examples/balance.js"},
		Example: []string{"node", "sdk-templates/typescript/dist/examples/$name.js"},
		Packing: Packing{
			Borrowed: "node_modules",
			Commands: [][]string{{"npm", "pack"}},
			Packages: []Package{{"*-$version.tgz", 1, "package.json"}},
		},
		API: []string{"node", "api/main.js"},

		Lint: [][]string{
			{"npx", "biome", "check", "--config-path=biome.json", ".", "../../internal/dev/peers/jobs/client.ts", "../../internal/dev/peers/jobs/restate/client.ts"},
			{"npx", "tsc", "-p", "broker"},
		},
		Imports: ImportRule{
			Check: []string{"node_modules/.bin/biome", "lint", "--config-path=$sdk/biome.json", "--only=style/noRestrictedImports", "$sdk/src"},
			Reads: []string{"src", "biome.json"},
			Violations: []Violation{
				{"src/core/engine.ts", "import '../lease/handle.js';"},
				{"src/core/session.ts", "import type { LeaseItem } from '../gen/lease.js';"},
				{"src/base/failures.ts", "import type { Session } from '../core/session.js';"},
				{"src/kv/transaction.ts", "export type { StreamEntry } from '../stream/append.js';"},
				{"src/queue/consumer.ts", "import type { Client } from '../client.js';"},
			},
		},
	},
	{
		Name: "python", Tools: []Tool{{"python3", "3.15"}}, Printed: "src/fitzwire/_gen",
		Install: Install{[]string{"python3", "install.py"}, "requirements.txt", "../../.task/python/installed"},
		Build:   [][]string{{"../../.task/python/bin/python", "-m", "compileall", "-q", "src", "driver"}},
		Test:    []string{"../../.task/python/bin/python", "-m", "pytest", "-ra"},
		Bench:   []string{"../../.task/python/bin/python", "bench"},
		Driver:  []string{".task/python/bin/python", "sdk-templates/python/driver"},
		Fleet:   []string{".task/python/bin/python", "sdk-templates/python/driver/fleet.py"},
		Up:      []string{".task/python/bin/python", "sdk-templates/python/examples/balance.py"},
		Example: []string{".task/python/bin/python", "sdk-templates/python/examples/guide_$name.py"},
		Packing: Packing{
			Commands: [][]string{{"$root/.task/python/bin/python", "-m", "build", "--no-isolation"}},
			Output:   "dist",
			Packages: []Package{{"*-$version-py3-none-any.whl", 1, "METADATA"}, {"*-$version.tar.gz", 1, "PKG-INFO"}},
		},
		API: []string{"../../.task/python/bin/python", "api"},

		Lint: [][]string{{"../../.task/python/bin/python", "-m", "pytest", "test/test_tools.py::test_tools_find_nothing"}},
		Imports: ImportRule{
			Check: []string{"env", "PYTHONPATH=$sdk/src", "../../.task/python/bin/lint-imports", "$sdk/.importlinter", "--no-cache", "--no-logo"},
			Reads: []string{"src", ".importlinter"},
			Violations: []Violation{
				{"src/fitzwire/_core/engine.py", "if TYPE_CHECKING: from .._queue.consumer import Consumer"},
				{"src/fitzwire/_kv/entry.py", "from .._lease.handle import Lease"},
				{"src/fitzwire/_core/window.py", "from .._gen.notice import NOTICE_PUBLISH"},
			},
		},
	},
	{
		Name: "rust", Tools: []Tool{{"cargo", "1.100"}}, Printed: "src/generated",
		Build: [][]string{
			// One command has one set of features, which is that of Test, so the SDK is compiled once.
			{"cargo", "build", "--locked", "--workspace", "--all-features", "--bins", "--example", "balance", "--example", "guides"},
		},
		Test:   []string{"cargo", "test", "--locked", "--all-features", "--tests"},
		Bench:  []string{"cargo", "bench", "--locked", "--manifest-path", "driver/Cargo.toml", "--bench", "sdk"},
		Driver: []string{".task/rust/debug/fitz-driver-rust"},
		Fleet:  []string{".task/rust/debug/fitz-fleet-rust"},
		Up:     []string{".task/rust/debug/examples/balance"},
		Packing: Packing{
			Borrowed: "Cargo.lock",
			Commands: [][]string{{"cargo", "package", "--no-verify", "--allow-dirty", "--target-dir", "target"}},
			Output:   "target/package",
			Packages: []Package{{"*-$version.crate", 1, "Cargo.toml"}},
		},
		API: []string{"../../.task/rust/debug/fitz-api-rust"},

		APINeedsBuild: true, // the reader is in the driver's package

		Example: []string{".task/rust/debug/examples/guides", "$name"},
		Lint: [][]string{
			{"cargo", "fmt", "--all", "--check"},
			{"cargo", "clippy", "--quiet", "--locked", "--workspace", "--all-features", "--all-targets", "--", "-D", "warnings"},
		},
		Imports: ImportRule{
			Check: []string{"../../.task/rust/debug/fitz-imports-rust", "$sdk"},
			Reads: []string{"src"},
			Violations: []Violation{
				{"src/core/engine.rs", "use crate::lease::service::Leases;"},
				{"src/core/window.rs", "use crate::generated::{bounds, notice::NoticeUnsubscribeRequest};"},
				{"src/kv/entry.rs", "use super::super::stream::client::StreamClient;"},
				{"src/base/clock.rs", "fn f() { tokio::select! { () = crate::core::dial::first() => {} } }"},
				{"src/transfer/upload.rs", "fn f(_: crate::Client) {}"},
				{"src/rpc/calls.rs", "impl Session { pub fn serve(&self) {} }"},
			},
		},
	},
	{
		Name: "dotnet", Tools: []Tool{{"dotnet", "10"}}, Printed: "src/Fitzwire.Client/Gen",
		Build: [][]string{
			{"dotnet", "build", "-c", "Release", "driver"},
			{"dotnet", "build", "-c", "Release", "examples/Balance"},
			{"dotnet", "build", "-c", "Release", "examples/Guides"},
			{"dotnet", "build", "-c", "Release", "layers"},
		},
		Test:   []string{"dotnet", "run", "-c", "Release", "--project", "test"},
		Bench:  []string{"dotnet", "run", "-c", "Release", "--project", "bench"},
		Driver: []string{"dotnet", "sdk-templates/dotnet/artifacts/bin/Fitzwire.Driver/release/Fitzwire.Driver.dll"},
		Fleet:  []string{"dotnet", "sdk-templates/dotnet/artifacts/bin/Fitzwire.Driver/release/Fitzwire.Driver.dll", "fleet"},
		Up:     []string{"dotnet", "sdk-templates/dotnet/artifacts/bin/Balance/release/Balance.dll"},
		// The runner kills the driver of a failed case, which would leave the runtime's diagnostic pipes behind.
		DriverEnv: []string{"DOTNET_EnableDiagnostics=0"},
		Packing: Packing{
			// The first command builds both projects. The analyzers have seen the same source in Folder.
			Commands: [][]string{
				{
					"dotnet", "pack", "src/Fitzwire.Extensions.DependencyInjection",
					"-p:RunAnalyzers=false", "-p:PathMap=$copy=/_",
				},
				{"dotnet", "pack", "src/Fitzwire.Client", "--no-build"},
			},
			Output:   "artifacts/package/release",
			Packages: []Package{{"*.$version.nupkg", 2, "*.nuspec"}},
		},
		API: []string{"dotnet", "run", "-c", "Release", "--project", "api"},

		Lint: [][]string{{
			"dotnet", "format", "whitespace", "--folder", ".", "--verify-no-changes",
			"--exclude", "artifacts/", "src/Fitzwire.Client/Gen/",
		}},
		Imports: ImportRule{
			Check: []string{"dotnet", "artifacts/bin/Fitzwire.Layers/release/Fitzwire.Layers.dll", "$sdk"},
			Reads: []string{"src/Fitzwire.Client"},
			Violations: []Violation{
				{"src/Fitzwire.Client/Core/Engine.cs", "class Upward { Consumer consumer; }"},
				{"src/Fitzwire.Client/Kv/Transaction.cs", "class Sibling { StreamClient streams; }"},
				{"src/Fitzwire.Client/Core/Session.cs", "class Generated { object renew = Operations.LeaseRenew; }"},
			},
		},

		Example: []string{"dotnet", "sdk-templates/dotnet/artifacts/bin/Guides/release/Guides.dll", "$name"},
	},
}

// Folder is where people write the SDK, below the root.
func (l *Language) Folder() string { return path.Join("sdk-templates", l.Name) }

// Generated is the folder of the generated package, below the root.
func (l *Language) Generated() string { return path.Join("generated", l.Name) }

// Named returns a language of the table.
func Named(name string) (*Language, error) {
	var names []string
	for i := range Table {
		if Table[i].Name == name {
			return &Table[i], nil
		}
		names = append(names, Table[i].Name)
	}
	return nil, fmt.Errorf("there is no SDK for the language %q, only for %s", name, strings.Join(names, ", "))
}

// ErrMissing means that a part of a toolchain is not on this machine.
var ErrMissing = errors.New("not found")

// Check returns an error that is ErrMissing when the toolchain is not there.
func (l *Language) Check(ctx context.Context) error {
	for _, t := range l.Tools {
		if err := t.check(ctx); err != nil {
			return fmt.Errorf("%s: %w", l.Name, err)
		}
	}
	return nil
}

// String is the tool with its version: node 26 or newer.
func (t Tool) String() string {
	if t.Least == "" {
		return t.Name
	}
	return t.Name + " " + t.Least + " or newer"
}

func (t Tool) check(ctx context.Context) error {
	if _, err := exec.LookPath(t.Name); err != nil {
		return fmt.Errorf("%v %w", t, ErrMissing)
	}
	if t.Least == "" {
		return nil
	}
	text, err := exec.CommandContext(ctx, t.Name, "--version").Output()
	if err != nil {
		return fmt.Errorf("%s --version: %w", t.Name, err)
	}
	if found := version(string(text)); slices.Compare(found, version(t.Least)) < 0 {
		return fmt.Errorf("%v %w, only %s", t, ErrMissing, strings.TrimSpace(string(text)))
	}
	return nil
}

var dotted = regexp.MustCompile(`\d+(\.\d+)*`)

// version returns the numbers of the first version in a text.
func version(text string) (numbers []int) {
	for part := range strings.SplitSeq(dotted.FindString(text), ".") {
		n, _ := strconv.Atoi(part) // digits, or nothing
		numbers = append(numbers, n)
	}
	return numbers
}

// InCI reports whether continuous integration runs the tools: then every language must be there.
func InCI() bool { return os.Getenv("CI") == "true" }

// Variable names the languages that the tools use, with commas between them. Without it they use Go.
const Variable = "FITZ_LANGUAGES"

// All in place of names stands for every language whose toolchain is there.
const All = "all"

// Choose returns the languages with these names, in the order of the table, and of All in missing a line for each that
// is left out, with the reason. A language that was named must be there, and under InCI all.
func Choose(ctx context.Context, names []string) (chosen []*Language, missing []string, err error) {
	for _, name := range names {
		if _, err := Named(name); err != nil && name != All {
			return nil, nil, err
		}
	}
	for i := range Table {
		l := &Table[i]
		named := slices.Contains(names, l.Name)
		if !named && !slices.Contains(names, All) {
			continue
		}
		err := l.Check(ctx)
		switch {
		case err == nil:
			chosen = append(chosen, l)
		case !named && !InCI() && errors.Is(err, ErrMissing):
			missing = append(missing, err.Error())
		default:
			return nil, nil, err
		}
	}
	return chosen, missing, nil
}

// FromEnvironment chooses by Variable.
func FromEnvironment(ctx context.Context) (chosen []*Language, missing []string, err error) {
	names := os.Getenv(Variable)
	if names == "" {
		names = Go
	}
	return Choose(ctx, strings.Split(names, ","))
}
