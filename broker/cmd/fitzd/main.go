// Command fitzd is the Fitz broker.
package main

import (
	"io"
	"os"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/internal/headroom"
	"github.com/fitzwire/fitz/internal/processors"
)

func main() {
	processors.Manage()
	headroom.Manage()
	program.IgnoreHangup()
	os.Exit(run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, program.Signals()))
}

// run is fitzd without its process: it returns the exit code.
func run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	fitzd := program.Program{Name: "fitzd", InitCmdline: "/proc/1/cmdline"}
	return fitzd.Run(args, env, stdout, stderr, signals)
}
