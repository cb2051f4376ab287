//go:build testclock

// Command fitzd-test is fitzd with a clock that moves only on command, for tests of the protocol. Besides the flags and
// settings of fitzd it has:
//
//	--control ADDRESS   loopback address of the control port, default 127.0.0.1:0; its address is in the addresses file as "control"
//	--control-file PATH file that receives the control port's address, for a caller that cannot read the addresses file
//	--seed NUMBER       seed of the lifetime id and of the incarnation key, default a random one
//	--wall TIME         time of day at the start, RFC 3339, default 2030-01-01T00:00:00Z
//	--embedded PATH     run package embedded, and bridge this Unix socket to its in-memory connections; without --control, in real time
//
// After a second signal its clock follows the real time, so that the end is bounded. Package broker/internal/control describes the port.
package main

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/embedded"
	"github.com/fitzwire/fitz/broker/internal/control"
	"github.com/fitzwire/fitz/broker/internal/program"
)

func main() {
	program.IgnoreHangup()
	os.Exit(run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, program.Signals()))
}

// own are the flags that fitzd does not have.
type own struct {
	control, embedded string
	controlFile       string
	seed              uint64
	wall              time.Time
}

// run is fitzd-test without its process: it returns the exit code.
func run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	p := program.Program{Name: "fitzd-test"}
	flags, rest, err := parse(args)
	if err != nil {
		return p.Fail(stderr, program.ExitConfig, err)
	}
	hosted := embedded.Options{Flags: slices.Clone(rest)}
	if dir := env("FITZ_STORAGE_PATH"); dir != "" { // as a flag, so that a scenario may still choose memory
		hosted.Flags = append(hosted.Flags, "--data-dir="+dir)
	}
	if flags.embedded != "" && flags.control == "" {
		return host(&p, flags.embedded, hosted, stderr, signals)
	}
	manual := clock.NewManual(flags.wall)
	port, err := control.Listen(cmp.Or(flags.control, "127.0.0.1:0"), manual, flags.seed)
	if err != nil {
		return p.Fail(stderr, program.ExitConfig, fmt.Errorf("--control: %w", err))
	}
	defer port.Close()
	if flags.controlFile != "" {
		if err := os.WriteFile(flags.controlFile, []byte(port.Address()), 0o600); err != nil {
			return p.Fail(stderr, program.ExitConfig, fmt.Errorf("--control-file: %w", err))
		}
	}
	var key [32]byte
	binary.BigEndian.PutUint64(key[:], flags.seed)
	p.Options = []broker.Option{
		broker.WithClock(manual), broker.WithRandom(rand.NewChaCha8(key)), broker.WithAddress("control", port.Address())}
	p.Started = func(b *broker.Broker) func() {
		port.Serve(b)
		return port.Close
	}
	p.Hurried = func() func() { return follow(manual) }
	if flags.embedded != "" {
		return host(&p, flags.embedded, hosted, stderr, signals)
	}
	return p.Run(rest, env, stdout, stderr, signals)
}

// parse takes the own flags out of a command line.
func parse(args []string) (own, []string, error) {
	flags := own{seed: rand.Uint64(), wall: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	var rest []string
	for len(args) > 0 {
		name, value, joined := strings.Cut(args[0], "=")
		set := flags.setter(name)
		if set == nil {
			rest = append(rest, args[0])
			args = args[1:]
			continue
		}
		args = args[1:]
		if !joined {
			if len(args) == 0 {
				return flags, nil, fmt.Errorf("%s needs a value", name)
			}
			value, args = args[0], args[1:]
		}
		if err := set(value); err != nil {
			return flags, nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return flags, rest, nil
}

// setter returns what sets a flag, nil for one of fitzd.
func (o *own) setter(name string) func(string) error {
	switch name {
	case "--control":
		return func(text string) error { o.control = text; return nil }
	case "--control-file":
		return func(text string) error { o.controlFile = text; return nil }
	case "--embedded":
		return func(text string) error { o.embedded = text; return nil }
	case "--seed":
		return func(text string) (err error) { o.seed, err = strconv.ParseUint(text, 10, 64); return err }
	case "--wall":
		return func(text string) (err error) { o.wall, err = time.Parse(time.RFC3339Nano, text); return err }
	}
	return nil
}

// step is how often the clock is moved when it follows the real time.
const step = 5 * time.Millisecond

// follow makes the clock follow the real time until what it returns is called.
func follow(manual *clock.Manual) (end func()) {
	ticker := time.NewTicker(step)
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stop:
				return
			case <-ticker.C:
				manual.Advance(step)
			}
		}
	}()
	return func() {
		ticker.Stop()
		close(stop)
		<-done
	}
}
