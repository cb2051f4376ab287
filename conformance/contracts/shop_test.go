package contracts

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// testShop runs the three services of the example, each with only its derived grants. The probes of
// releases run it too, so a new command needs a test of its own.
func testShop(t *testing.T, webLanguage, workerLanguage *workspace) {
	b := startBroker(t)
	runFitz(t, []string{"FITZ_URL=" + b.url}, "contract", "apply", "--file", webLanguage.shop)
	start := func(w *workspace, service string) *probe {
		return w.startProbe(t, b, strings.Fields(runFitz(t, nil, "contract", "grants", service, "--file", webLanguage.shop))...)
	}
	web, mailer, billing := start(webLanguage, "web"), start(workerLanguage, "mailer"), start(workerLanguage, "billing")
	mailer.expect(t, "ok", "mailer")
	billing.expect(t, "ok", "billing")

	for _, region := range []string{"eu", "us"} {
		sent := web.ask(t, "send", region, "shop@example.com", "ada@example.com")
		if len(sent) != 2 || sent[0] != "ok" {
			t.Fatalf("send: %v", sent)
		}
		// The ID is 2^53 + 1, plus 16 bytes of the sender, 1 recipient and 255 in the attachment.
		web.expect(t, "ok 9007199254741265 1893553445678", "await", region, sent[1])
	}
	web.expect(t, "ok tea 8", "reserve", "tea", "7")

	// A variant from a newer contract must not hold up the record after it.
	_, err := b.client.Stream().Append(t.Context(), "stream://shop/orders/17", nil, fitz.StreamEntry{Body: []byte(`{"kind":"refunded"}`)})
	check(t, err)
	web.expect(t, "ok", "subscribe")
	web.expect(t, "ok", "order", "17", "tea", "2")
	web.expect(t, "ok tea 2", "notice")
	web.expect(t, "ok tea 2", "stock", "tea")

	if got := mailer.ask(t, "send", "eu", "a", "b"); len(got) < 2 || !strings.HasSuffix(got[1], "unauthorized") {
		t.Errorf("the mailer may only consume, but its send gave: %v", got)
	}
}
