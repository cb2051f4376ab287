package program

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// notifySocket is the environment name of the socket at which a service manager such as systemd waits for reports (sd_notify(3)).
const notifySocket = "NOTIFY_SOCKET"

// The reports to a service manager.
const (
	notifyReady    = "READY=1"
	notifyStopping = "STOPPING=1"
	// notifyWaiting leaves the rest of the start 10 minutes, which is TimeoutStartSec of the supplied unit.
	notifyWaiting = "EXTEND_TIMEOUT_USEC=600000000"
)

// extendEvery is the time between two notifyWaiting.
const extendEvery = 30 * time.Second

// extendStartTimeout keeps the service manager from timing out the start, until stop is called.
func extendStartTimeout(log *slog.Logger, socket string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		notify(log, socket, notifyWaiting)
		for clock.Sleep(ctx, clock.System(), extendEvery, nil) {
			notify(log, socket, notifyWaiting)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// notify reports to the service manager, when there is one. A manager that cannot be reached shows by itself that it got nothing.
func notify(log *slog.Logger, socket, state string) {
	if socket == "" {
		return
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err == nil {
		_, err = conn.Write([]byte(state))
		_ = conn.Close()
	}
	if err != nil {
		log.Warn("the service manager could not be reached", "state", state, "error", err)
	}
}
