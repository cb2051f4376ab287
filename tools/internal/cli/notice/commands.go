// Package notice is "fitz notice", whose commands publish notices and subscribe to them.
package notice

// Commands are the commands of "fitz notice".
type Commands struct {
	Pub pubCmd `cmd:"" help:"Publish one notice."`
	Sub subCmd `cmd:"" help:"Print the notices that match a pattern."`
}
