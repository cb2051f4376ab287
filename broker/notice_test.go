package broker_test

import (
	"encoding/json"
	"testing"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/internal/rawclient"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func subscribeToNotices(c *rawclient.Client, pattern string) {
	c.Request(0, wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: pattern})
	c.Expect(0, wire.TypeNoticeSubscribe)
}

// N-08, W-84: a reader that stops loses notices and keeps its registration; another one gets all.
func TestStoppedReaderOfNotices(t *testing.T) {
	each(t, func(t *testing.T, b *broker.Broker, dial func() *rawclient.Client) {
		stopped, reader := dial(), dial()
		for _, c := range []*rawclient.Client{stopped, reader} {
			c.Connect()
			subscribeToNotices(c, "notice://**")
		}
		for round := 0; sum(t, b, "fitz_notice_notify_dropped_total") == 0; round++ {
			for range 50 {
				reader.Request(0, wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: "notice://a", Body: make([]byte, 60_000)})
				reader.Expect(0, wire.TypeNoticeNotify)
			}
			if round == 100 {
				t.Fatal("nothing is dropped")
			}
		}
		if n := b.Status().Notices.Subscriptions; n != 2 {
			t.Errorf("%d registrations, want 2", n)
		}
	})
}

func TestAdminListsNoticeSubscriptions(t *testing.T) {
	each(t, func(t *testing.T, b *broker.Broker, dial func() *rawclient.Client) {
		c := dial()
		c.Connect()
		for _, pattern := range []string{"notice://**", "notice://a/*", "notice://a/**/b", "notice://b"} {
			subscribeToNotices(c, pattern)
		}
		for query, want := range map[string]string{
			"family=1&pattern=notice://a/**":       "notice://a/* notice://a/**/b ",
			"family=1&pattern=notice://**&limit=1": "notice://** ...",
			"family=2&pattern=notice://**":         "",
		} {
			_, body := get(t, b.Addresses()["admin"], settings.AdminPathNoticeSubscriptions+"?"+query, "")
			var page adminapi.NoticeSubscriptions
			err := json.Unmarshal([]byte(body), &page)
			got := ""
			for _, s := range page.Subscriptions {
				got += s.Pattern + " "
			}
			if page.Truncated {
				got += "..."
			}
			if err != nil || page.Subscriptions == nil || got != want {
				t.Errorf("%s: %s, %v", query, body, err)
			}
		}
	})
}
