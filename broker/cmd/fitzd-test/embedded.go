//go:build testclock

package main

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/embedded"
	"github.com/fitzwire/fitz/broker/internal/program"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// host runs package embedded with the hooks of p, as a program that embeds the broker would. It copies every
// connection of the Unix socket to and from an in-memory one, so that clients in any language test those.
func host(p *program.Program, socket string, o embedded.Options, stderr io.Writer, signals <-chan os.Signal) int {
	listener, err := transport.ListenUnix(socket, 0o600)
	if err != nil {
		return p.Fail(stderr, program.ExitConfig, err)
	}
	defer listener.Close()
	o.Logger = slog.New(slog.NewTextHandler(stderr, nil))
	hub, b, err := embedded.StartWith(context.Background(), o, append(p.Options, broker.WithAddress(settings.SettingUnix.Name, socket))...)
	if err != nil {
		return p.Fail(stderr, program.ExitConfig, err)
	}
	if p.Started != nil {
		defer p.Started(b)()
	}
	go func() {
		for outside, err := listener.Accept(); err == nil; outside, err = listener.Accept() {
			inside, err := hub.Dial(context.Background(), "", "")
			if err != nil {
				_ = outside.Close()
				continue
			}
			go bridge(outside, inside)
		}
	}()
	<-signals
	_ = listener.Close()
	grace, hurry := context.WithCancel(context.Background())
	defer hurry()
	go func() {
		<-signals
		if p.Hurried != nil {
			p.Hurried() // until the process exits
		}
		hurry()
	}()
	hub.Shutdown(grace)
	return program.ExitDone
}

// bridge copies both directions, and passes on the end of each.
func bridge(a, b net.Conn) {
	pass := func(to, from net.Conn) {
		if _, err := io.Copy(to, from); err != nil {
			_, _ = to.Close(), from.Close()
		}
		_ = to.(interface{ CloseWrite() error }).CloseWrite()
	}
	var other sync.WaitGroup
	other.Go(func() { pass(a, b) })
	pass(b, a)
	other.Wait()
	_, _ = a.Close(), b.Close()
}
