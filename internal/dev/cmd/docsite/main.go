// Command docsite builds the manual as a static site in bin/site. It converts the repository's Markdown, and runs a
// pinned Zensical on the result. Run it from the root of the repository.
package main

import (
	"bytes"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
)

const (
	workFolder   = ".task/docs"
	pythonFolder = ".task/docs-python"
	siteFolder   = "bin/site"
)

var (
	//go:embed mkdocs.yml
	configuration string
	//go:embed site.css
	styles string
	//go:embed site.js
	script string
	//go:embed requirements.txt
	requirements []byte
)

func main() {
	address := flag.String("serve", "", "after the build, serve the site at this `host:port`")
	flag.Parse()
	if err := run(*address); err != nil {
		fmt.Fprintln(os.Stderr, "docsite:", err)
		os.Exit(1)
	}
}

func run(address string) error {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	for _, step := range []func() error{stage, install, build} {
		if err := step(); err != nil {
			return err
		}
	}
	if address == "" {
		fmt.Printf("The site is in %s. Its search needs a web server: ./task docs -- --serve localhost:8000\n", siteFolder)
		return nil
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("The manual is at http://%s\n", listener.Addr())
	return http.Serve(listener, http.FileServer(http.Dir(siteFolder)))
}

// stage writes the converted pages and the configuration into an empty work folder.
func stage() error {
	tree := os.DirFS(".")
	files, filesErr := collect(tree)
	nav, navErr := navigation(tree)
	if err := errors.Join(filesErr, navErr, os.RemoveAll(workFolder)); err != nil {
		return err
	}
	files["site.css"], files["site.js"] = styles, script
	for name, content := range files {
		target := filepath.Join(workFolder, "pages", name)
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return os.WriteFile(workFolder+"/mkdocs.yml", []byte(configuration+nav), 0o644)
}

// install creates a virtual environment with the pinned packages, unless it already has them.
func install() error {
	const wanted, installed = pythonFolder + "/requirements.txt", pythonFolder + "/installed.txt"
	if have, err := os.ReadFile(installed); err == nil && bytes.Equal(have, requirements) {
		return nil
	}
	if err := execute("python3", "-m", "venv", "--clear", pythonFolder); err != nil {
		return fmt.Errorf("the site needs Python 3.15 or newer, with venv: %w", err)
	}
	if err := os.WriteFile(wanted, requirements, 0o644); err != nil {
		return err
	}
	if err := python("pip", "install", "--quiet", "--disable-pip-version-check", "--no-deps", "--no-compile", "-r", wanted); err != nil {
		return err
	}
	return os.Rename(wanted, installed)
}

// build renders the staged pages and replaces the site. Strict mode fails on a link to a missing anchor.
func build() error {
	if err := python("zensical", "build", "--strict", "--config-file", workFolder+"/mkdocs.yml"); err != nil {
		return err
	}
	if err := checkSelfContained(os.DirFS(workFolder + "/site")); err != nil {
		return err
	}
	if err := os.RemoveAll(siteFolder); err != nil {
		return err
	}
	return os.CopyFS(siteFolder, os.DirFS(workFolder+"/site"))
}

func python(module string, args ...string) error {
	return execute(pythonFolder+"/bin/python", append([]string{"-m", module}, args...)...)
}

func execute(program string, args ...string) error {
	command := exec.Command(program, args...)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	if err := command.Run(); err != nil {
		return fmt.Errorf("%s: %w", command, err)
	}
	return nil
}
