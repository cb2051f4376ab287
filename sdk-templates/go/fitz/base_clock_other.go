//go:build !linux

package fitz

import "time"

// bootTime is the clock of the Go runtime.
func bootTime() time.Duration { return monotonic() }
