package e2e_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
)

func TestClientOfAnotherWireIsNamedOnceAMinute(t *testing.T) {
	const wire2 = "0001 00 0000000000000007 00000003 616263"
	for _, transport := range rawclient.Transports {
		t.Run(transport, func(t *testing.T) {
			log, manual := &output{}, clock.NewManual(time.Unix(1_700_000_000, 0))
			b, err := broker.Start(t.Context(), load(t, "--tcp", "127.0.0.1:0", "--http", "127.0.0.1:0", "--admin", "off"),
				broker.WithClock(manual), broker.WithLog(slog.New(slog.NewTextHandler(log, nil))))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(b.Close)
			send := func(message string, warnings int) {
				t.Helper()
				c := rawclient.Dial(t, transport, address(b, transport))
				c.Send(rawclient.Bytes(t, message))
				if _, err := c.Read(); err == nil {
					t.Fatal("the message is answered")
				}
				_ = c.Conn.Close()
				if n := strings.Count(log.String(), "Wire 2 or 3"); n != warnings {
					t.Fatalf("%d warnings, want %d:\n%s", n, warnings, log)
				}
			}
			send("00ff", 0)
			send("0001 00 0000000000000007 00000004 616263", 0) // the length does not fit
			send("01ff ff 0000000000000000 00000000", 0)        // a truncated CONNECT
			send(wire2, 1)
			send(wire2, 1)
			manual.Advance(time.Minute)
			send(wire2, 2)
			if !strings.Contains(log.String(), "suppressed=1") {
				t.Errorf("log: %s", log)
			}
		})
	}
}
