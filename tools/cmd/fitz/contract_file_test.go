package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/tools/internal/cli"
)

// offline runs "fitz contract" without a broker. It checks the exit code, and that the output or the
// messages contain want. It returns the output.
func offline(t testing.TB, line string, code int, want string) string {
	t.Helper()
	var out, errs strings.Builder
	got := run(t.Context(), cli.Stdio{Args: append([]string{"contract"}, strings.Fields(line)...), Stdout: &out, Stderr: &errs})
	if got != code || !strings.Contains(out.String()+errs.String(), want) {
		t.Fatalf("%s: exit code %d, output %.300q, messages %.600q\nwant %d and %q", line, got, &out, &errs, code, want)
	}
	return out.String()
}

func contentOf(t testing.TB, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func overwrite(t testing.TB, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestContractInitWorksInAnEmptyFolderAndOverwritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	offline(t, "check", exitFailure, "fitz contract init")
	offline(t, "init Shop", exitUsage, "lower case")
	offline(t, "init", exitOK, "wrote fitz.contract.yaml")
	offline(t, "check --json", exitOK, `"contract":"myapp"`)
	if schema := contentOf(t, contractSchemaFile); !json.Valid([]byte(schema)) || schema != offline(t, "schema", exitOK, "") {
		t.Errorf("the schema is %.100q", schema)
	}

	overwrite(t, "fitz.contract.yaml", "mine")
	overwrite(t, contractSchemaFile, "mine")
	offline(t, "init", exitFailure, "already exists")
	offline(t, "init shop --file other.yaml", exitOK, contractSchemaFile+" already exists")
	offline(t, "check --file other.yaml --json", exitOK, `"contract":"shop"`)
	if got := contentOf(t, "fitz.contract.yaml") + contentOf(t, contractSchemaFile); got != "minemine" {
		t.Errorf("the files hold %.100q", got)
	}
}

func TestContractGenRecognizesItsFileInEveryLanguage(t *testing.T) {
	t.Chdir(t.TempDir())
	offline(t, "init", exitOK, "")
	for _, language := range []string{"go", "typescript", "python", "rust", "dotnet"} {
		gen := "gen --out new/folder --language " + language
		path := strings.TrimSpace(offline(t, gen, exitOK, "folder"))
		overwrite(t, path, strings.ReplaceAll(contentOf(t, path), "\n", "\r\n")) // as Git does on Windows
		offline(t, gen+" --check", exitOK, "")
	}
}

func TestContractGenFindsDriftAndKeepsOtherFiles(t *testing.T) {
	const gen = "gen --out . --language python"
	t.Chdir(t.TempDir())
	offline(t, "init", exitOK, "")
	offline(t, gen+" --check", exitDrift, "is missing")
	path := strings.TrimSpace(offline(t, gen, exitOK, ""))

	overwrite(t, "fitz.contract.yaml", strings.ReplaceAll(contentOf(t, "fitz.contract.yaml"), "subject", "topic"))
	offline(t, gen+" --check", exitDrift, "is out of date")
	offline(t, gen+" --json", exitOK, `"changed":true`)
	offline(t, gen+" --json", exitOK, `"changed":false`)

	mine := strings.Repeat("mine\n", 5) + contentOf(t, path) // a notice further down does not count
	overwrite(t, path, mine)
	offline(t, gen, exitFailure, "was not generated")
	if contentOf(t, path) != mine {
		t.Errorf("%s was overwritten", path)
	}
}

func TestContractGenKeepsTheFileOfAnotherContract(t *testing.T) {
	for _, c := range []struct{ language, first, second string }{
		{"go", "my-app", "myapp"},
		{"go", "main", "maincontract"},
		{"typescript", "my-app", "my_app"},
		{"python", "my-app", "my_app"},
		{"python", "email", "email-contract"},
		{"rust", "my-app", "my_app"},
		{"dotnet", "my-app", "my_app"},
	} {
		t.Chdir(t.TempDir())
		offline(t, "init "+c.first, exitOK, "")
		offline(t, "init "+c.second+" --file second.yaml", exitOK, "")
		gen := "gen --out out --language " + c.language
		offline(t, gen, exitOK, "")
		offline(t, gen+" --file second.yaml", exitFailure, `belongs to the contract "`+c.first+`"`)
		offline(t, gen+" --file second.yaml --check", exitFailure, "choose another --out")
		offline(t, gen+" --check", exitOK, "")
	}
}

func TestContractGenRejectsAFolderWhereItsFileWouldNotWork(t *testing.T) {
	t.Chdir(t.TempDir())
	offline(t, "init", exitOK, "")
	offline(t, "gen --language python --out web/myapp.py", exitUsage, "use --out web")

	overwrite(t, "tool.go", "//go:build ignore\n\npackage main\n")
	overwrite(t, "myapp_test.go", "package myapp_test\n")
	offline(t, "gen --language go --out .", exitOK, "myapp.go")
	offline(t, "init other --file other.yaml", exitOK, "")
	offline(t, "gen --language go --out . --file other.yaml", exitFailure, "has the Go package myapp")
	offline(t, "gen --language go --out other --file other.yaml", exitOK, "other.go")

	overwrite(t, "other/__init__.py", "")
	offline(t, "gen --language python --out . --file other.yaml", exitFailure, "would hide other.py: use --out other")
	offline(t, "gen --language python --out other --file other.yaml", exitOK, "other.py")
}

func TestContractErrorsExitWith100(t *testing.T) {
	t.Chdir(t.TempDir())
	overwrite(t, "fitz.contract.yaml", "contract: a\nformat: 1\n\"\\e[2J\": 1\n")
	offline(t, "check", exitFindings, `fitz.contract.yaml:3:1: KEY_UNKNOWN: a contract has no key "\x1b[2J"; use contract,`)
	offline(t, "check --json", exitFindings, `"line":3,"problem":"a contract has no key`)
	offline(t, "gen --language go --out out", exitFindings, "has 1 error")
	if _, err := os.Stat("out"); err == nil {
		t.Error("gen wrote code for an invalid contract")
	}

	// The loader accepts these fields, which collide only once they are converted.
	overwrite(t, "fitz.contract.yaml", "contract: a\nformat: 1\ntypes: {T: {type: object, properties: {a1: {type: string}, a_1: {type: string}}}}")
	offline(t, "check", exitFindings, "A1 in Go")
	offline(t, "check", exitFindings, "A1 in .NET")
	offline(t, "gen --language go --out out", exitFindings, "fitz.contract.yaml:3:60: NAME_COLLISION")
}
