//go:build !unix && !windows

package job

import (
	"errors"
	"os"
)

// Supported reports whether commands can be run on this platform: it has no process groups to end a command with all that it started.
const Supported = false

// Forwarded are the signals that a caller passes on to the command.
var Forwarded = []os.Signal{os.Interrupt}

// Check leaves the failure to Start.
func Check([]string) error { return nil }

// OutputEnded returns false.
func (*Job) OutputEnded(*os.File) bool { return false }

// Job is one running command. There are none on this platform.
type Job struct{ lifetime }

// Start fails.
func Start(Options) (*Job, error) {
	return nil, errors.New("running a command while a lease is held needs process groups, which this platform does not have")
}

// Signal does nothing.
func (j *Job) Signal(os.Signal) error { return nil }

// Terminate does nothing.
func (j *Job) Terminate() error { return nil }

// Kill does nothing.
func (j *Job) Kill() error { return nil }
