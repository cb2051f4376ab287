//go:build !linux

package main

import (
	"context"
	"io"
)

// awaitReader returns at once. Only Linux tells a pipe's writer how much a reader has left unread.
func awaitReader(context.Context, io.Writer) error { return nil }
