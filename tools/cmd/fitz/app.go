package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"github.com/fitzwire/fitz/generated/go/fitz"
	_ "github.com/fitzwire/fitz/generated/go/fitzquic" // for quic:// addresses
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/cliref"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/internal/input"
	"github.com/fitzwire/fitz/internal/osfile"
	"github.com/fitzwire/fitz/internal/plainjson"
	"github.com/fitzwire/fitz/internal/version"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Exit codes. The help text documents them.
const (
	exitOK          = 0
	exitFailure     = 1
	exitUsage       = 2
	exitUnavailable = 69  // EX_UNAVAILABLE of sysexits
	exitLost        = 75  // EX_TEMPFAIL of sysexits
	exitFindings    = 100 // decode, contract
	exitNotRunnable = 126 // as shells do
	exitNotFound    = 127
	exitSignal      = 128 // plus the number of the signal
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

// stdio is everything that a run gets from outside.
type stdio struct {
	args    []string
	environ []string // of commands that are run
	stdin   *os.File
	stdout  io.Writer
	stderr  io.Writer
}

// grammar is the command line.
type grammar struct {
	URL  string `name:"url" env:"${env_url}" default:"${default_url}" placeholder:"URL" group:"Flags of every command:" help:"Address of the broker: fitz://host:port or tcp://host:port for TCP, ws://host:port/path for WebSocket, with TLS fitzs://, tls://, wss:// or quic://, unix:///path, or on Windows pipe://NAME (default ${default_url}). Separate the nodes of a cluster with commas. fitzs://sha256:HEX@host:port pins the broker's key."`
	JSON bool   `name:"json" group:"Flags of every command:" help:"Print JSON, one object per line."`

	Security security   `embed:"" group:"Flags of every command:"`
	chosen   familyFlag // not for kong, which would give it to every command

	Lease struct {
		Acquire acquireCmd `cmd:"" help:"Hold a lease while a command runs, or until interrupted."`
		Ls      lsCmd      `cmd:"" help:"List the leases that match a selector."`
		Query   queryCmd   `cmd:"" help:"Show who holds a lease."`
		Watch   watchCmd   `cmd:"" help:"Keep a live view of the leases that match a selector."`
	} `cmd:"" help:"Hold and watch leases."`
	Notice struct {
		Pub pubCmd `cmd:"" help:"Publish one notice."`
		Sub subCmd `cmd:"" help:"Print the notices that match a pattern."`
	} `cmd:"" help:"Publish and receive notices."`
	RPC struct {
		Call  callCmd  `cmd:"" help:"Call an RPC worker and print its response."`
		Serve serveCmd `cmd:"" help:"Serve RPC calls with a command."`
		Ls    rpcLsCmd `cmd:"" help:"List served patterns with their workers and waiting calls."`
	} `cmd:"" help:"Make and serve RPC calls."`
	KV struct {
		Get    kvGetCmd    `cmd:"" help:"Print the value of a key."`
		Put    kvPutCmd    `cmd:"" help:"Set the value of a key."`
		Insert kvInsertCmd `cmd:"" help:"Set a key only if it does not exist."`
		Incr   kvIncrCmd   `cmd:"" help:"Add a number to a key, and print the new value."`
		Hold   kvHoldCmd   `cmd:"" help:"Hold a key while a command runs, or until interrupted."`
		Del    kvDelCmd    `cmd:"" help:"Remove a key."`
		Ls     kvLsCmd     `cmd:"" help:"List keys with their values."`
		Keys   kvKeysCmd   `cmd:"" help:"List keys with their version, size and expiry."`
		Routes kvRoutesCmd `cmd:"" help:"List keyspaces with their sizes."`
		Watch  kvWatchCmd  `cmd:"" help:"Print changes as they are committed."`
		Apply  kvApplyCmd  `cmd:"" help:"Apply a list of operations in one transaction."`
		Export kvExportCmd `cmd:"" help:"Print a keyspace for import."`
		Import kvImportCmd `cmd:"" help:"Load the output of export."`
	} `cmd:"" help:"Read and change keys and values."`
	Queue struct {
		Send        sendCmd        `cmd:"" help:"Send a message, or one for each line."`
		Receive     receiveCmd     `cmd:"" help:"Print messages and complete them."`
		Work        workCmd        `cmd:"" help:"Run a command for each message."`
		Peek        peekCmd        `cmd:"" help:"Print messages without reserving them."`
		Search      queueSearchCmd `cmd:"" help:"Find the jobs that contain a text, in any state."`
		Get         queueGetCmd    `cmd:"" help:"Print the state, progress and result of a job."`
		Wait        queueWaitCmd   `cmd:"" help:"Wait until a job has finished, and print its state and result."`
		Steps       stepsCmd       `cmd:"" help:"List the steps of a job: its checkpoints, signals, sleeps and children."`
		Signal      signalCmd      `cmd:"" help:"Store the value of a job's step, which ends its wait or sleep."`
		Cancel      queueCancelCmd `cmd:"" help:"Remove waiting jobs by ID, unique key or group, and with --force running ones."`
		RunNow      runNowCmd      `cmd:"" name:"run-now" help:"End the delay or backoff of a job, or the backoff of all."`
		Rerun       rerunCmd       `cmd:"" help:"Send a finished job again, as a new job."`
		Reschedule  rescheduleCmd  `cmd:"" help:"Change when a waiting job is due."`
		SetPriority setPriorityCmd `cmd:"" name:"set-priority" help:"Change the priority of a waiting job."`
		DeadLetter  deadLetterCmd  `cmd:"" name:"dead-letter" help:"Make a waiting job a dead letter."`
		Info        queueInfoCmd   `cmd:"" help:"Print the counts and settings of a queue, and what holds it up."`
		Pause       pauseCmd       `cmd:"" help:"Stop the deliveries of a queue or a group."`
		Resume      resumeCmd      `cmd:"" help:"Resume the deliveries of a paused queue or group."`
		Groups      groupsCmd      `cmd:"" help:"List the groups that are paused, or held by a dead letter."`
		Configure   configureCmd   `cmd:"" help:"Set the limits, retries and retention of a queue."`
		Watch       queueWatchCmd  `cmd:"" help:"Print the backlog whenever a message becomes ready."`
		Ls          queueLsCmd     `cmd:"" help:"List queues with their backlog."`
		Purge       purgeCmd       `cmd:"" help:"Remove every message of a queue."`
		Dead        struct {
			Ls    deadLsCmd    `cmd:"" help:"List dead letters."`
			Show  deadShowCmd  `cmd:"" help:"Print the bodies of dead letters."`
			Retry deadRetryCmd `cmd:"" help:"Requeue dead letters."`
			Drop  deadDropCmd  `cmd:"" help:"Remove dead letters."`
		} `cmd:"" help:"Manage dead letters: messages that were rejected, expired or failed too often."`
	} `cmd:"" help:"Send and consume queue messages."`
	Stream struct {
		Append    appendCmd       `cmd:"" help:"Append a record, or one for each line."`
		Read      readCmd         `cmd:"" help:"Print the records that match a selector."`
		Last      lastCmd         `cmd:"" help:"Print the latest record of a stream."`
		Info      infoCmd         `cmd:"" help:"Print the offsets of a stream."`
		Ls        streamLsCmd     `cmd:"" help:"List streams with their offsets and sizes."`
		Drop      streamDropCmd   `cmd:"" help:"Remove the oldest records of streams."`
		Retention retentionCmd    `cmd:"" help:"Show or set how long and how much a stream keeps."`
		Delete    streamDeleteCmd `cmd:"" help:"Remove a stream with all its records."`

		Consumer consumerCmds `cmd:"" help:"Feed queues from streams, and see their lag."`
	} `cmd:"" help:"Append to streams and read them."`
	Schedule struct {
		Create createCmd        `cmd:"" help:"Create or replace a schedule."`
		Cancel cancelCmd        `cmd:"" help:"Remove a schedule, if it exists."`
		Ls     scheduleLsCmd    `cmd:"" help:"List schedules with their next run time, queue and misses."`
		Next   nextCmd          `cmd:"" help:"Explain a cron expression and print its next times, without a broker."`
		Watch  scheduleWatchCmd `cmd:"" help:"Print occurrences, or run a command for each."`
	} `cmd:"" help:"Manage cron schedules and receive their occurrences."`
	Connector struct {
		Ls connectorLsCmd `cmd:"" help:"List connectors with their guarantee, lag and counts."`
	} `cmd:"" help:"Inspect the connectors that fitz-connect runs."`
	Contract contractCmds `cmd:"" help:"Check an application's contract, generate its code and apply it."`
	Commit   commitCmd    `cmd:"" help:"Change keys, streams and queues, all or nothing."`
	Request  requestCmd   `cmd:"" help:"Call any plain operation of the specification with JSON."`
	Token    struct {
		Mint        mintCmd        `cmd:"" help:"Create a JWT for development."`
		Inspect     inspectCmd     `cmd:"" help:"Show a JWT's claims, and optionally verify it."`
		Check       checkTokenCmd  `cmd:"" help:"Say whether a JWT permits an action on a route, and which permission is missing."`
		Revoke      revokeCmd      `cmd:"" help:"Close the sessions of a subject or of one JWT, and keep it out."`
		Unrevoke    unrevokeCmd    `cmd:"" help:"Undo a revocation."`
		Revocations revocationsCmd `cmd:"" help:"List the revoked subjects and token ids."`
	} `cmd:"" help:"Create, inspect and revoke JWTs."`
	Cluster struct {
		Status   clusterStatusCmd `cmd:"" help:"Show the leader, and each node's role and lag."`
		Handover handoverCmd      `cmd:"" help:"Move the lead to another node."`
		Checksum checksumCmd      `cmd:"" help:"Print a checksum of one node's data."`
	} `cmd:"" help:"Inspect and manage a cluster, through any node's admin interface."`
	Family   familyCmds  `cmd:"" help:"Move a tenant to another broker or cluster, or restore one."`
	Status   statusCmd   `cmd:"" help:"Show a broker's status, from its admin interface."`
	Overview overviewCmd `cmd:"" help:"Show a broker's health, recent traffic and fullest limits."`
	Sessions sessionsCmd `cmd:"" help:"List client sessions, or show what one of them holds."`
	Backup   backupCmd   `cmd:"" help:"Write a consistent backup of a running broker's data."`
	Demo     demoCmd     `cmd:"" help:"Show a fleet of workers that balances itself."`
	Decode   decodeCmd   `cmd:"" help:"Decode a protocol record or transport message, byte by byte."`
	Version  versionCmd  `cmd:"" help:"Print version, commit and fingerprint of the specification."`

	Completion completionCmd `cmd:"" help:"Print the completion script of a shell."`
	Man        manCmd        `cmd:"" help:"Print the manual page."`
}

// app is what commands work with.
type app struct {
	stdio
	ctx  context.Context
	url  string
	json bool

	yielded bool // standard output belongs to a command that is run, or to a backup

	// family is the one that the command acts on, or 0 until it is known. See family_choice.go.
	family  uint32
	admin   admin // for a command that uses a session
	removes bool  // the command destroys data through its session

	adminFailed bool // the admin interface could not tell the session's family, and is not asked again

	security security
	more     []fitz.Option // of this command's client
}

// failure is an error with an exit code of its own. A silent one has been reported already.
type failure struct {
	code   int
	err    error
	silent bool
}

func (f *failure) Error() string {
	if f.err == nil {
		return fmt.Sprintf("exit code %d", f.code)
	}
	return f.err.Error()
}

func (f *failure) Unwrap() error { return f.err }

// ended is an exit code without a message.
func ended(code int) error {
	if code == exitOK {
		return nil
	}
	return &failure{code: code, silent: true}
}

func usage(format string, args ...any) error {
	return &failure{code: exitUsage, err: fmt.Errorf(format, args...)}
}

// newParser returns the parser that fills a grammar.
func newParser(g *grammar, options ...kong.Option) (*kong.Kong, error) {
	return kong.New(g, append(options,
		kong.Name("fitz"), kong.Description(description), input.Flags(), kong.Help(printHelp), kong.PostBuild(g.chosen.addTo),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 120}),
		kong.Vars{"shells": cliref.Shells, "env_url": fitz.EnvURL, "default_url": fitz.DefaultURL,
			"concurrency": strconv.Itoa(fitz.DefaultRPCConcurrency), "queue_concurrency": strconv.Itoa(fitz.DefaultQueueConcurrency),
			"acquire_ttl": fitz.DefaultAcquireTTL.String(), "kill_after": fitz.DefaultKillAfter.String()}, demoVars(), tokenVars(), securityVars(), adminVars(),
	)...)
}

// run is the program: it never exits by itself and closes everything that it opened.
func run(ctx context.Context, s stdio) int {
	var g grammar
	help := false
	parser, err := newParser(&g, kong.Writers(s.stdout, s.stderr), kong.Exit(func(int) { help = true }))
	if err != nil {
		fmt.Fprintln(s.stderr, "fitz:", err)
		return exitFailure
	}
	parsed, err := parser.Parse(version.AsCommand(s.args))
	if help {
		return exitOK
	}
	a := &app{stdio: s, ctx: ctx}
	if err != nil {
		a.json = asksForJSON(s.args)
		return a.report(usage("%w (see fitz --help)", err))
	}
	g.Security.note(parsed.Path)
	a.url, a.json, a.security = g.Security.brokerURL(g.URL), g.JSON, g.Security
	a.security.ServerName = input.Clean(a.security.ServerName)
	a.warn(envnames.Warnings(s.environ))
	if a.json && a.security.given["raw"] {
		return a.report(usage("--raw and --json cannot be used together"))
	}
	a.family = g.chosen.Family
	if a.family == 0 && slices.ContainsFunc(parsed.Path, g.chosen.isAt) {
		return a.report(usage("--family must be at least 1"))
	}
	a.admin = admin{URL: input.Clean(a.variable(fitz.EnvAdminURL)), TokenFile: a.variable(settings.SettingAdminTokenFile.Env)}
	return a.report(parsed.Run(a))
}

// asksForJSON looks for the flag in a command line that cannot be parsed.
func asksForJSON(args []string) bool {
	if i := slices.Index(args, "--"); i >= 0 {
		args = args[:i]
	}
	return slices.Contains(args, "--json")
}

// jsonError is a failure for programs.
type jsonError struct {
	ExitCode int          `json:"exit_code"`
	Code     fitz.Code    `json:"code,omitempty"`
	Outcome  fitz.Outcome `json:"outcome,omitempty"`
	Message  string       `json:"message"`
}

// report prints an error in one line, with --json also as an object, and returns the exit code.
func (a *app) report(err error) int {
	if err == nil || readerLeft(err) { // that is an end, not a failure
		return exitOK
	}
	err = explainExpiry(err)
	code := codeOf(err)
	if f := (*failure)(nil); errors.As(err, &f) {
		code = f.code
		if f.silent {
			return code
		}
	}
	a.note("%v", err)
	if a.json {
		object := jsonError{code, fitz.CodeOf(err), fitz.OutcomeOf(err), err.Error()}
		_ = a.printJSON(a.events(), map[string]any{"error": object}) // the exit code reports it, too
	}
	return code
}

// readerLeft reports whether a write has failed because nobody reads the output. A broken connection has the same
// error number, but it has a code or is not the error of a file.
func readerLeft(err error) bool {
	write, isOfFile := errors.AsType[*fs.PathError](err)
	return isOfFile && osfile.IsBrokenPipe(write) && fitz.CodeOf(err) == ""
}

// mustBeRead makes a closed output a failure, for a command that would otherwise leave a copy or a change incomplete.
func mustBeRead(err error) error {
	if readerLeft(err) {
		return errors.New("the output was closed before the end")
	}
	return err
}

// note writes a line for people to standard error.
func (a *app) note(format string, args ...any) {
	fmt.Fprintln(a.stderr, "fitz: "+display.Text(fmt.Sprintf(format, args...)))
}

// codeOf is the exit code of an error that has none of its own.
func codeOf(err error) int {
	switch fitz.CodeOf(err) {
	case fitz.CodeConfigInvalid:
		return exitUsage
	case fitz.CodeConnRefused, fitz.CodeConnLost, fitz.CodeConnGoaway, fitz.CodeAuthRejected, fitz.CodeRequestTimeout:
		return exitUnavailable
	case fitz.CodeLeaseLost, fitz.CodeKVHoldLost:
		return exitLost
	case fitz.CodeLeaseHeld, fitz.CodeLeaseTimeout: // the answer is no, and nothing is wrong with the broker
		return exitFailure
	}
	if fitz.RetryOf(err) == fitz.RetryBackoff {
		return exitUnavailable
	}
	return exitFailure
}

// byOutcome gives the error of a change or a call its exit code.
func byOutcome(err error) error {
	if fitz.OutcomeOf(err) == fitz.OutcomeUnknown && !errors.Is(err, fitz.ErrRPCBackendError) { // which is the answer of a worker
		return &failure{code: exitLost, err: err}
	}
	return err
}

// terminal returns the standard output, and whether it is a terminal.
func (a *app) terminal() (*os.File, bool) {
	file, ok := a.stdout.(*os.File)
	return file, ok && term.IsTerminal(int(file.Fd()))
}

// events returns where a command reports what happens.
func (a *app) events() io.Writer {
	if a.yielded {
		return a.stderr
	}
	return a.stdout
}

// print writes one line at once, so that a reader behind a pipe sees it.
func (a *app) print(line string) error {
	_, err := io.WriteString(a.stdout, line+"\n")
	return err
}

// printJSON writes one object on one line.
func (a *app) printJSON(w io.Writer, value any) error {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return err
	}
	_, err := w.Write(plainjson.Escape(b.Bytes()))
	return err
}

// done reports a success. It is silent but for --json.
func (a *app) done(object map[string]any) error {
	if !a.json {
		return nil
	}
	return a.printJSON(a.events(), object)
}

// A task is what a command does with the broker. It holds nothing there when it returns.
type task func(context.Context, *fitz.Client) error

// connected returns a function that runs a task with a client of its own.
func (a *app) connected(t task) func(context.Context) error {
	return func(ctx context.Context) error {
		client, err := a.connect(ctx, append([]fitz.Option{fitz.WithLogger(slog.New(a.sdkLog()))}, a.more...)...)
		if err != nil {
			return err
		}
		defer func() { _ = client.Close() }()
		return t(ctx, client)
	}
}

// read runs a task that changes nothing.
func (a *app) read(t task) error { return a.guarded(a.connected(t)) }

// change runs a task whose failure may leave open whether it was carried out.
func (a *app) change(t task) error {
	return a.read(func(ctx context.Context, client *fitz.Client) error { return byOutcome(t(ctx, client)) })
}

// follow runs a task that ends behind a number of items, with 0 when it is interrupted.
func (a *app) follow(count uint, t task) error {
	if count > 0 {
		return a.read(t) // fewer items than were asked for are no success
	}
	return a.untilInterrupted(a.connected(t))
}

// connect opens a client in the command's family, with more options than those of every client.
func (a *app) connect(ctx context.Context, more ...fitz.Option) (*fitz.Client, error) {
	client, err := a.dial(ctx, more...)
	if err != nil {
		return nil, err
	}
	if err := a.checkSession(ctx, client); err != nil {
		_ = client.Close() // it has sent no request
		return nil, err
	}
	return client, nil
}

// dial is connect without a check of the family.
func (a *app) dial(ctx context.Context, more ...fitz.Option) (*fitz.Client, error) {
	options, err := a.options()
	if err != nil {
		return nil, err
	}
	if strings.Contains(strings.ToLower(a.url), "quic://") {
		// quic-go would warn on every run that the kernel's default UDP buffers are small.
		_ = os.Setenv("QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING", "true") // the name is valid
	}
	client, err := fitz.Connect(ctx, a.url, append(options, more...)...)
	if errors.Is(err, fitz.ErrAuthRejected) && a.security.TokenFile == "" && a.variable(fitz.EnvToken) == "" {
		if strings.Contains(err.Error(), "no principal matches") { // the transport has proved who the client is
			return nil, fmt.Errorf("%w (add it to the broker's --principals-file)", err)
		}
		return nil, fmt.Errorf("%w (the broker requires a JWT: see --token-file)", err)
	}
	return client, err
}

type versionCmd struct{}

// Run prints what the program was built from.
func (*versionCmd) Run(a *app) error {
	return version.Of("fitz", wire.SpecVersion, wire.SpecFingerprint).Write(a.stdout, a.json)
}

// warn prints warnings. A standard error that nobody reads must not end the program before its command has run, so
// SIGPIPE is caught meanwhile.
func (a *app) warn(warnings []string) {
	if len(warnings) == 0 {
		return
	}
	unread := make(chan os.Signal, 1)
	signal.Notify(unread, syscall.SIGPIPE)
	defer signal.Stop(unread)
	for _, warning := range warnings {
		a.note("%s", warning)
	}
}
