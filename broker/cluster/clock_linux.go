package cluster

import (
	"golang.org/x/sys/unix"

	"github.com/fitzwire/fitz/broker/clock"
)

// bootClock keeps counting while the machine is suspended. Go's clock stops, so a leader that wakes
// up would trust a lease that has long lapsed.
type bootClock struct{ clock.Clock }

func leaseClock() clock.Clock { return bootClock{clock.System()} }

func (bootClock) Now() clock.Instant {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic(err) // every kernel that Go supports has this clock
	}
	return clock.Instant(now.Nano())
}
