//go:build !linux

package output

import (
	"context"
	"io"
)

// AwaitReader returns at once. Only Linux tells a pipe's writer how much a reader has left unread.
func AwaitReader(context.Context, io.Writer) error { return nil }
