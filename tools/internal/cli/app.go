package cli

import (
	"context"
	"strings"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// App is one run of a command: its input and output, the global flags, and the tenant that it acts
// on. Every command's Run method gets it.
type App struct {
	Stdio
	// Ctx is cancelled when the caller of Run wants the command to stop. Signals do not cancel it.
	Ctx context.Context
	// URL is the broker's address, with its scheme.
	URL string
	// JSON reports whether the command line has --json.
	JSON bool
	// Given has the flags that are on the command line.
	Given GivenFlags
	// Family is the tenant that the command acts on, or 0 until that is known.
	Family uint32
	// Removes reports whether the command has called Removing.
	Removes bool

	// A command may set the next three fields before it connects.

	// StdoutTaken means that standard output belongs to a child program, a backup or an attachment.
	// Events then returns standard error.
	StdoutTaken bool
	// Admin is where a command with a session looks up that session's tenant. It comes from the
	// environment, unless a command that has these flags sets it.
	Admin AdminFlags
	// ClientOptions are added to those of the client that RunRead, RunChange and RunFollow open.
	ClientOptions []fitz.Option

	// security has the flags for authentication and TLS.
	security security
	// adminFailed means that the admin interface could not tell the session's tenant, so it is not
	// asked again.
	adminFailed bool
}

// Getenv returns the value of a variable in Environ, or the empty string if it is not set.
func (a *App) Getenv(name string) string {
	for i := len(a.Environ) - 1; i >= 0; i-- { // the last one counts, as for programs that are started with it
		if value, found := strings.CutPrefix(a.Environ[i], name+"="); found {
			return value
		}
	}
	return ""
}
