//go:build !linux

package disk

import "github.com/cockroachdb/pebble/v2/vfs"

// dropCache does nothing: a start relies on its fsync alone. Only Linux is known to keep unwritten pages as clean ones.
func dropCache(vfs.FS, string) error { return nil }
