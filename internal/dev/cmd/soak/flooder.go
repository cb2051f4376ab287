//go:build unix

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A flooder is a session of the second family.
type flooder struct {
	client
	rejected atomic.Pointer[rejection] // of a call
}

// pushed drops notices and never answers a call.
func (c *flooder) pushed(record codec.Record) bool {
	switch wire.MessageType(record.Type) {
	case wire.TypeNoticeNotify, wire.TypeRPCInvoke:
	case wire.TypeRPCResponse:
		var frame wire.RPCResponse
		if frame.DecodeValue(record.Value) == nil {
			r, _ := wire.DecodeRefusal(frame.Body)
			c.rejected.CompareAndSwap(nil, (*rejection)(&r.Message))
		}
	default:
		return false
	}
	return true
}

// ask sends a request and decodes its reply, unless that is nil.
func (c *flooder) ask(t wire.MessageType, request encoder, reply decoder) error {
	if err := c.send(t, request); err != nil {
		return err
	}
	value, err := c.next(t)
	if r, rejected := wire.DecodeRefusal(value); rejected {
		return rejection(r.Message)
	}
	if err != nil || reply == nil {
		return err
	}
	return reply.DecodeValue(value)
}

// repeat calls step so many times, or until it fails.
func repeat(times int, step func(i int) error) (err error) {
	for i := 0; i < times && err == nil; i++ {
		err = step(i)
	}
	return err
}

// payload returns bytes that cannot be compressed.
func payload() []byte {
	b := make([]byte, floodBytes)
	_, _ = rand.NewChaCha8([32]byte(body(rand.Uint64(), 0))).Read(b) // it never fails
	return b
}

func (c *flooder) list(int) error {
	err := repeat(2, func(i int) error {
		return c.ask(wire.TypeLeaseAcquire, &wire.LeaseAcquireRequest{Route: fmt.Sprintf("lease://flood/%d/%d", rand.Uint64(), i), OwnerID: owner, TTL: 60}, nil)
	})
	if err != nil {
		return err
	}
	return repeat(bounds.LeaseSnapshotsPerSessionMax, func(int) error {
		return c.ask(wire.TypeLeaseList, &wire.LeaseListRequest{Selector: "lease://**", Limit: 1}, nil)
	})
}

// publish sends a burst to each route after it has subscribed to it. Notices have no limit that families share.
func (c *flooder) publish(int) error {
	return repeat(bounds.SubsPerSessionMax+1, func(i int) error {
		route := fmt.Sprint("notice://flood/all/", i)
		if err := c.ask(wire.TypeNoticeSubscribe, &wire.NoticeSubscribeRequest{Pattern: route}, nil); err != nil {
			return err
		}
		return repeat(10, func(int) error {
			return c.send(wire.TypeNoticePublish, &wire.NoticePublishRequest{Route: route, Body: body(0, 0)})
		})
	})
}

// call stays within the limits of a session and a route, so that only those of the broker can reject it.
func (c *flooder) call(n int) error {
	const credit, calls = 512, 900
	route := fmt.Sprint("rpc://flood/", n)
	if err := c.ask(wire.TypeRPCSubscribeWorker, &wire.RPCSubscribeWorkerRequest{Pattern: route, MaxConcurrent: credit}, nil); err != nil {
		return err
	}
	err := repeat(calls, func(i int) error {
		return c.send(wire.TypeRPCCall, &wire.RPCCallRequest{CallID: [16]byte{byte(i), byte(i >> 8)}, Route: route})
	})
	if err = errors.Join(err, c.send(wire.TypePing, &wire.Ping{})); err == nil {
		_, err = c.next(wire.TypePong)
	}
	if r := c.rejected.Load(); r != nil {
		return *r
	}
	return err
}

// writesPerSession keeps a transaction or an append session within its own limit.
const writesPerSession = 50

func (c *flooder) put(int) error {
	route := fmt.Sprint("kv://flood/all/", rand.Uint64())
	var begun wire.KVBeginReply
	if err := c.ask(wire.TypeKVBegin, &wire.KVBeginRequest{Route: route, Mode: wire.KVTxModeReadWrite}, &begun); err != nil {
		return err
	}
	return repeat(writesPerSession, func(i int) error {
		return c.ask(wire.TypeKVPut, &wire.KVPutRequest{Tx: begun.Tx, Route: route, Key: key(uint64(i)), Value: payload()}, nil)
	})
}

func (c *flooder) append(int) error {
	var begun wire.StreamBeginReply
	if err := c.ask(wire.TypeStreamBegin, &wire.StreamBeginRequest{Route: fmt.Sprint("stream://flood/all/", rand.Uint64())}, &begun); err != nil {
		return err
	}
	return repeat(writesPerSession, func(i int) error {
		return c.ask(wire.TypeStreamAppend, &wire.StreamAppendRequest{AppendSession: begun.AppendSession, ExpectedOffset: uint64(i), Body: payload()}, nil)
	})
}

func (c *flooder) enqueue(int) error {
	return repeat(writesPerSession, func(int) error {
		return c.ask(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{Route: floodQueue, Body: payload()}, nil)
	})
}

func (c *flooder) define(n int) error {
	return repeat(writesPerSession, func(i int) error {
		route := fmt.Sprintf("schedule://flood/all/%d/%d", n, i)
		return c.ask(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: route, Cron: "0 0 29 2 *", Payload: payload()}, nil)
	})
}

func (c *flooder) drain() error {
	for {
		var reply wire.QueueReserveReply
		err := c.ask(wire.TypeQueueReserve, &wire.QueueReserveRequest{Selector: floodQueue, Reservation: 60}, &reply)
		if err != nil || len(reply.Messages) == 0 {
			return err
		}
		m := reply.Messages[0]
		if err := c.ask(wire.TypeQueueComplete, &wire.QueueCompleteRequest{Route: floodQueue, MessageID: m.MessageID, Token: m.Token}, nil); err != nil {
			return err
		}
	}
}

func (c *flooder) cancelAll() error {
	for {
		var page wire.ScheduleListV2Reply
		err := c.ask(wire.TypeScheduleListV2, &wire.ScheduleListV2Request{Limit: 1, HasLimit: true}, &page)
		if err != nil || len(page.Entries) == 0 {
			return err
		}
		if err := c.ask(wire.TypeScheduleCancel, &wire.ScheduleCancelRequest{Route: page.Entries[0].Route}, nil); err != nil {
			return err
		}
	}
}
