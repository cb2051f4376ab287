package doctest

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/conformance/brokerproc"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/dev/languages"
)

var (
	testRelease  = flag.Bool("release", false, "build a release for this platform and install its packages")
	existingDist = flag.String("dist", "", "with -release, install the release in this `folder` (absolute, or in the checkout)")
)

// builtDist is where TestRelease leaves its release. It is not dist/, which may hold one that is being published.
const builtDist = ".task/release"

// privateDpkg makes a script's dpkg install into the current folder, without privileges.
const privateDpkg = `dpkg() {
	command dpkg --root="$PWD" --log=/dev/null --force-script-chrootless,not-root,bad-path "$@"
}
`

// The packages of ./task release install outside the checkout as the manual says, and each SDK's quick start runs
// against the archive's broker and the Debian package's broker.
func TestRelease(t *testing.T) {
	if !*testRelease {
		t.Skip("takes minutes: ./task test:release, part of test:full")
	}
	if _, err := exec.LookPath("dpkg"); err != nil || runtime.GOOS != "linux" {
		t.Fatal("installing a release needs Linux and dpkg")
	}
	dist := *existingDist
	if dist == "" {
		dist = builtDist
		taskRelease(t, nil, "--out", dist)
	}
	dist = strings.TrimSpace(shell(t, root, nil, `realpath -e -- "$1"`, dist))
	// NuGet would prefer a cached package of the same version to the release's.
	env := []string{"DIST=" + dist, "V=" + wire.SpecVersion, "ARCH=" + runtime.GOARCH, "NUGET_PACKAGES=" + t.TempDir()}
	urls := []string{installArchive(t, env), installDebian(t, env)}

	t.Run(languages.Go, func(t *testing.T) {
		repository, tag, p := bareClone(t), "v"+wire.SpecVersion, projects[languages.Go]
		shell(t, repository, nil, `git update-ref "refs/tags/$1" HEAD`, tag)
		commands, _ := section(t, quickstartGuide, p.heading)
		p.quickStart(t, append(isolatedGo(t), "REPO=file://"+repository), strings.ReplaceAll(commands, "@HEAD", "@"+tag), urls...)
	})
	for _, l := range languages.Table {
		for _, commands := range packageCommands(t, l.Name) {
			t.Run(l.Name, func(t *testing.T) { projects[l.Name].quickStart(t, env, commands, urls...) })
		}
	}
	if *existingDist == "" {
		t.Run("no-sdks", func(t *testing.T) { testReleaseWithoutSDKs(t, dist) })
	}
}

// TestRelease installs what the manual lists, so the manual must list every kind of SDK package.
func TestManualInstallsEverySDKPackage(t *testing.T) {
	for _, l := range languages.Table {
		if got, want := len(packageCommands(t, l.Name)), len(l.Packing.Packages); got != want {
			t.Errorf("%s installs %d kinds of %s package, want %d", installGuide, got, l.Name, want)
		}
	}
}

// packageCommands returns the manual's script for each kind of package of an SDK.
func packageCommands(t *testing.T, language string) (scripts []string) {
	commands, _ := section(t, installGuide, "SDK packages")
	for script := range strings.SplitSeq(commands, "\n\n") {
		if strings.HasPrefix(script, "# "+projects[language].heading) {
			scripts = append(scripts, script)
		}
	}
	return scripts
}

// taskRelease runs ./task release for the host's platform, and shows its progress.
func taskRelease(t *testing.T, env []string, args ...string) {
	t.Helper()
	args = append([]string{"release", "--", "--dirty", "--targets", "linux/" + runtime.GOARCH}, args...)
	command := exec.CommandContext(t.Context(), "./task", args...)
	command.Dir, command.Env = root, append(os.Environ(), env...)
	command.Stdout = t.Output()
	command.Stderr = command.Stdout
	if err := command.Run(); err != nil {
		t.Fatalf("%v: %v", command, err)
	}
}

// testReleaseWithoutSDKs builds with every other toolchain broken, and wants the files of dist without the SDK packages.
func testReleaseWithoutSDKs(t *testing.T, dist string) {
	tools, out := t.TempDir(), t.TempDir()
	for _, l := range languages.Table {
		if l.Name == languages.Go {
			continue
		}
		for _, tool := range l.Tools {
			shell(t, tools, nil, `ln -s /bin/false "$1"`, tool.Name)
		}
	}
	taskRelease(t, []string{"PATH=" + tools + ":" + os.Getenv("PATH")}, "--no-sdks", "--skip-rebuild", "--out", out)
	if got, want := shell(t, out, nil, "cat SHA256SUMS"), shell(t, dist, nil, "grep -E '  (fitz_|fitzwire.broker-)' SHA256SUMS"); got != want {
		t.Errorf("got the files\n%swant\n%s", got, want)
	}
}

// installArchive unpacks the archive, starts its broker and returns the broker's URL.
func installArchive(t *testing.T, env []string) string {
	folder := t.TempDir()
	commands, _ := section(t, installGuide, "Release archives")
	shell(t, folder, env, commands+`ln -s "${PATH%%:*}" bin`)
	return startInstalled(t, folder, filepath.Join(folder, "bin/deploy/fitzd.yaml"))
}

// installDebian installs the package into a private root, starts its broker and returns the broker's URL.
func installDebian(t *testing.T, env []string) string {
	folder := t.TempDir()
	commands, _ := section(t, installGuide, "Debian package")
	shell(t, folder, env, privateDpkg+"mkdir -p var/lib/dpkg\n"+commands)
	// A purge removes the package's files and keeps the data. The broker then runs from a second installation.
	left := shell(t, folder, env, privateDpkg+`mkdir var/lib/fitz
		touch var/lib/fitz/data
		dpkg --purge fitz >var/lib/dpkg/purge.log 2>&1 || cat var/lib/dpkg/purge.log
		find . ! -type d ! -path './var/lib/dpkg/*'`)
	if left != "./var/lib/fitz/data\n" {
		t.Errorf("want only the data after a purge:\n%s", left)
	}
	shell(t, folder, env, privateDpkg+commands)
	return startInstalled(t, filepath.Join(folder, "usr"), filepath.Join(folder, "etc/fitz/fitzd.yaml"))
}

// startInstalled starts prefix/bin/fitzd with its packaged configuration on free ports, tries it with prefix/bin/fitz
// and prefix/bin/fitz-connect, and returns its URL.
func startInstalled(t *testing.T, prefix, configFile string) string {
	b, err := brokerproc.Start(t.Context(), brokerproc.Options{
		Command:      []string{"env", "-C", prefix, "bin/fitzd", "--config", configFile},
		StartTimeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	url := "fitz://" + b.Address(brokerproc.TCP)
	out := shell(t, prefix, []string{"FITZ_URL=" + url}, `bin/fitzd --version
		bin/fitz lease acquire lease://acme/renderers/2 -- bin/fitz lease ls 'lease://**'
		bin/fitz kv put kv://acme/config/web colour blue
		bin/fitz kv get kv://acme/config/web colour`)
	for _, line := range []string{"fitzd " + wire.SpecVersion + " ", "lease://acme/renderers/2", "blue"} {
		if !strings.Contains("\n"+out, "\n"+line) {
			t.Errorf("%s: no line starts with %q:\n%s", prefix, line, out)
		}
	}
	tryRunner(t, prefix, url)
	return url
}
