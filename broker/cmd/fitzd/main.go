// Command fitzd is the Fitz broker.
package main

import (
	"io"
	"os"
	"os/signal"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/internal/processors"
)

func main() {
	processors.Manage()
	program.IgnoreHangup()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, program.Signals()...)
	os.Exit(run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, signals))
}

// run is fitzd without its process: it returns the exit code.
func run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	fitzd := program.Program{Name: "fitzd", InitCmdline: "/proc/1/cmdline"}
	return fitzd.Run(args, env, stdout, stderr, signals)
}
