//go:build unix

package settle

import (
	"os"
	"syscall"
)

// Stdin returns the standard input for a program that reads it while Wait runs. A pipe is read through the network
// poller: if a goroutine enters a blocking read just as the world is being stopped, the runtime waits for that read.
func Stdin() (*os.File, error) {
	info, err := os.Stdin.Stat()
	if err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return os.Stdin, err // a terminal shares its mode with the shell
	}
	if err := syscall.SetNonblock(syscall.Stdin, true); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(syscall.Stdin), os.Stdin.Name()), nil
}
