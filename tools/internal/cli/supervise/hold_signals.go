package supervise

import (
	"os"
	"syscall"
	"time"

	"github.com/fitzwire/fitz/internal/job"
	"github.com/fitzwire/fitz/tools/internal/cli"
)

// stopper decides what a signal to fitz does to a command under a lease or a held key.
type stopper struct {
	job   *job.Job
	grace time.Duration // between SIGTERM and SIGKILL

	asked       bool             // there has been an INT or a TERM
	interrupted os.Signal        // the latest of them that came after the first process had exited
	overdue     <-chan time.Time // delivers when the group must be killed
}

// pass forwards a signal. While the first process runs, it decides what every signal means. Afterwards INT becomes
// SIGTERM, because a script's background processes ignore SIGINT, and a repeated request starts the grace.
func (s *stopper) pass(signal os.Signal) {
	asksToStop := signal == os.Interrupt || signal == syscall.SIGTERM
	repeated := s.asked
	s.asked = s.asked || asksToStop
	if !asksToStop || !s.firstProcessExited() {
		_ = s.job.Signal(signal) // the caller notices a group that has ended
		return
	}
	s.interrupted = signal
	_ = s.job.Terminate() // likewise
	if repeated && s.overdue == nil {
		s.overdue = time.After(s.grace)
	}
}

func (s *stopper) firstProcessExited() bool {
	select {
	case <-s.job.Exited():
		return true
	default:
		return false
	}
}

// exitCode returns the exit code of fitz. The first process's success does not count if the rest was interrupted.
func (s *stopper) exitCode(first job.Status) int {
	if first.ExitCode() == cli.ExitOK && s.interrupted != nil {
		return job.Status{Signal: s.interrupted}.ExitCode()
	}
	return first.ExitCode()
}
