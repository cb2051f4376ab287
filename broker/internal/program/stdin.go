package program

import (
	"io"
	"os"
	"syscall"
)

// signalAtEnd returns signals with a SIGTERM added when input ends. A parent that keeps the other end of the pipe
// thereby stops the broker however it exits, since the kernel closes the pipe. What is read is discarded.
//
// Ctrl-C reaches parent and child together, and the parent's shutdown may still need its broker. So unless input is
// a terminal, SIGINT is left out.
func signalAtEnd(input *os.File, signals <-chan os.Signal) (merged <-chan os.Signal, stop func()) {
	info, err := input.Stat()
	hasParent := err == nil && info.Mode()&os.ModeCharDevice == 0
	all, ended, stopped := make(chan os.Signal), make(chan os.Signal, 1), make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, input) // an input that cannot be read has ended too
		ended <- syscall.SIGTERM
	}()
	go func() {
		for {
			var s os.Signal
			select {
			case s = <-signals:
			case s = <-ended:
			case <-stopped:
				return
			}
			if hasParent && s == os.Interrupt {
				continue
			}
			select {
			case all <- s:
			case <-stopped:
				return
			}
		}
	}()
	return all, func() { close(stopped) }
}
