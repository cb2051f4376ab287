package program

import (
	"os"
	"os/signal"
	"syscall"
)

// detached is whether the process was started to outlive its terminal, as by nohup.
var detached = signal.Ignored(syscall.SIGHUP)

// IgnoreHangup lets SIGHUP pass, with which operators ask programs to read their files again: a broker does so by itself, and must not
// end on request.
func IgnoreHangup() { signal.Ignore(syscall.SIGHUP) }

// signalAtHangup returns signals with SIGHUP added. Otherwise fitzd dev would keep its ports after
// its terminal has closed.
func signalAtHangup(signals <-chan os.Signal) (merged <-chan os.Signal, stop func()) {
	if detached {
		return signals, func() {}
	}
	all, stopped := make(chan os.Signal, 2), make(chan struct{})
	signal.Notify(all, syscall.SIGHUP)
	go func() {
		for {
			select {
			case s := <-signals:
				select {
				case all <- s:
				default: // two are waiting, and a third has no effect
				}
			case <-stopped:
				return
			}
		}
	}()
	return all, func() {
		signal.Stop(all)
		close(stopped)
	}
}
