package fitz

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// OB-18: a watcher that subscribes again at once must not find the registration that has ended.
func TestAllWatchersLeaveBeforeOneEnds(t *testing.T) {
	r := &registration{feed: &sdk.LeaseFeed, selector: "lease://a/b/*", over: true}
	s := &session{registrations: map[string]*registration{r.selector: r}}
	ended := 0
	for range 2 {
		r.watchers = append(r.watchers, &watcher{active: true, ended: func(*SubscriptionLost) {
			if ended++; len(s.registrations) > 0 {
				t.Error("the registration is still there")
			}
		}})
	}
	if s.endRegistration(r, &SubscriptionLost{}); ended != 2 {
		t.Errorf("%d watchers have ended, want 2", ended)
	}
}
