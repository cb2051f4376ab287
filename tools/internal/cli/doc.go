// Package cli is what every command of fitz works with: the global flags, the connection to the
// broker and to its admin interface, the choice of the tenant, printing, interruption and exit
// codes.
//
// A command is a struct whose tags declare its flags to the parser (github.com/alecthomas/kong),
// and whose method Run gets an [App]. It checks its arguments, and then does its work in one of
// three ways:
//
//   - [App.RunRead], [App.RunChange] or [App.RunFollow], with a client session
//   - [AdminFlags.Do], through the admin interface
//   - alone, if it needs no broker
//
// It returns an error and never exits. [Run] prints the error and chooses the exit code.
//
// Each group of commands is a package below this one, and tools/cmd/fitz assembles them. What only
// some groups need is in the packages arg, jobflags, output, payload and supervise.
package cli
