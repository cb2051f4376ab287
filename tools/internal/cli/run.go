package cli

import (
	"context"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/version"
)

// Stdio is everything that a command gets from its process, so that a test can run one without
// starting a process.
type Stdio struct {
	// Args are the arguments, without the program's name.
	Args []string
	// Environ is the environment in the form of os.Environ. Child programs inherit it.
	Environ []string

	Stdin  *os.File
	Stdout io.Writer
	Stderr io.Writer
}

// GlobalFlags are the flags of every command. The program's grammar embeds them.
type GlobalFlags struct {
	URL  string `name:"url" env:"${env_url}" default:"${default_url}" placeholder:"URL" group:"Flags of every command:" help:"Address of the broker: fitz://host:port or tcp://host:port for TCP, ws://host:port/path for WebSocket, with TLS fitzs://, tls://, wss:// or quic://, unix:///path, or on Windows pipe://NAME (default ${default_url}). Separate the nodes of a cluster with commas. fitzs://sha256:HEX@host:port pins the broker's key."`
	JSON bool   `name:"json" group:"Flags of every command:" help:"Print JSON, one object per line."`

	Security security   `embed:"" group:"Flags of every command:"`
	chosen   familyFlag // not for kong, which would give it to every command
}

// ParserOptions returns what a parser needs for these flags, for those of the admin interface, and for --family.
func (g *GlobalFlags) ParserOptions() []kong.Option {
	return []kong.Option{
		input.Flags(), kong.PostBuild(g.chosen.addTo),
		kong.Vars{"env_url": fitz.EnvURL, "default_url": fitz.DefaultURL}, securityVars(), adminVars(),
	}
}

// GivenFlags is the set of flags that a command line has, by their names without dashes. It tells a flag that was
// given from one whose value is a default or comes from the environment.
type GivenFlags map[string]bool

// FlagsIn returns the flags of a parsed command line.
func FlagsIn(parsed *kong.Context) GivenFlags {
	given := GivenFlags{}
	for _, p := range parsed.Path {
		if p.Flag != nil {
			given[p.Flag.Name] = true
		}
	}
	return given
}

// Run parses the arguments, runs the command that they name, reports its error and returns the exit code. g must be
// part of the parser's grammar. It never exits the process, and closes everything that it has opened.
func Run(ctx context.Context, s Stdio, parser *kong.Kong, g *GlobalFlags) int {
	help := false
	parser.Stdout, parser.Stderr, parser.Exit = s.Stdout, s.Stderr, func(int) { help = true }
	parsed, err := parser.Parse(version.AsCommand(s.Args))
	if help {
		return ExitOK
	}
	a := &App{Stdio: s, Ctx: ctx}
	if err != nil {
		a.JSON = asksForJSON(s.Args)
		return a.report(Usage("%w (see fitz --help)", err))
	}
	a.Given = FlagsIn(parsed)
	a.URL, a.JSON, a.security = g.Security.brokerURL(g.URL), g.JSON, g.Security
	a.security.ServerName = input.Clean(a.security.ServerName)
	a.warn(envnames.Warnings(s.Environ))
	if a.JSON && a.Given["raw"] {
		return a.report(Usage("--raw and --json cannot be used together"))
	}
	a.Family = g.chosen.Family
	if a.Family == 0 && slices.ContainsFunc(parsed.Path, g.chosen.isAt) {
		return a.report(Usage("--family must be at least 1"))
	}
	a.Admin = AdminFlags{URL: input.Clean(a.Getenv(fitz.EnvAdminURL)), TokenFile: a.Getenv(settings.SettingAdminTokenFile.Env)}
	return a.report(parsed.Run(a))
}

// asksForJSON looks for the flag in a command line that cannot be parsed.
func asksForJSON(args []string) bool {
	if i := slices.Index(args, "--"); i >= 0 {
		args = args[:i]
	}
	return slices.Contains(args, "--json")
}

// warn prints warnings. A standard error that nobody reads must not end the program before its command has run, so
// SIGPIPE is caught meanwhile.
func (a *App) warn(warnings []string) {
	if len(warnings) == 0 {
		return
	}
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	for _, warning := range warnings {
		a.Note("%s", warning)
	}
}
