// Package rpc is "fitz rpc", whose commands make calls, serve them with a program and list the
// workers.
package rpc

// Commands are the commands of "fitz rpc".
type Commands struct {
	Call  callCmd  `cmd:"" help:"Call an RPC worker and print its response."`
	Serve serveCmd `cmd:"" help:"Serve RPC calls with a command."`
	Ls    lsCmd    `cmd:"" help:"List served patterns with their workers and waiting calls."`
}
