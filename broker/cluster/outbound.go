package cluster

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// On a control or appends connection, each item begins with one of these bytes.
const (
	itemKeepAlive byte = iota
	itemReport
	itemMessage
)

// reportEvery is the time between two reports to each node.
const reportEvery = bounds.ClusterConfirmMs * time.Millisecond

// The pause between two attempts to connect doubles between these.
const (
	redialFirst = 50 * time.Millisecond
	redialMax   = 500 * time.Millisecond
)

// outbound is this node's connections to a peer. When that for control or for appends fails, all are
// closed.
type outbound struct {
	name             string
	address          string // resolved, so that further connections need no DNS
	ctx              context.Context
	control, appends chan replica.Message
	lent             chan struct{}   // a semaphore for the connections for files
	idle             chan *link.Conn // those that are not lent
}

// keepConnected runs until the node stops, or until a peer that is not listed is gone.
func (m *mesh) keepConnected(p *peer) {
	logged := ""
	var rejections logLimit
	var lookups [2]lookup // of the announced address, and of the listed one
	for attempt, pause := 0, redialFirst; m.ctx.Err() == nil; attempt++ {
		address, known := m.addressOf(p, attempt)
		if !known {
			return
		}
		l := &lookups[0]
		if address == p.listed {
			l = &lookups[1]
		}
		connected, err := m.connect(p, address, l)
		m.noteRejection(p, err)
		// While a node is down, only the first error is logged, and each new rejection.
		news := connected || logged == ""
		if keepsOut(err) {
			m.refusals.add(refusal{node: p.name, outbound: true, listed: p.listed != "", reason: err.Error(), at: time.Now()})
			news = logged != err.Error() && rejections.mayLog(err.Error()) // two addresses may alternate two reasons
		}
		if m.ctx.Err() == nil && news {
			m.log.Warn("node unreachable", "node", p.name, "address", address, "error", err)
			logged = err.Error()
		}
		if pause = min(2*pause, redialMax); connected {
			attempt, pause = -1, redialFirst
		}
		select {
		case <-time.After(pause):
		case <-p.wake:
		case <-m.ctx.Done():
		}
	}
}

// addressOf alternates between the address that a peer has announced and the listed one, because
// either can be out of date. It forgets a peer that is neither listed nor connected.
func (m *mesh) addressOf(p *peer, attempt int) (address string, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case p.listed == "" && p.in == nil:
		delete(m.peers, p.name)
		return "", false
	case attempt%2 == 0:
		return cmp.Or(p.hello.Address, p.listed), true
	}
	return cmp.Or(p.listed, p.hello.Address), true
}

// dialControl tries the IP addresses that a peer's address may stand for, and returns the one that
// has accepted the connection.
func (m *mesh) dialControl(ctx context.Context, name, address string, l *lookup) (*link.Conn, string, error) {
	candidates, failure := m.book.resolve(ctx, name, address, l)
	for _, to := range candidates {
		c, err := m.dial(ctx, name, to.address, link.Control, nil)
		switch {
		case err == nil:
			return c, to.address, nil
		case to.unconfirmed:
			// Another node may have taken over the IP address, so its rejection must not count.
			failure = fmt.Errorf("%w; at its last address %s: %s", failure, to.address, err.Error())
		case failure == nil || errors.As(err, new(*link.Rejection)):
			failure = err
		}
	}
	return nil, "", failure
}

// connect sends to a peer until a connection fails, and returns why.
func (m *mesh) connect(p *peer, address string, l *lookup) (connected bool, err error) {
	ctx, fail := context.WithCancelCause(m.ctx)
	defer fail(nil)
	control, resolved, err := m.dialControl(ctx, p.name, address, l)
	if err != nil {
		return false, err
	}
	control.CloseWith(ctx)
	out := &outbound{
		name: p.name, address: resolved, ctx: ctx,
		control: make(chan replica.Message, bounds.ClusterQueueMessagesMax),
		appends: make(chan replica.Message, bounds.ClusterQueueMessagesMax),
		lent:    make(chan struct{}, link.FileConns), idle: make(chan *link.Conn, link.FileConns),
	}
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() { fail(control.Watch()) })
	parts.Go(func() { fail(m.send(ctx, control, out.control, reportEvery, m.writeReport)) })
	appends, err := m.dial(ctx, p.name, resolved, link.Appends, nil)
	if err != nil {
		fail(err)
		return false, err
	}
	appends.CloseWith(ctx)
	parts.Go(func() { fail(appends.Watch()) })
	m.setOutbound(p, out)
	defer m.setOutbound(p, nil)
	m.noteRejection(p, nil)
	m.refusals.remove(p.name, "", true)
	m.book.remember(p.name, address, resolved)
	m.log.Info("node connected", "node", p.name, "address", address)
	fail(m.send(ctx, appends, out.appends, link.KeepAlive, func(w *bufio.Writer) error { return w.WriteByte(itemKeepAlive) }))
	return true, context.Cause(ctx)
}

func (m *mesh) setOutbound(p *peer, out *outbound) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p.out = out
}

func (m *mesh) writeReport(w *bufio.Writer) error {
	_ = w.WriteByte(itemReport) // an error stays in the buffer
	report := m.replica.Report()
	report.Agreement = m.agreement.Report()
	return link.WriteJSON(w, report)
}

// sendBuffer holds a typical group of writes, so that it takes one system call.
const sendBuffer = 64 << 10

// send writes the queued messages, and calls regularly at the start and then at an interval.
func (m *mesh) send(
	ctx context.Context, c *link.Conn, queue <-chan replica.Message, every time.Duration, regularly func(*bufio.Writer) error,
) error {
	w, ticker := bufio.NewWriterSize(c, sendBuffer), time.NewTicker(every)
	defer ticker.Stop()
	begin := func() { _ = w.WriteByte(itemMessage) } // an error stays in the buffer
	err := regularly(w)
	for err == nil {
		if len(queue) == 0 {
			if err := w.Flush(); err != nil {
				return err
			}
		}
		select {
		case message := <-queue:
			err = m.replica.Write(w, message, begin)
		case <-ticker.C:
			err = regularly(w)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}
