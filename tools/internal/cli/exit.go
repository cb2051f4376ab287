package cli

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/internal/osfile"
)

// The exit codes that all commands share. The help text documents them.
const (
	ExitOK          = 0
	ExitFailure     = 1   // failed, rejected or not found
	ExitUsage       = 2   // invalid arguments or flags
	ExitUnavailable = 69  // the broker is unreachable or busy, so a retry is safe (EX_UNAVAILABLE)
	ExitLost        = 75  // the outcome is unknown, or a lease or held key was lost (EX_TEMPFAIL)
	ExitFindings    = 100 // the input of "decode" or "contract" has errors
	ExitNotRunnable = 126 // a child program cannot be run, as in shells
	ExitNotFound    = 127 // a child program was not found, as in shells
	ExitSignal      = 128 // ended by a signal, whose number is added
)

// Failure is an error that chooses the program's exit code. For any other error, Run derives the
// exit code from the Fitz error code.
type Failure struct {
	// Code is the exit code.
	Code int
	// Err is the error to print. It may be nil if Silent is set.
	Err error
	// Silent means that nothing is printed: the command has reported the failure, or was interrupted.
	Silent bool
}

func (f *Failure) Error() string {
	if f.Err == nil {
		return fmt.Sprintf("exit code %d", f.Code)
	}
	return f.Err.Error()
}

func (f *Failure) Unwrap() error { return f.Err }

// Exit returns an error that ends the program with an exit code and prints nothing. For ExitOK it
// returns nil.
func Exit(code int) error {
	if code == ExitOK {
		return nil
	}
	return &Failure{Code: code, Silent: true}
}

// Usage returns an error for invalid arguments or flags, which has the exit code ExitUsage.
func Usage(format string, args ...any) error {
	return &Failure{Code: ExitUsage, Err: fmt.Errorf(format, args...)}
}

// jsonError is a failure for programs.
type jsonError struct {
	ExitCode int          `json:"exit_code"`
	Code     fitz.Code    `json:"code,omitempty"`
	Outcome  fitz.Outcome `json:"outcome,omitempty"`
	Message  string       `json:"message"`
}

// report prints an error in one line, with --json also as an object, and returns the exit code.
func (a *App) report(err error) int {
	if err == nil || ReaderLeft(err) { // that is an end, not a failure
		return ExitOK
	}
	err = explainExpiry(err)
	code := codeOf(err)
	if f := (*Failure)(nil); errors.As(err, &f) {
		code = f.Code
		if f.Silent {
			return code
		}
	}
	a.Note("%v", err)
	if a.JSON {
		object := jsonError{code, fitz.CodeOf(err), fitz.OutcomeOf(err), err.Error()}
		_ = a.PrintJSON(a.Events(), map[string]any{"error": object}) // the exit code reports it, too
	}
	return code
}

// ReaderLeft reports whether a write has failed because nobody reads the output. A broken
// connection has the same error number, but its error has a Fitz code or does not come from a file.
func ReaderLeft(err error) bool {
	write, isOfFile := errors.AsType[*fs.PathError](err)
	return isOfFile && osfile.IsBrokenPipe(write) && fitz.CodeOf(err) == ""
}

// MustBeRead turns the error of a closed output, which otherwise counts as success, into a failure.
// It is for commands that would leave a copy or a change incomplete.
func MustBeRead(err error) error {
	if ReaderLeft(err) {
		return errors.New("the output was closed before the end")
	}
	return err
}

// codeOf is the exit code of an error that has none of its own.
func codeOf(err error) int {
	switch fitz.CodeOf(err) {
	case fitz.CodeConfigInvalid:
		return ExitUsage
	case fitz.CodeConnRefused, fitz.CodeConnLost, fitz.CodeConnGoaway, fitz.CodeAuthRejected, fitz.CodeRequestTimeout:
		return ExitUnavailable
	case fitz.CodeLeaseLost, fitz.CodeKVHoldLost:
		return ExitLost
	case fitz.CodeLeaseHeld, fitz.CodeLeaseTimeout: // the answer is no, and nothing is wrong with the broker
		return ExitFailure
	}
	if fitz.RetryOf(err) == fitz.RetryBackoff {
		return ExitUnavailable
	}
	return ExitFailure
}

// ByOutcome gives the exit code ExitLost to the error of a change or a call that may have happened.
// It returns any other error unchanged.
func ByOutcome(err error) error {
	if fitz.OutcomeOf(err) == fitz.OutcomeUnknown && !errors.Is(err, fitz.ErrRPCBackendError) { // which is the answer of a worker
		return &Failure{Code: ExitLost, Err: err}
	}
	return err
}
