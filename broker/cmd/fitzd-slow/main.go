// Command fitzd-slow is fitzd with a slow disk or a wrong clock on command, for the soak and the cluster tests. Each line
// of its standard input takes effect from then on:
//
//	50ms        delays every write and fsync of the data directory; 0 ends that
//	fsync 1.2s  delays only the fsyncs
//	clock -2h   sets the wall clock off by that much
package main

import (
	"bufio"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

// faults is the program's clock, and has the durations that the input sets.
type faults struct {
	clock.Clock
	write, fsync, skew atomic.Int64
}

func (f *faults) Wall() time.Time {
	return f.Clock.Wall().Add(time.Duration(f.skew.Load())).Round(0)
}

func (f *faults) delay(op errorfs.Op) error {
	time.Sleep(time.Duration(f.write.Load()))
	if op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData {
		time.Sleep(time.Duration(f.fsync.Load()))
	}
	return nil
}

func (f *faults) set(line string) error {
	name, value, named := strings.Cut(line, " ")
	if !named {
		name, value = "", line
	}
	target := map[string]*atomic.Int64{"": &f.write, "fsync": &f.fsync, "clock": &f.skew}[name]
	if target == nil {
		return fmt.Errorf("unknown fault %q", name)
	}
	d, err := time.ParseDuration(value)
	if err == nil {
		target.Store(int64(d))
	}
	return err
}

func main() {
	f := &faults{Clock: clock.System()}
	p := program.Program{Name: "fitzd-slow", FS: storetest.Watch(vfs.Default, f.delay), Options: []broker.Option{broker.WithClock(f)}}
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			if err := f.set(lines.Text()); err != nil {
				os.Exit(p.Fail(os.Stderr, program.ExitConfig, err))
			}
		}
	}()
	os.Exit(p.Run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, program.Signals()))
}
