// Package kv is "fitz kv", whose commands read, change, hold, watch, export and import keys.
package kv

// Commands are the commands of "fitz kv".
type Commands struct {
	Get    getCmd    `cmd:"" help:"Print the value of a key."`
	Put    putCmd    `cmd:"" help:"Set the value of a key."`
	Insert insertCmd `cmd:"" help:"Set a key only if it does not exist."`
	Incr   incrCmd   `cmd:"" help:"Add a number to a key, and print the new value."`
	Hold   holdCmd   `cmd:"" help:"Hold a key while a command runs, or until interrupted."`
	Del    delCmd    `cmd:"" help:"Remove a key."`
	Ls     lsCmd     `cmd:"" help:"List keys with their values."`
	Keys   keysCmd   `cmd:"" help:"List keys with their version, size and expiry."`
	Routes routesCmd `cmd:"" help:"List keyspaces with their sizes."`
	Watch  watchCmd  `cmd:"" help:"Print changes as they are committed."`
	Apply  applyCmd  `cmd:"" help:"Apply a list of operations in one transaction."`
	Export exportCmd `cmd:"" help:"Print a keyspace for import."`
	Import importCmd `cmd:"" help:"Load the output of export."`
}
