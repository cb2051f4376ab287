package main

import (
	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cliref"
	"github.com/fitzwire/fitz/internal/version"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

type completionCmd struct {
	Shell string `arg:"" enum:"${shells}" help:"The shell."`
}

// Help is the long help text.
func (*completionCmd) Help() string {
	return `bash: source <(fitz completion bash), or write it to a folder that the package bash-completion reads.

zsh: write it to a file _fitz in a folder of $fpath.

fish: write it to ~/.config/fish/completions/fitz.fish.`
}

// Run prints the script.
func (c *completionCmd) Run(a *cli.App, parser *kong.Kong) error {
	return cliref.Completion(a.Stdout, parser.Model, c.Shell)
}

type manCmd struct{}

// Run prints the manual page.
func (*manCmd) Run(a *cli.App, parser *kong.Kong) error {
	page := cliref.Page{Name: "fitz", Section: 1, Title: "Fitz", Version: "Fitz " + wire.SpecVersion,
		Summary: "leases, notices, calls, keys, queues, streams and schedules of a Fitz broker", See: []string{"fitzd(8)"},
		Parts: append(cliref.CommandParts(parser.Model), cliref.Part{Heading: "EXAMPLES",
			Text: "Run a command while a lease is held:\n\n\tfitz lease acquire lease://acme/renderers/1 -- sleep 5\n\n" +
				"Keep a live table of the leases of a fleet:\n\n\tfitz lease watch 'lease://acme/renderers/*'\n\n" +
				"Store a value:\n\n\tfitz kv put kv://acme/config/web colour blue\n\n" +
				"Run a command for each queued message:\n\n\tfitz queue work queue://acme/jobs/mail -- sendmail -t\n\n" +
				"Append a program's output to a stream:\n\n\tvmstat 1 | fitz stream append stream://acme/metrics/web --lines\n\n" +
				"Run a command when a schedule is due:\n\n\tfitz schedule watch schedule://acme/ops/report/run -- make report"})}
	return page.Write(a.Stdout)
}

type versionCmd struct{}

// Run prints what the program was built from.
func (*versionCmd) Run(a *cli.App) error {
	return version.Of("fitz", wire.SpecVersion, wire.SpecFingerprint).Write(a.Stdout, a.JSON)
}
