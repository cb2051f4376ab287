// Command fitz is the command line for the seven domains of a broker and for its operators.
// It assembles the groups of commands in the packages under tools/internal/cli.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/alecthomas/kong"

	"github.com/fitzwire/fitz/internal/cliref"
	"github.com/fitzwire/fitz/tools/internal/cli"
	"github.com/fitzwire/fitz/tools/internal/cli/admin"
	"github.com/fitzwire/fitz/tools/internal/cli/commit"
	"github.com/fitzwire/fitz/tools/internal/cli/contract"
	"github.com/fitzwire/fitz/tools/internal/cli/demo"
	"github.com/fitzwire/fitz/tools/internal/cli/kv"
	"github.com/fitzwire/fitz/tools/internal/cli/lease"
	"github.com/fitzwire/fitz/tools/internal/cli/notice"
	"github.com/fitzwire/fitz/tools/internal/cli/protocol"
	"github.com/fitzwire/fitz/tools/internal/cli/queue"
	"github.com/fitzwire/fitz/tools/internal/cli/rpc"
	"github.com/fitzwire/fitz/tools/internal/cli/schedule"
	"github.com/fitzwire/fitz/tools/internal/cli/stream"
	"github.com/fitzwire/fitz/tools/internal/cli/supervise"
	"github.com/fitzwire/fitz/tools/internal/cli/token"
)

const description = `Command-line client for a Fitz broker: leases, notices (pub/sub), RPC, KV, queues, streams and schedules.

Exit codes: 0 success, 1 failed, rejected or not found, 2 invalid usage, 69 the broker is unreachable, busy or rejects the JWT (safe to retry),
75 the change or call may or may not have happened, or the lease or held key was lost,
100 the decoded bytes are malformed, or a contract has errors or breaks, 126 and 127 the command cannot be run or found, 128+N ended by signal N.
"fitz lease acquire" and "fitz kv hold" with a command exit with that command's status, and "fitz queue wait" has codes for how a job ended.
"fitz contract" with --check exits with 3 if it finds a difference.

With --json, a failure prints a final "error" object with exit_code, message and, if known, code and outcome. Bytes appear as "body" if they are UTF-8, and otherwise as "body_base64".
When standard output belongs to a child command or a backup, the objects go to standard error.

A command acts on the tenant of --family, else of the admin token, else of the JWT, and stops if the last two differ.
Commands, flags and JSON fields call a tenant "family".

Put -- before a key, value or body that starts with a dash.`

// grammar is the command line.
type grammar struct {
	Global cli.GlobalFlags `embed:""`

	Lease     lease.Commands          `cmd:"" help:"Hold and watch leases."`
	Notice    notice.Commands         `cmd:"" help:"Publish and receive notices."`
	RPC       rpc.Commands            `cmd:"" help:"Make and serve RPC calls."`
	KV        kv.Commands             `cmd:"" help:"Read and change keys and values."`
	Queue     queue.Commands          `cmd:"" help:"Send and consume queue messages."`
	Stream    stream.Commands         `cmd:"" help:"Append to streams and read them."`
	Schedule  schedule.Commands       `cmd:"" help:"Manage cron schedules and receive their occurrences."`
	Connector admin.ConnectorCommands `cmd:"" help:"Inspect the connectors that fitz-connect runs."`
	Contract  contract.Commands       `cmd:"" help:"Check an application's contract, generate its code and apply it."`
	Commit    commit.Command          `cmd:"" help:"Change keys, streams and queues, all or nothing."`
	Request   protocol.RequestCommand `cmd:"" help:"Call any plain operation of the specification with JSON."`
	Token     token.Commands          `cmd:"" help:"Create, inspect and revoke JWTs."`
	Cluster   admin.ClusterCommands   `cmd:"" help:"Inspect and manage a cluster, through any node's admin interface."`
	Family    admin.FamilyCommands    `cmd:"" help:"Move a tenant to another broker or cluster, or restore one."`
	Status    admin.StatusCommand     `cmd:"" help:"Show a broker's status, from its admin interface."`
	Overview  admin.OverviewCommand   `cmd:"" help:"Show a broker's health, recent traffic and fullest limits."`
	Sessions  admin.SessionsCommand   `cmd:"" help:"List client sessions, or show what one of them holds."`
	Backup    admin.BackupCommand     `cmd:"" help:"Write a consistent backup of a running broker's data."`
	Demo      demo.Command            `cmd:"" help:"Show a fleet of workers that balances itself."`
	Decode    protocol.DecodeCommand  `cmd:"" help:"Decode a protocol record or transport message, byte by byte."`
	Version   versionCmd              `cmd:"" help:"Print version, commit and fingerprint of the specification."`

	Completion completionCmd `cmd:"" help:"Print the completion script of a shell."`
	Man        manCmd        `cmd:"" help:"Print the manual page."`
}

// newParser returns the parser that fills a grammar.
func newParser(g *grammar) (*kong.Kong, error) {
	return kong.New(g, append(g.Global.ParserOptions(),
		kong.Name("fitz"), kong.Description(description), kong.Help(protocol.PrintHelp),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 120}),
		kong.Vars{"shells": cliref.Shells}, supervise.Vars(), demo.Vars(), token.Vars(),
	)...)
}

// run runs one command line and returns the exit code.
func run(ctx context.Context, s cli.Stdio) int {
	var g grammar
	parser, err := newParser(&g)
	if err != nil {
		fmt.Fprintln(s.Stderr, "fitz:", err)
		return cli.ExitFailure
	}
	return cli.Run(ctx, s, parser, &g.Global)
}

func main() {
	process := cli.Stdio{Args: os.Args[1:], Environ: os.Environ(), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}
	os.Exit(run(context.Background(), process))
}
