package fitz

import "fmt"

// SessionID returns the ID of the client's latest session, as "fitz sessions" and the admin interface show it. It
// equals the HolderIncarnation of that session's leases, and changes when the client reconnects.
func (c *Client) SessionID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Sprintf("%016x", c.latest.hello.Lifecycle.SessionIncarnation)
}
