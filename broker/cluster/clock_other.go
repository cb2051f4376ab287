//go:build !linux

package cluster

import "github.com/fitzwire/fitz/broker/clock"

// leaseClock is Go's monotonic clock, which may stop while the machine is suspended.
func leaseClock() clock.Clock { return clock.System() }
