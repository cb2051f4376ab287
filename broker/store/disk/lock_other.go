//go:build !unix

package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// lockShared has nothing to do: on Windows the owner's lock keeps others from opening the file.
func lockShared(vfs.File) error { return nil }
