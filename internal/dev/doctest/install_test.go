package doctest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

var install = flag.Bool("install", false, "install from git, which downloads and builds the dependencies of every SDK")

const installGuide = "docs/operating/install.md"

// consoleProject is what dotnet new console writes. Some installations of .NET have no templates.
const consoleProject = `<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
</Project>`

// project is how a user creates an empty project, where the quick start goes, and how it is run.
type project struct{ heading, create, file, run string }

var projects = map[string]project{
	languages.Go: {"Go", "go mod init quick", "main.go", "go run ."},
	"typescript": {"TypeScript", `echo '{"type": "module"}' > package.json`, "main.ts", "node main.ts"},
	"python":     {"Python", "python3 -m venv ../venv\n. ../venv/bin/activate", "main.py", "python main.py"},
	"rust":       {"Rust", "cargo init --vcs none", "src/main.rs", "cargo run"},
	"dotnet":     {".NET", "echo '" + consoleProject + "' > quick.csproj", "Program.cs", "dotnet run"},
}

// The install commands of the manual work outside the checkout, with a git URL of the last commit. TestRelease
// installs the packages.
func TestInstallFromGit(t *testing.T) {
	if !*install {
		t.Skip("takes minutes: ./task test:install")
	}
	repository := bareClone(t)
	commit := strings.TrimSpace(shell(t, repository, nil, "git rev-parse --short=12 HEAD"))
	env := append(isolatedGo(t), "REPO=file://"+filepath.ToSlash(repository))
	url := startBroker(t)

	t.Run("programs", func(t *testing.T) {
		commands, _ := section(t, installGuide, "With the Go tool")
		out := shell(t, t.TempDir(), env, "export GOBIN=$PWD\n"+commands+"./fitzd --version\n./fitz version")
		if strings.Count(out, "(commit "+commit+",") != 2 {
			t.Errorf("want the commit %s twice:\n%s", commit, out)
		}
	})
	t.Run("fitz-connect", func(t *testing.T) {
		commands, _ := section(t, installGuide, "fitz-connect with the Go tool")
		folder := t.TempDir()
		// Go's default records the commit of a clone, and a machine's GOFLAGS may turn that off.
		out := shell(t, folder, env, `export GOBIN=$PWD/bin GOFLAGS="$GOFLAGS -buildvcs=auto"`+"\n"+commands+"bin/fitz-connect version")
		if !strings.Contains(out, "(commit "+commit) {
			t.Errorf("want the commit %s:\n%s", commit, out)
		}
		tryRunner(t, folder, url)
	})
	t.Run("adapters", func(t *testing.T) {
		setup, _ := section(t, quickstartGuide, "Go")
		setup, _, _ = strings.Cut(setup, "go get")
		commands, _ := section(t, "docs/guides/watermill.md", "Install")
		for example, c := range map[string]struct{ module, prints string }{
			"watermill": {"fitzwatermill", "invoice for tea"}, "telemetry": {"fitzotel", "fitz.queue.process"},
		} {
			script := "go mod init quick\n" + setup + strings.ReplaceAll(commands, "fitzwatermill", c.module) +
				`printf %s "$1" > main.go; go mod tidy; FITZ_URL=$2 go run .`
			program := read(t, "sdk-templates/go/adapters/examples/"+example+"/main.go")
			if out := shell(t, t.TempDir(), env, script, program, url); !strings.Contains(out, c.prints) {
				t.Errorf("%s printed\n%s", example, out)
			}
		}
	})
	forEachLanguage(t, func(t *testing.T, language string) {
		commands, _ := section(t, quickstartGuide, projects[language].heading)
		projects[language].quickStart(t, env, commands, url)
	})
}

// forEachLanguage runs a subtest for each language, and skips one whose toolchain is missing.
func forEachLanguage(t *testing.T, test func(t *testing.T, language string)) {
	chosen, missing, err := languages.Choose(t.Context(), []string{"all"})
	if err != nil {
		t.Fatal(err)
	}
	for _, reason := range missing {
		t.Run("missing", func(t *testing.T) { t.Skip(reason) })
	}
	for _, l := range chosen {
		t.Run(l.Name, func(t *testing.T) { test(t, l.Name) })
	}
}

// bareClone returns the path of a repository whose main branch is the checkout's last commit.
func bareClone(t *testing.T) string {
	repository := t.TempDir()
	shell(t, root, nil, `git init --quiet --bare --initial-branch main "$1"
		git -C "$1" fetch --quiet --no-tags --update-shallow "$PWD" HEAD:refs/heads/main`, repository)
	return repository
}

// quickStart creates the project outside the checkout, installs the SDK with the commands, and runs the quick start
// against each broker.
func (p project) quickStart(t *testing.T, env []string, commands string, urls ...string) {
	t.Helper()
	_, program := section(t, quickstartGuide, p.heading)
	script := strings.Join([]string{
		"mkdir quick", "cd quick", p.create, commands, `printf %s "$1" > ` + p.file, "shift",
		"for FITZ_URL; do", "export FITZ_URL", p.run, "done",
	}, "\n")
	out := shell(t, t.TempDir(), env, script, append([]string{program}, urls...)...)
	want := guideBlocks(t, quickstartGuide, "text")[0].Text
	if strings.Count(out, want) != len(urls) || strings.Contains(out, "duplicate") {
		t.Errorf("want %q once from each of %v:\n%s", want, urls, out)
	}
}

// Each SDK's README gives the install commands and the program that TestInstallFromGit runs.
func TestReadmesInstallAsTheQuickStartDoes(t *testing.T) {
	for _, l := range languages.Table {
		name := l.Generated() + "/README.md"
		if l.Name == languages.Go {
			name = sdkReadme
		}
		commands, program := section(t, quickstartGuide, projects[l.Name].heading)
		program = strings.Replace(program, "pub async fn main", "async fn main", 1) // Rust's example is a module
		if !strings.Contains(unindented(read(t, name)), unindented(program)) {
			t.Errorf("%s lacks\n%s", name, program)
		}
		if !strings.Contains(strings.ReplaceAll(read(t, name), "\n$ ", "\n"), commands) {
			t.Errorf("%s lacks\n%s", name, commands)
		}
	}
}

// isolatedGo returns variables that keep the test's module version and git settings out of the user's. Dependencies
// come from the user's module cache, and git can only read local repositories.
func isolatedGo(t *testing.T) []string {
	setting := func(name string) string { return strings.TrimSpace(shell(t, root, nil, "go env "+name)) }
	return []string{
		"GIT_CONFIG_GLOBAL=" + filepath.Join(t.TempDir(), "gitconfig"), "GIT_ALLOW_PROTOCOL=file",
		"GOMODCACHE=" + t.TempDir(), "GOFLAGS=" + setting("GOFLAGS") + " -modcacherw",
		"GOPROXY=file://" + filepath.ToSlash(setting("GOMODCACHE")) + "/cache/download," + setting("GOPROXY"),
	}
}

// section returns the console commands below a heading, without their prompts, and the program that follows them.
func section(t *testing.T, name, heading string) (commands, program string) {
	t.Helper()
	_, text, _ := strings.Cut(read(t, name), "\n## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	found, err := Blocks(name, text)
	if err != nil || len(found) == 0 || found[0].Language() != "console" {
		t.Fatalf("%s has no commands below %q: %v", name, heading, err)
	}
	for line := range strings.Lines(found[0].Text) {
		commands += strings.TrimPrefix(line, "$ ")
	}
	return commands, found[len(found)-1].Text
}

// shell runs a script that must succeed, and returns its output.
func shell(t *testing.T, folder string, env []string, script string, args ...string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "sh"}, args...)...)
	command.Dir, command.Env = folder, append(os.Environ(), env...)
	out, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}
