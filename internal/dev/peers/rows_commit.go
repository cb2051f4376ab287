package main

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func commitRows() []row {
	return []row{{
		claim: claim{Name: "commit-64", Work: "put, append and send atomically, 64 clients on the same routes", Peer: redisSynced,
			Operation: "commit", Durable: true},
		ours: on(fitzServer, writing(sharedPlace(commitFitz), crowd, 1)),
		peer: on(flushing+redisServer, writing(sharedPlace(commitRedis), crowd, 1)),
	}}
}

// commitFitz writes a key, a record and a message in one commit.
func commitFitz(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialFitz(s)
	request := &wire.CommitApplyRequest{Wait: bounds.WriterWaitMsMax, Parts: []wire.CommitPart{
		{Kind: wire.CommitPartKindPut, Put: wire.CommitPartPut{Route: kvRoute(name)}},
		{Kind: wire.CommitPartKindAppend, Append: wire.CommitPartAppend{Route: streamRoute(name)}},
		{Kind: wire.CommitPartKindSend, Send: wire.CommitPartSend{Route: queueRoute(name)}},
	}}
	return func(number, _ int) error {
		parts, body := request.Parts, record(number)
		parts[0].Put.Key, parts[0].Put.Value = []byte(keyOf(number)), body
		parts[1].Append.Body, parts[2].Send.Body = body, body
		reply, err := c.call(wire.TypeCommitApply, request)
		if err != nil {
			return err
		}
		return expectCommitted(reply)
	}, err
}

// expectCommitted checks the verdict, because a rejected commit is a successful request.
func expectCommitted(value []byte) error {
	var reply wire.CommitApplyReplyView
	if err := reply.DecodeValue(value); err != nil {
		return err
	}
	if reply.Verdict.Kind != wire.CommitVerdictKindCommitted {
		return fmt.Errorf("the commit is rejected: %s", reply.Verdict.Rejected.Message)
	}
	return nil
}

// commitRedis sends a transaction of SET, XADD and RPUSH in one write.
var commitRedis = commanding(
	func(c redisConn, name string, number int) {
		body := codec.Alias(record(number))
		c.put("*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n", name+"/"+keyOf(number), body)
		c.put("*5\r\n$4\r\nXADD\r\n", name+"/log", "*", "body", body)
		c.put("*3\r\n$5\r\nRPUSH\r\n", name+"/jobs", body)
		c.put("*1\r\n$4\r\nEXEC\r\n")
	},
	func(c redisConn, _ int) error {
		for _, line := range []string{"+OK\r\n", "+QUEUED\r\n", "+QUEUED\r\n", "+QUEUED\r\n", "*3\r\n", "+OK\r\n"} {
			if err := c.expectLine(line); err != nil {
				return err
			}
		}
		if err := c.expectEntryID(); err != nil {
			return err
		}
		return c.expectPrefix(":")
	},
)
