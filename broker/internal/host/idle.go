package host

import (
	"container/list"
	"net"
	"sync"
)

// idleConns are the kept-alive HTTP connections that are between two requests. They hold nothing, so they give
// way at connections_max. The zero value is empty, and it is safe for concurrent use.
type idleConns struct {
	mu     sync.Mutex
	order  list.List // of net.Conn, the longest idle first
	places map[net.Conn]*list.Element
}

func (c *idleConns) add(nc net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.places == nil {
		c.places = map[net.Conn]*list.Element{}
	}
	c.places[nc] = c.order.PushBack(nc)
}

func (c *idleConns) remove(nc net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if place := c.places[nc]; place != nil {
		c.order.Remove(place)
		delete(c.places, nc)
	}
}

// closeOldest closes one connection, if there is any. It does not block.
func (c *idleConns) closeOldest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if oldest := c.order.Front(); oldest != nil {
		nc := c.order.Remove(oldest).(net.Conn)
		delete(c.places, nc)
		go nc.Close()
	}
}
