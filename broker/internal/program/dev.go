package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/internal/contracts"
	"github.com/fitzwire/fitz/broker/internal/host"
	"github.com/fitzwire/fitz/broker/store/disk"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/settings"
)

// usualContract is the file that "fitz contract init" writes.
const usualContract = "fitz.contract.yaml"

// attendDev prints where fitzd dev can be reached, and follows its contracts until stop is called.
func attendDev(c *config.Config, b *broker.Broker, declared *contracts.Set, stdout io.Writer) (stop func()) {
	out := newOutput(stdout) // a terminal that is paused must not stop the contracts
	out.report = func(lines int64) { fmt.Fprintf(out, "%d lines dropped\n", lines) }
	_, _ = io.WriteString(out, describeDev(c, b.Addresses()))
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { declared.Watch(ctx, func(line string) { fmt.Fprintln(out, printable(line)) }) })
	return sync.OnceFunc(func() {
		cancel()
		watching.Wait()
		out.close()
	})
}

// printable replaces the characters that would control a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// describeDev returns what fitzd dev prints once it is ready. bound has the addresses by listener.
func describeDev(c *config.Config, bound map[string]string) string {
	var text strings.Builder
	row := func(name, value, suffix string) {
		if value != "" {
			fmt.Fprintf(&text, "  %-10s %s%s\n", name, printable(value), suffix)
		}
	}
	web := settings.ListenerHTTP.Name
	if l, added := c.Listener(config.ListenerFetch); added {
		web = l.Name
	}
	console, clients := devURL(c, bound, settings.ListenerAdmin.Name, "http"), devURL(c, bound, settings.ListenerTCP.Name, "fitz")
	text.WriteString("Fitz is ready for development. Ctrl-C stops it.\n")
	row("console", console, "/")
	if l, _ := c.Listener(web); l.HTTPAPI {
		row("HTTP API", devURL(c, bound, web, "http"), "/v1/openapi.json")
	}
	row("clients", clients, "")
	row("WebSocket", devURL(c, bound, web, "ws"), settings.ListenerHTTP.Path)
	if c.Storage == config.StorageLocal {
		row("data", c.DataDir, "")
	} else {
		row("data", "in memory", ", and lost at the exit")
	}
	for _, file := range c.Contracts {
		row("contract", file, ", applied again when it changes")
	}
	if _, err := os.Stat(usualContract); err == nil && len(c.Contracts) == 0 {
		row("contract", "none", "; to apply the one in this folder, add --contract "+usualContract)
	}
	row("ignored", strings.Join(c.Dev.Ignored, " "), "")
	if clients != "" && console != "" && (clients != fitz.DefaultURL || console != "http://"+settings.ListenerAdmin.Address) {
		fmt.Fprintf(&text, "For clients and the fitz command, set %s=%s %s=%s\n", fitz.EnvURL, clients, fitz.EnvAdminURL, console)
	}
	if slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return !l.Loopback() }) {
		text.WriteString("Whoever can reach this machine can read and change the data.\n")
	}
	return text.String()
}

// devURL returns the URL at which this machine reaches a listener, or the empty string if it is off.
func devURL(c *config.Config, bound map[string]string, name, scheme string) string {
	l, on := c.Listener(name)
	if !on {
		return ""
	}
	if l.TLS != nil {
		scheme += "s"
	}
	if ip, err := netip.ParseAddr(l.Host); err != nil || ip.IsUnspecified() {
		l.Host = "localhost"
	}
	_, port, _ := net.SplitHostPort(bound[name]) // the kernel has formed it
	return scheme + "://" + net.JoinHostPort(l.Host, port)
}

// explainForDev turns the usual reasons why fitzd dev cannot start into one line with their cure.
func explainForDev(c *config.Config, err error) error {
	if format, is := errors.AsType[*disk.FormatError](err); is && format.Found > format.Latest {
		return fmt.Errorf("%s is from a newer release of Fitz (data format %d, and this fitzd reads up to %d); "+
			"upgrade fitzd, or delete that folder to start empty", c.DataDir, format.Found, format.Latest)
	}
	joined, is := err.(interface{ Unwrap() []error })
	if !is {
		return err
	}
	var addresses, flags []string
	for _, problem := range joined.Unwrap() {
		taken, is := errors.AsType[*host.InUseError](problem)
		if !is || !strings.HasPrefix(taken.Listener.Change, "--") { // or the listener is from a file
			return err
		}
		addresses = append(addresses, taken.Listener.Address())
		if flag := taken.Listener.Change + " localhost:0"; !slices.Contains(flags, flag) {
			flags = append(flags, flag)
		}
	}
	return fmt.Errorf("another program, perhaps another fitzd, listens at %s; stop it, or add %s for free ports",
		strings.Join(addresses, ", "), strings.Join(flags, " "))
}
