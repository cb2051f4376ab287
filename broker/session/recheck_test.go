package session

import "testing"

func TestAnonymousSessionsAreNotRechecked(t *testing.T) {
	h := hubWithKey(1)
	openOne(t, h)
	if h.recheck != nil || len(h.rechecked) > 0 {
		t.Errorf("timer %v, %d sessions to check", h.recheck, len(h.rechecked))
	}
}
