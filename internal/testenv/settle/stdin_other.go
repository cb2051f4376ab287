//go:build !unix

package settle

import "os"

// Stdin returns the standard input, which the network poller cannot read on this platform.
func Stdin() (*os.File, error) { return os.Stdin, nil }
