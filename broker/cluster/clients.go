package cluster

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/fitzwire/fitz/broker"
	"github.com/fitzwire/fitz/broker/admin"
	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/config"
	"github.com/fitzwire/fitz/broker/transport"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// hold is how long a connection waits for a leader that serves.
const hold = bounds.ClusterHoldMs * time.Millisecond

// acceptPause is the time between two attempts to accept while the OS has no room.
const acceptPause = 100 * time.Millisecond

// accept passes the connections of a listener to serve, until it is closed.
func (n *Node) accept(name string, listener net.Listener, serve func(net.Conn)) {
	for {
		nc, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			n.log.Warn("accept failed", "listener", name, "error", err)
			time.Sleep(acceptPause)
			continue
		}
		serve(nc)
	}
}

// acceptClients takes no further connection while connections_max are held or relayed.
func (n *Node) acceptClients(s broker.Socket) {
	n.accept(s.Config.Name, s, func(nc net.Conn) {
		link.SetLinger(nc, 0) // until the leader has spoken, even a kill must reset it (C-26)
		select {
		case n.slots <- struct{}{}:
		case <-n.draining.Done():
			n.turnAway(s.Config, nc)
			return
		}
		n.clients.Go(func() {
			defer func() { <-n.slots }()
			n.serveClient(s.Config, nc)
		})
	})
}

func reset(nc net.Conn) {
	link.SetLinger(nc, 0)
	_ = nc.Close() // nothing is left to do about an error
}

// serveClient passes a connection to this node's lifetime, or relays it to the leader (CL-11).
func (n *Node) serveClient(listener config.Listener, nc net.Conn) {
	if listener.Auth == config.AuthPeer && n.identify(nc) != nil {
		reset(nc)
		return
	}
	n.metrics.HeldConnections.Inc()
	client := link.ClientOf(listener, nc)
	client.DrainMs = uint32(n.relayGrace().Milliseconds())
	relay, err := n.route(n.draining, client, nc)
	n.metrics.HeldConnections.Dec()
	switch {
	case errors.As(err, new(*link.Rejection)):
		taken := n.front.AnswerMismatch(n.draining, listener.Name, nc)
		if !taken {
			reset(nc)
		}
	case err != nil:
		n.turnAway(listener, nc)
	case relay != nil:
		n.metrics.RelayedConnections.Inc()
		defer n.metrics.RelayedConnections.Dec()
		defer context.AfterFunc(n.ctx, func() { reset(nc) })()
		observer := n.front.FollowRelayed(listener)
		if observer != nil {
			defer observer.Close()
		}
		relay.Pump(n.draining, nc, time.Duration(n.options.Config.Limits.SessionWriteTimeoutMs)*time.Millisecond, observer)
	}
}

// identify waits up to connect_wait_ms until the client of a named pipe has a SID that a relay can carry.
func (n *Node) identify(nc net.Conn) error {
	ctx, cancel := context.WithTimeout(n.draining, time.Duration(n.options.Config.Limits.ConnectWaitMs)*time.Millisecond)
	defer cancel()
	return transport.AwaitPipeClient(ctx, nc)
}

// route waits up to cluster_hold_ms for a leader that serves. If that is this node, its lifetime has
// taken local, and the relay is nil. No byte of the client has been read, so it may try several.
func (n *Node) route(ctx context.Context, client *link.Client, local net.Conn) (*link.Relay, error) {
	ctx, cancel := context.WithTimeout(ctx, hold)
	defer cancel()
	for {
		v := n.currentView()
		var again <-chan time.Time
		switch {
		case v.lifetime != nil:
			if v.lifetime.Admit(ctx, client.Listener, local) == nil {
				return nil, nil
			}
		case v.leader != 0 && v.leader != n.replica.ID():
			relay, err := n.mesh.openRelay(ctx, v.lead, v.leader, client)
			if err == nil || errors.As(err, new(*link.Rejection)) {
				return relay, err
			}
			again = time.After(2 * redialFirst)
		}
		select {
		case <-v.changed:
		case <-again:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// dialLeader connects the admin interface to the leader's.
func (n *Node) dialLeader(ctx context.Context, listener config.Listener, nc net.Conn) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	near, far := net.Pipe()
	relay, err := n.route(ctx, link.ClientOf(listener, nc), piped{far, nc.RemoteAddr()})
	if err == nil && relay == nil {
		return near, nil
	}
	_, _ = near.Close(), far.Close() // closing a pipe never fails
	if errors.As(err, new(*link.Rejection)) {
		return nil, admin.ErrListenerMismatch
	}
	if err != nil {
		return nil, err
	}
	return relay, nil
}

// piped is the lifetime's end of a request that this node's own admin interface forwards.
type piped struct {
	net.Conn
	remote net.Addr
}

func (p piped) RemoteAddr() net.Addr { return p.remote }

// acceptRelay passes a follower's client to this node's lifetime. It replies only once there is one,
// so that the follower can still try another leader.
func (n *Node) acceptRelay(c *link.Conn, follower string, client *link.Client) {
	select {
	case n.slots <- struct{}{}:
		defer func() { <-n.slots }()
	default:
		_ = c.Reply(errors.New("connections_max is reached"))
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, hold)
	defer cancel()
	lifetime, err := n.awaitLifetime(ctx)
	if err == nil {
		err = n.checkListener(client)
	}
	if errors.As(err, new(*link.Rejection)) {
		n.metrics.LinkRefusalsTotal.Inc()
		n.warnRejected(follower, client.Listener, err)
	}
	c.Checked = err == nil
	if c.Reply(err) != nil {
		return
	}
	relay := link.NewRelay(c, client)
	if lifetime.Admit(ctx, client.Listener, relay) != nil {
		reset(relay)
	}
}

func (n *Node) awaitLifetime(ctx context.Context) (*broker.Lifetime, error) {
	for {
		v := n.currentView()
		switch {
		case v.lifetime != nil:
			return v.lifetime, nil
		case v.leader != n.replica.ID():
			return nil, replica.ErrNotLeader
		}
		select {
		case <-v.changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
