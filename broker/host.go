package broker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/broker/audit"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// host is what a process has once, however many instances run in it: its keys, its sockets, its admin
// listeners and its metrics.
type host struct {
	*setup
	keys      keys
	audit     *audit.Log // nil without the setting
	observed  *observed
	doors     []*door
	addresses map[string]string
	// connections is connections_max, or less where the system allows fewer descriptors.
	connections int
	acceptor    *acceptor
	quic        []transport.QUICListener
}

// newHost returns a host that has opened nothing.
func newHost(s *setup) *host {
	h := &host{setup: s, observed: newObserved(), doors: s.givenDoors, addresses: s.givenAddresses}
	if s.config.Audit {
		h.audit = audit.New(s.log, s.clock)
	}
	return h
}

// openHost waits for the secret store, reads the keys and binds the addresses that are up. It serves
// nothing yet. After an error every socket is closed.
func openHost(ctx context.Context, c *config.Config, options []Option) (*host, error) {
	h := newHost(newSetup(c, options))
	err := h.countDescriptors()
	if err == nil {
		err = h.openVault(ctx, vault.Open)
	}
	if err == nil {
		err = h.openKeys()
	}
	if err == nil {
		h.acceptor = newAcceptor(h, h.setup, h.observed)
		err = h.bind(ctx)
	}
	if err != nil {
		h.abandon()
		return nil, err
	}
	return h, nil
}

// abandon releases what openHost has opened, after a start that failed.
func (h *host) abandon() {
	h.closeSockets()
	h.vault.Close()
}

// door is one open socket that clients come through.
type door struct {
	config config.Listener
	socket net.Listener
	late   *lateListener // nil unless its address was not up at the start
	// forwarded marks a lifetime's admin door: the node that took the request has ended its TLS.
	forwarded bool
}

// waits reports whether the address of the door is not bound yet.
func (d *door) waits() bool { return d.late != nil && d.late.socket.Load() == nil }

func closeDoors(doors []*door) {
	for _, d := range doors {
		_ = d.socket.Close() // accepting ends either way
	}
}

// closeSockets closes every socket of the host, and the QUIC connections with them.
func (h *host) closeSockets() {
	closeDoors(h.doors)
	h.endQUIC()
}

// bind opens all sockets whose address is up, before anything is served.
func (h *host) bind(ctx context.Context) error {
	var problems []error
	for _, l := range h.config.Listeners {
		sockets, err := h.openSockets(ctx, l, l)
		if isNotUp(err) {
			late := newLateListener(l)
			h.doors = append(h.doors, &door{config: l, socket: late, late: late})
			continue
		}
		if err != nil {
			problems = append(problems, err)
			continue
		}
		for _, socket := range sockets {
			h.doors = append(h.doors, &door{config: l, socket: socket})
		}
		h.addresses[l.Name] = sockets[0].Addr().String()
	}
	return errors.Join(problems...)
}

// announce logs the listeners, and writes the addresses file.
func (h *host) announce() error {
	for _, d := range h.doors {
		h.log.Info("listening", "listener", d.config.Name, "transport", d.config.Kind(), "address", d.socket.Addr().String(),
			"auth", h.asks(d.config), "tls", d.config.TLS != nil)
	}
	if h.config.AddressesFile == "" {
		return nil
	}
	return writeAddresses(h.config.AddressesFile, h.addresses)
}

// writeAddresses writes the bound addresses as JSON, so that a reader sees all of it or nothing.
func writeAddresses(path string, addresses map[string]string) error {
	text, err := json.Marshal(addresses)
	if err != nil {
		return err
	}
	temporary, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("--%s: %w", settings.SettingAddressesFile.Flag, err)
	}
	_, err = temporary.Write(append(text, '\n'))
	if err = errors.Join(err, temporary.Close()); err == nil {
		err = os.Rename(temporary.Name(), path)
	}
	if err != nil {
		_ = os.Remove(temporary.Name())
		return fmt.Errorf("--%s: %w", settings.SettingAddressesFile.Flag, err)
	}
	return nil
}
