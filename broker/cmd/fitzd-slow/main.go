// Command fitzd-slow is fitzd on a disk that is slow on command, for the soak and the cluster tests. Each line of its
// standard input is a duration such as 50ms or 0, by which every write and flush of the data directory is delayed from then on.
package main

import (
	"bufio"
	"os"
	"os/signal"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/store/storetest"
)

func main() {
	var delay atomic.Int64
	p := program.Program{Name: "fitzd-slow", FS: storetest.Watch(vfs.Default, func(errorfs.Op) error {
		time.Sleep(time.Duration(delay.Load()))
		return nil
	})}
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			d, err := time.ParseDuration(lines.Text())
			if err != nil {
				p.Complain(os.Stderr, err)
				os.Exit(program.ExitConfig)
			}
			delay.Store(int64(d))
		}
	}()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, program.Signals()...)
	os.Exit(p.Run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, signals))
}
