// Package cli is the command line of fitz-connect.
package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/plainjson"
	"github.com/fitzwire/fitz/internal/version"
	"github.com/fitzwire/fitz/tools/connect/internal/kind"
	"github.com/fitzwire/fitz/tools/connect/internal/runner"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

const (
	exitFailure     = 1
	exitUsage       = 2
	exitUnavailable = 69 // EX_UNAVAILABLE of sysexits
)

const description = `Moves messages between Fitz queues and other systems, and claims only what it can prove.

Exit codes: 0 success, 1 refused, invalid or not found, 2 invalid usage, 69 the broker is unreachable or rejects the JWT.`

type grammar struct {
	Broker broker `embed:"" group:"Connecting to the broker:"`
	JSON   bool   `name:"json" help:"Print JSON, one object per line."`

	Check   checkCmd   `cmd:"" help:"Print what a definition achieves, without a broker."`
	Apply   applyCmd   `cmd:"" help:"Create or replace a connector."`
	Ls      lsCmd      `cmd:"" help:"List connectors with their guarantee, lag and counts."`
	Rm      rmCmd      `cmd:"" help:"Drain and remove a connector."`
	Run     runCmd     `cmd:"" help:"Run connectors until interrupted."`
	Version versionCmd `cmd:"" help:"Print version, commit and fingerprint of the specification."`
}

// broker has the flags of the fitz command that say how to connect.
type broker struct {
	URL        string `name:"url" env:"FITZ_URL" placeholder:"URL" help:"Address of the broker (default ${default_url})."`
	TokenFile  string `name:"token-file" env:"FITZ_TOKEN_FILE" placeholder:"FILE" type:"file" help:"File that contains the JWT. Alternatively, put the JWT in FITZ_TOKEN."`
	CAFile     string `name:"ca-file" env:"FITZ_CA_FILE" placeholder:"FILE" type:"file" help:"PEM file of CA certificates to trust instead of the system's."`
	ServerName string `name:"server-name" env:"FITZ_SERVER_NAME" placeholder:"NAME" help:"Name to verify in the broker's certificate."`
	ClientCert string `name:"client-cert" env:"FITZ_CLIENT_CERT" placeholder:"FILE" type:"file" help:"PEM client certificate for mutual TLS."`
	ClientKey  string `name:"client-key" env:"FITZ_CLIENT_KEY" placeholder:"FILE" type:"file" help:"PEM private key of the client certificate."`
}

func (b broker) connect(ctx context.Context, options ...fitz.Option) (*fitz.Client, error) {
	if token := input.Clean(os.Getenv(fitz.EnvToken)); b.TokenFile != "" {
		options = append(options, fitz.WithTokenFile(b.TokenFile))
	} else if token != "" {
		options = append(options, fitz.WithToken(token))
	}
	if b.CAFile != "" {
		options = append(options, fitz.WithCAFile(b.CAFile))
	}
	if b.ServerName != "" {
		options = append(options, fitz.WithServerName(input.Clean(b.ServerName)))
	}
	if b.ClientCert != "" || b.ClientKey != "" {
		options = append(options, fitz.WithClientCertificate(b.ClientCert, b.ClientKey))
	}
	return fitz.Connect(ctx, b.URL, options...)
}

// inFamily names the family of a session. Only the admin interface, which this program does not use, knows the number
// of one that is not anonymous.
func (b broker) inFamily() string {
	switch {
	case b.TokenFile != "" || input.Clean(os.Getenv(fitz.EnvToken)) != "":
		return "in the tenant of the JWT"
	case strings.Contains(strings.ToLower(b.URL), "unix:"):
		return "in the tenant of this user"
	case b.ClientCert != "":
		return "in the tenant of the client certificate"
	}
	return fmt.Sprint("in tenant ", settings.AnonymousFamily)
}

// app is what commands work with.
type app struct {
	broker
	ctx            context.Context
	kinds          []kind.Kind
	json           bool
	stdout, stderr io.Writer
}

// Main runs the program with the process's arguments, and exits. A second interrupt ends it at once.
func Main(kinds ...kind.Kind) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop)
	os.Exit(Run(ctx, kinds, os.Args[1:], os.Stdout, os.Stderr))
}

// Run runs one command, and returns its exit code.
func Run(ctx context.Context, kinds []kind.Kind, args []string, stdout, stderr io.Writer) int {
	var g grammar
	helped := false
	parser := kong.Must(&g, kong.Name("fitz-connect"), kong.Description(description), input.Flags(),
		kong.Writers(stdout, stderr), kong.Exit(func(int) { helped = true }), kong.Vars{"default_url": fitz.DefaultURL},
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 120}))
	parsed, err := parser.Parse(version.AsCommand(args))
	if helped {
		return 0
	}
	a := &app{broker: g.Broker, ctx: ctx, kinds: kinds, json: g.JSON, stdout: stdout, stderr: stderr}
	if err != nil {
		a.note(err.Error() + " (see fitz-connect --help)")
		return exitUsage
	}
	for _, warning := range envnames.Warnings(os.Environ()) {
		a.note(warning)
	}
	if parsed.Command() == "run" { // operators send SIGHUP to reload files, which a runner does automatically
		signal.Ignore(syscall.SIGHUP)
	}
	if err = parsed.Run(a); err == nil {
		return 0
	}
	a.note(runner.ExplainDenial(err).Error())
	switch fitz.CodeOf(err) {
	case fitz.CodeConfigInvalid:
		return exitUsage
	case fitz.CodeConnRefused, fitz.CodeConnLost, fitz.CodeConnGoaway, fitz.CodeAuthRejected, fitz.CodeRequestTimeout:
		return exitUnavailable
	}
	return exitFailure
}

// note writes to standard error. Every line has the program's name in front, so that no quoted text can pose as one.
func (a *app) note(text string) {
	for line := range strings.SplitSeq(text, "\n") {
		fmt.Fprintln(a.stderr, "fitz-connect: "+display.Text(line))
	}
}

// print writes the lines, or with --json the object.
func (a *app) print(object any, lines ...string) error {
	if a.json {
		text, err := json.Marshal(object)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(a.stdout, "%s\n", plainjson.Escape(text))
		return err
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(a.stdout, strings.TrimRight(display.Text(line), " ")); err != nil {
			return err
		}
	}
	return nil
}

// inFile puts a prefix before each line of an error about a file, unless the error names the file itself.
func inFile(prefix string, err error) error {
	if named := (*fs.PathError)(nil); err == nil || errors.As(err, &named) {
		return err
	}
	return errors.New(prefix + ": " + strings.ReplaceAll(err.Error(), "\n", "\n"+prefix+": "))
}

type versionCmd struct{}

func (*versionCmd) Run(a *app) error {
	return version.Of("fitz-connect", wire.SpecVersion, wire.SpecFingerprint).Write(a.stdout, a.json)
}
