//go:build !unix

package languages

import "os"

// lockFile takes no lock: only CI runs tasks side by side, and it needs Linux.
func lockFile(*os.File) error { return nil }
