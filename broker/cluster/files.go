package cluster

import (
	"context"
	"errors"
	"io"

	"github.com/fitzwire/fitz/broker/cluster/link"
)

// This file connects package filesync to the other nodes. The mesh implements filesync.Cluster.

// Leader implements filesync.Cluster.
func (m *mesh) Leader() (term, id uint64, serving bool) {
	v := m.currentView()
	return v.term, v.leader, v.lifetime != nil
}

// Exchange implements filesync.Cluster. It waits while all link.FileConns to the node are lent.
func (m *mesh) Exchange(ctx context.Context, to uint64, exchange func(in io.Reader, out io.Writer) error) error {
	out := m.outboundTo(to)
	if out == nil {
		return errUnreachable
	}
	select {
	case out.lent <- struct{}{}:
		defer func() { <-out.lent }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for {
		c, reused, err := m.fileConn(ctx, out)
		if err != nil {
			return err
		}
		stop := context.AfterFunc(ctx, c.Close)
		err = exchange(c.In, c)
		if open := stop(); open && err == nil {
			out.idle <- c
			return nil
		}
		c.Close()
		if err == nil || !reused || ctx.Err() != nil { // a reused one may have failed while it was idle
			return err
		}
	}
}

func (m *mesh) fileConn(ctx context.Context, out *outbound) (c *link.Conn, reused bool, err error) {
	select {
	case c = <-out.idle:
		return c, true, nil
	default:
	}
	if c, err = m.dial(ctx, out.name, out.address, link.Files, nil); err == nil {
		c.CloseWith(out.ctx)
	}
	return c, false, err
}

// serveFiles allows twice a node's connections, because it may see their ends later than that node.
func (m *mesh) serveFiles(c *link.Conn, hello link.Hello, in *inbound) {
	defer c.Close()
	defer in.files.Add(-1)
	var full error
	if in.files.Add(1) > 2*link.FileConns {
		full = errors.New("the node has too many connections for files")
	}
	if c.Reply(full) == nil {
		m.logMalformed(hello, in, m.sync.Serve(in.ctx, c.In, c))
	}
}
