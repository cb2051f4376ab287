//go:build !linux

package proxy

import (
	"sync"
	"syscall"
)

// inlet observes a socket only on Linux. Elsewhere Settle covers what the proxy has already read.
type inlet struct{ taking bool }

func (*inlet) watch(syscall.Conn) {}

func (*inlet) await(sync.Locker) {}

func (i *inlet) behind() bool { return i.taking }
