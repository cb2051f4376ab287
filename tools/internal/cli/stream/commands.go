// Package stream is "fitz stream", whose commands append and read records, and manage retention and
// the consumers that feed queues from streams.
package stream

// Commands are the commands of "fitz stream".
type Commands struct {
	Append    appendCmd    `cmd:"" help:"Append a record, or one for each line."`
	Read      readCmd      `cmd:"" help:"Print the records that match a selector."`
	Last      lastCmd      `cmd:"" help:"Print the latest record of a stream."`
	Info      infoCmd      `cmd:"" help:"Print the offsets of a stream."`
	Ls        lsCmd        `cmd:"" help:"List streams with their offsets and sizes."`
	Drop      dropCmd      `cmd:"" help:"Remove the oldest records of streams."`
	Retention retentionCmd `cmd:"" help:"Show or set how long and how much a stream keeps."`
	Delete    deleteCmd    `cmd:"" help:"Remove a stream with all its records."`

	Consumer consumerCmds `cmd:"" help:"Feed queues from streams, and see their lag."`
}
