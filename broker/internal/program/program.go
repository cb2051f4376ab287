// Package program is what the broker programs have in common: from the command line to the exit code.
package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/contracts"
	"github.com/fitzwire/fitz/broker/internal/kubernetes"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/broker/transport/quic"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/wire"
	"github.com/fitzwire/fitz/internal/envnames"
	"github.com/fitzwire/fitz/internal/plainjson"
	"github.com/fitzwire/fitz/internal/poison"
	"github.com/fitzwire/fitz/internal/version"
)

// Exit codes.
const (
	ExitDone    = 0
	ExitFailed  = 1
	ExitConfig  = 2 // a mistake in the configuration, an address that is taken or forbidden, or data that cannot be opened (ST-07)
	ExitStorage = 3 // ST-05
	ExitLosses  = 4 // a salvage has made a usable copy that lacks data
)

// Program is a broker program.
type Program struct {
	Name string
	// Options are given to the broker on top of its configuration.
	Options []broker.Option
	// FS has the data directory; nil is the file system of the machine.
	FS vfs.FS
	// Formats replaces store.Formats() in tests of migrations.
	Formats store.History
	// Memory sizes the limits that are not set. Without it they keep the defaults of the spec.
	Memory Memory
	// InitCmdline is the file with the command line of process 1, which in a container is the broker. Empty: there is none.
	InitCmdline string
	// Started, when not nil, is called with the running single broker; what it returns is called when the broker has ended.
	Started func(b *broker.Broker) (ended func())
	// Hurried, when not nil, is called when a second signal ends the grace of the first; what it returns is called when the broker has ended.
	Hurried func() (ended func())
}

// Run is a broker program without its process: it returns the exit code. args are without the program name.
func (p *Program) Run(args []string, env func(string) string, stdout, errorOutput io.Writer, signals <-chan os.Signal) int {
	stderr := newOutput(errorOutput)
	defer stderr.close()
	c, action, err := config.Load(p.withBrokerFlags(args), env, stdout)
	if err == nil && action == config.Serve {
		// By default a write to a standard error that is not read any more ends the program, and every lease with it.
		signal.Ignore(syscall.SIGPIPE)
	}
	var unknown []string
	if c == nil || c.Dev == nil {
		unknown = unknownVariables(env)
	}
	if err != nil || action == config.Print { // there is no log then, and a misspelt name may be the cause
		for _, warning := range unknown {
			fmt.Fprintf(stderr, "%s: %s\n", p.Name, warning)
		}
	}
	if err != nil {
		return p.Fail(stderr, ExitConfig, err)
	}
	switch action {
	case config.Help:
		return ExitDone
	case config.Version:
		fmt.Fprintln(stdout, p.about())
		return ExitDone
	}
	machine := p.fitToMachine(c)
	if action == config.Print {
		if err := c.Print(stdout); err != nil {
			return p.Fail(stderr, ExitFailed, err)
		}
		return ExitDone
	}
	log := logger(c, stderr)
	stderr.report = func(lines int64) { log.Warn("lines dropped", "lines", lines) }
	for _, warning := range append(unknown, c.Warnings...) {
		log.Warn(warning)
	}
	if action == config.Serve {
		p.logDerived(log, c, machine)
	}
	if action == config.Serve && c.Dev != nil {
		if c.Storage == config.StorageLocal {
			if err := claimDevFolder(c.DataDir); err != nil {
				return p.Fail(stderr, ExitConfig, err)
			}
		}
		var stop func()
		signals, stop = signalAtHangup(signals)
		defer stop()
	}
	if action == config.Serve && c.Dev == nil && c.Storage == config.StorageLocal {
		if err := rejectDevFolder(c.DataDir); err != nil {
			return p.Fail(stderr, ExitConfig, err)
		}
	}
	opens := action == config.CheckData || action == config.InitCluster || action == config.RecoverCluster
	if opens || action == config.Serve && c.Storage == config.StorageLocal {
		disk.AwaitEnd(c.DataDir) // of a broker that has just been killed
	}
	if old := cmp.Or(c.SalvageFrom, c.RevocationsFrom); old != "" {
		disk.AwaitEnd(old)
	}
	if action == config.Serve && c.ExitWithStdin {
		var stop func()
		signals, stop = signalAtEnd(os.Stdin, signals)
		defer stop()
	}
	switch action {
	case config.Check:
		return p.check(c, log, stderr)
	case config.Health:
		err = healthcheck(c)
	case config.CheckData:
		err = checkData(c, p.directory(c, log, stderr), stdout)
	case config.Restore:
		err = restore(c, p.directory(c, log, stderr), stdout)
	case config.Salvage:
		err = salvage(c, p.directory(c, log, stderr), stdout)
	case config.NewKey:
		err = printKey(c, newKey, stdout)
	case config.ShowKey:
		err = printKey(c, firstCertificate, stdout)
	case config.IssueCerts:
		err = issueCerts(c, stdout)
	case config.PrepareRelease:
		err = kubernetes.Prepare(context.Background(), c, env, stdout)
	case config.InitCluster, config.RecoverCluster:
		err = initCluster(p.directory(c, log, stderr), action == config.RecoverCluster, stdout)
	default:
		return p.serve(c, log, stdout, stderr, signals, env(notifySocket))
	}
	if errors.Is(err, errLosses) {
		return p.Fail(stderr, ExitLosses, err)
	}
	if err != nil {
		return p.Fail(stderr, ExitFailed, err)
	}
	return ExitDone
}

// unknownVariables returns warnings about the process's environment, as far as env shows it.
func unknownVariables(env func(string) string) []string {
	var environ []string
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		environ = append(environ, name+"="+env(name))
	}
	return envnames.Warnings(environ)
}

// Signals returns a channel with the signals that end a broker program: SIGINT and SIGTERM, and SIGUSR1
// where the system has it, which means that another broker takes its place (W-37).
func Signals() <-chan os.Signal {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if replacement != nil {
		signal.Notify(signals, replacement)
	}
	if runtime.GOOS == "windows" {
		terminations := make(chan os.Signal, 1)
		signal.Notify(terminations, syscall.SIGTERM)
		go repeatAfter(closeGrace, terminations, signals)
	}
	return signals
}

// check looks at the files and references that the configuration names.
func (p *Program) check(c *config.Config, log *slog.Logger, stderr io.Writer) int {
	secrets, err := openVault(context.Background(), c, log, vault.ReadOnce)
	if err == nil {
		_, linksErr := nodeTLS(c, log, secrets, nil)
		options := append([]broker.Option{broker.WithLog(log), broker.WithVault(secrets)}, p.Options...)
		_, contractsErr := contracts.Load(c, log)
		err = errors.Join(linksErr, contractsErr, broker.Check(c, options...))
	}
	if err != nil {
		return p.Fail(stderr, ExitConfig, err)
	}
	return ExitDone
}

// server is a running broker or cluster node.
type server interface {
	Shutdown(context.Context)
	Replace(context.Context)
	Close()
}

// serve runs the broker until the first signal, then drains it; a second signal ends the grace at once (W-37).
func (p *Program) serve(c *config.Config, log *slog.Logger, stdout io.Writer, stderr *output, signals <-chan os.Signal, manager string) int {
	if slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return l.Transport == config.TransportQUIC }) {
		slog.SetDefault(log) // quic-go reports small UDP buffers through the standard logger
	}
	dir := p.directory(c, log, stderr)
	options := append([]broker.Option{
		broker.WithLog(log), broker.WithDroppedLines(stderr.droppedLines), broker.WithHistory(), broker.WithQUIC(quic.Listen),
	}, p.Options...)
	declared, err := contracts.Load(c, log)
	if err != nil {
		return p.Fail(stderr, ExitConfig, err)
	}
	options = append(options, declared.Options()...)
	b, first, err := start(signals, func(ctx context.Context) (server, error) {
		return openServer(ctx, c, dir, manager, options)
	})
	if errors.Is(err, context.Canceled) {
		log.Info("stopped")
		return ExitDone
	}
	if err != nil && c.Dev != nil {
		err = explainForDev(c, err)
	}
	if err != nil {
		return p.Fail(stderr, ExitConfig, err)
	}
	built := p.built()
	log.Info("started", "program", built.Program, "version", built.Version, "commit", built.Commit, "spec", built.Fingerprint, "go", built.Go)
	if single, ok := b.(*broker.Broker); ok && p.Started != nil {
		defer p.Started(single)()
	}
	stopDev := func() {}
	if c.Dev != nil {
		stopDev = attendDev(c, b.(*broker.Broker), declared, stdout)
	}
	defer stopDev()
	notify(log, manager, notifyReady)
	shutdown := b.Shutdown
	if first == nil {
		select {
		case first = <-signals:
		case err := <-rejection(b):
			b.Close()
			return p.Fail(stderr, ExitConfig, err)
		}
	}
	stopDev()
	if first == replacement {
		shutdown = b.Replace
	}
	notify(log, manager, notifyStopping)
	grace, end := context.WithCancel(context.Background())
	defer end()
	done := make(chan struct{})
	go func() {
		defer close(done)
		shutdown(grace)
	}()
	select {
	case <-done:
		return ExitDone
	case <-signals:
	}
	if p.Hurried != nil {
		defer p.Hurried()()
	}
	end()
	<-done
	return ExitDone
}

// start starts the broker. A signal cancels its wait for the secret store, an address or an issuer,
// and is returned in case the start completes anyway.
func start(signals <-chan os.Signal, open func(context.Context) (server, error)) (server, os.Signal, error) {
	ctx, cancel := context.WithCancel(context.Background())
	received := make(chan os.Signal, 1)
	go func() {
		defer close(received)
		select {
		case s := <-signals:
			received <- s
			cancel()
		case <-ctx.Done():
		}
	}()
	b, err := open(ctx)
	cancel()
	return b, <-received, err
}

func logger(c *config.Config, w io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: c.LogLevel}
	if c.LogJSON {
		return slog.New(slog.NewJSONHandler(plainjson.Writer{W: w}, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// Fail writes an error with the program name before every line, and returns the exit code status.
func (p *Program) Fail(w io.Writer, status int, err error) int {
	fmt.Fprintln(w, config.Prefixed(p.Name+": ", err))
	return status
}

// about names version, commit and the fingerprint of the specification, and marks a test build.
func (p *Program) about() string {
	if poison.Enabled() {
		return p.built().String() + ", test build"
	}
	return p.built().String()
}

// built is what the program was built from.
func (p *Program) built() version.Info {
	return version.Of(p.Name, wire.SpecVersion, wire.SpecFingerprint)
}
