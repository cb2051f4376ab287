// Package lease is "fitz lease", whose commands hold, list and watch leases.
package lease

// Commands are the commands of "fitz lease".
type Commands struct {
	Acquire acquireCmd `cmd:"" help:"Hold a lease while a command runs, or until interrupted."`
	Ls      lsCmd      `cmd:"" help:"List the leases that match a selector."`
	Query   queryCmd   `cmd:"" help:"Show who holds a lease."`
	Watch   watchCmd   `cmd:"" help:"Keep a live view of the leases that match a selector."`
}
