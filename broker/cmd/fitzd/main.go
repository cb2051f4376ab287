// Command fitzd is the Fitz broker.
package main

import (
	"io"
	"os"

	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/internal/headroom"
	"github.com/fitzwire/fitz/internal/processors"
)

// memory is found by main alone, so that the limits in this package's tests do not depend on their machine.
var memory program.Memory

func main() {
	processors.Manage()
	headroom.Manage()
	memory = program.LimitMemory()
	program.IgnoreHangup()
	os.Exit(run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, program.Signals()))
}

// run is fitzd without its process: it returns the exit code.
func run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	fitzd := program.Program{Name: "fitzd", InitCmdline: "/proc/1/cmdline", Memory: memory}
	return fitzd.Run(args, env, stdout, stderr, signals)
}
