package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

const (
	callRoute   = "rpc://bench/orders/price"
	callBytes   = 256
	callWorkers = 2
)

func rpcRows() []row {
	calls := func(c claim, callers int) row {
		c.Peer, c.Operation = "NATS request and reply", "call"
		return row{claim: c, ours: on(fitzServer, calling(fitzWorker, fitzCaller, callers)), peer: on(natsServer, calling(natsWorker, natsCaller, callers))}
	}
	rows := []row{
		calls(claim{Name: "call-serial", Work: "serial call through 2 workers", Timed: true}, 1),
		calls(claim{Name: "call-50", Work: "50 callers, 2 workers"}, 50),
	}
	for _, size := range bodySizes {
		work := fmt.Sprintf("Go SDK, echo %sB, %d at once", count(float64(size.bytes)), bodyWorkers)
		rows = append(rows, row{
			claim: claim{Name: "body-call-" + size.name, Work: work, Peer: "nats.go", Operation: "call"},
			sdk:   true, ours: on(fitzServer, tripping(callTripFitz, size.bytes)), peer: on(natsServer, tripping(callTripNATS, size.bytes)),
		})
	}
	return rows
}

func callTripFitz(b *bench, s *server) (trip, error) {
	worker, workerErr := b.connectSDK(s)
	caller, err := b.connectSDK(s)
	if err := errors.Join(workerErr, err); err != nil {
		return nil, err
	}
	echo := func(_ context.Context, r *fitz.RPCRequest) ([]byte, error) { return r.Body, nil }
	_, err = worker.RPC().Serve(b.ctx, callRoute, echo, &fitz.ServeOptions{Concurrency: bodyWorkers})
	return func(_ string, body []byte) error {
		got, err := caller.RPC().Call(b.ctx, callRoute, body, nil)
		if err != nil {
			return err
		}
		return expectSame(got, body)
	}, err
}

func callTripNATS(b *bench, s *server) (trip, error) {
	worker, workerErr := b.connectJetStream(s)
	caller, err := b.connectJetStream(s)
	if err := errors.Join(workerErr, err); err != nil {
		return nil, err
	}
	subject := subjectOf(callRoute)
	_, err = worker.Conn().QueueSubscribe(subject, workerGroup, func(m *nats.Msg) {
		_ = m.Respond(m.Data) // if it fails, the call times out
	})
	return func(_ string, body []byte) error {
		m, err := caller.Conn().Request(subject, body, answerTimeout)
		if err != nil {
			return err
		}
		return expectSame(m.Data, body)
	}, errors.Join(err, worker.Conn().Flush())
}

type (
	workerDialer func(*bench, *server) (c *conn, answerOne func() error, err error)
	callerDialer func(b *bench, s *server, number int) (call func(body []byte) ([]byte, error), err error)
)

func calling(worker workerDialer, caller callerDialer, callers int) func(*bench, *server) (*load, error) {
	return func(b *bench, s *server) (*load, error) {
		for range callWorkers {
			c, answerOne, err := worker(b, s)
			if err != nil {
				return nil, err
			}
			go func() { // until the connection is closed; any other end leaves a call without its answer
				for answerOne() == nil && (c.in.Buffered() > 0 || c.flush() == nil) {
				}
			}()
		}
		steps, err := many(callers, func(i int) (step, error) {
			call, err := caller(b, s, i)
			return echoed(call, uint64(i)<<32), err
		})
		return &load{server: s, steps: steps}, err
	}
}

// echoed calls with a new number each time, which must come back.
func echoed(call func([]byte) ([]byte, error), number uint64) step {
	body := make([]byte, callBytes)
	return func() (int, error) {
		number++
		binary.BigEndian.PutUint64(body, number)
		answer, err := call(body)
		if err == nil && !bytes.Equal(answer, body) {
			return 0, fmt.Errorf("call %d was answered with %q", number, answer)
		}
		return 1, err
	}
}

func fitzWorker(b *bench, s *server) (*conn, func() error, error) {
	c, err := b.dialFitz(s)
	if err != nil {
		return nil, nil, err
	}
	_, err = c.call(wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{
		Pattern: callRoute, MaxConcurrent: bounds.RPCWorkerCreditMax, HasExt: true, Ext: wire.RPCWorkerExt{Cancellation: true}})
	return c.conn, func() error {
		var m wire.RPCInvokeView
		value, err := c.next(wire.TypeRPCInvoke)
		if err == nil {
			err = m.DecodeValue(value)
		}
		if err != nil {
			return err
		}
		value, err = (&wire.RPCResponse{CallID: m.CallID, Last: true, Body: m.Body}).AppendValue(c.value)
		c.put(wire.TypeRPCResponse, value, err)
		value, err = (&wire.RPCCancel{Note: wire.RPCNote{Kind: wire.RPCNoteKindDone, Done: wire.RPCNoteDone{CallID: m.CallID}}}).AppendValue(c.value)
		c.put(wire.TypeRPCCancel, value, err)
		return nil
	}, err
}

func fitzCaller(b *bench, s *server, _ int) (func([]byte) ([]byte, error), error) {
	c, err := b.dialFitz(s)
	return func(body []byte) ([]byte, error) {
		call := wire.RPCCallRequest{CallID: [16]byte(body), Route: callRoute, Body: body, HasExt: true, Ext: wire.RPCBudgetExt{Budget: bounds.RPCTimeoutMs}}
		value, err := call.AppendValue(c.value)
		c.put(wire.TypeRPCCall, value, err)
		if err := c.flush(); err != nil {
			return nil, err
		}
		var m wire.RPCResponseView
		if value, err = c.next(wire.TypeRPCResponse); err == nil {
			err = m.DecodeValue(value)
		}
		return m.Body, err
	}, err
}

func natsWorker(b *bench, s *server) (*conn, func() error, error) {
	c, err := b.dialNATS(s, subjectOf(callRoute)+" workers")
	head := []byte("MSG " + subjectOf(callRoute) + " 1 ")
	return c.conn, func() error {
		line, err := c.in.ReadSlice('\n')
		inboxAndSize, ok := bytes.CutPrefix(line, head)
		if err != nil || !ok {
			return fmt.Errorf("got %q: %v", line, err)
		}
		c.out = append(append(c.out, "PUB "...), inboxAndSize...)
		body, err := c.take(callBytes + len("\r\n"))
		c.out = append(c.out, body...)
		return err
	}, err
}

func natsCaller(b *bench, s *server, number int) (func([]byte) ([]byte, error), error) {
	inbox := "_INBOX." + strconv.Itoa(number)
	c, err := b.dialNATS(s, inbox)
	subjects, head := subjectOf(callRoute)+" "+inbox, natsHead(inbox, callBytes)
	return func(body []byte) ([]byte, error) {
		c.publish(subjects, body)
		if err := c.flush(); err != nil {
			return nil, err
		}
		return c.message(head, callBytes)
	}, err
}
