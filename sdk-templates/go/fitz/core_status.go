package fitz

import "github.com/fitzwire/fitz/generated/go/sdk"

// ConnState is what the connection of a client looks like.
type ConnState string

// ConnStatus is the state of a client at one moment.
type ConnStatus struct {
	State          ConnState
	Reason         error  // why, nil while connecting or ready
	Sessions       uint64 // opened so far, the current one included
	BrokerLifetime string // of the broker process that the session belongs to; empty when there is no session
	Missed         uint64 // changes that the reader of StatusChanges missed before this one, because it was too slow
}

// setStatus changes the status, which does not change any more when the client is closed.
func (c *engine) setStatus(change func(*ConnStatus)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now, _ := c.status.latest(); now.State != sdk.ConnClosed {
		change(&now)
		c.status.put(now)
	}
}
