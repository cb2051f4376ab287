package fitz

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Commit is a list of changes to keyspaces, streams and queues that take effect together or not at all. The zero value
// is empty. Its methods add one part each, copy their arguments, and return the commit. They send nothing and cannot
// fail: Client.Commit or QueueMessage.Commit reports an invalid part as config.invalid.
//
// A commit holds at most 256 parts (commit_parts_max), and names each key once. Apart from bodies and values above
// 32 KiB, its parts may total 4 MiB. It can be sent many times.
type Commit struct {
	parts []wire.CommitPart
	err   error // of the first invalid part

	attachments map[int]*Attachment // by the index of their part

	fence    *wire.CommitFence
	fenceErr error
}

// Put sets the value of a key. Its result is the key's new version.
func (c *Commit) Put(route, key string, value []byte, o *CommitPutOptions) *Commit {
	options, err := o.complete()
	ttl := ceilMs(options.TTL)
	put := wire.CommitPartPut{Route: route, Key: []byte(key), Value: slices.Clone(value), TTL: ttl, HasTTL: ttl > 0}
	put.IfVersion, put.HasIfVersion = optional(options.IfVersion)
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindPut, Put: put}, cmp.Or(checkKey(route, put.Key), err))
}

// Insert sets the value of a key that must be absent. Its result is the key's version.
func (c *Commit) Insert(route, key string, value []byte, o *CommitInsertOptions) *Commit {
	options, err := o.complete()
	ttl := ceilMs(options.TTL)
	put := wire.CommitPartInsert{Route: route, Key: []byte(key), Value: slices.Clone(value), TTL: ttl, HasTTL: ttl > 0}
	err = cmp.Or(checkKey(route, put.Key), err)
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindInsert, Insert: put}, err)
}

// Delete removes a key, if it is present. Its result is 0.
func (c *Commit) Delete(route, key string, o *CommitDeleteOptions) *Commit {
	remove := wire.CommitPartRemove{Route: route, Key: []byte(key)}
	remove.IfVersion, remove.HasIfVersion = optional(cmp.Or(o, &CommitDeleteOptions{}).IfVersion)
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindRemove, Remove: remove}, checkKey(route, remove.Key))
}

// Check requires a key to have a version, or to be absent if that is 0. It changes nothing. Its result is the version.
func (c *Commit) Check(route, key string, version uint64) *Commit {
	check := wire.CommitPartCheck{Route: route, Key: []byte(key), Version: version}
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindCheck, Check: check}, checkKey(route, check.Key))
}

// Increment adds an amount, which may be negative, to a key whose value is a signed 64-bit integer in decimal text. An
// absent key counts as 0. Its result is the new value in two's complement, so read it as int64(result).
func (c *Commit) Increment(route, key string, amount int64, o *CommitIncrementOptions) *Commit {
	options, err := o.complete()
	ttl := ceilMs(options.TTL)
	add := wire.CommitPartIncrement{Route: route, Key: []byte(key), Amount: amount, TTL: ttl, HasTTL: ttl > 0}
	err = cmp.Or(checkKey(route, add.Key), err)
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindIncrement, Increment: add}, err)
}

// Append appends a record to a stream. Its result is the record's offset.
func (c *Commit) Append(route string, entry StreamEntry, o *CommitAppendOptions) *Commit {
	record := wire.CommitPartAppend{
		Route: route, Body: slices.Clone(entry.Body), Metadata: slices.Clone(entry.Metadata), Discriminator: entry.Type,
	}
	record.ExpectedOffset, record.HasExpectedOffset = optional(cmp.Or(o, &CommitAppendOptions{}).ExpectedOffset)
	record.Headers, record.HasHeaders = listHeaders[wire.CommitHeader](entry.Headers)
	err := cmp.Or(appendOperation.Check(route), checkRecordHeaders(record.Headers))
	return c.add(wire.CommitPart{Kind: wire.CommitPartKindAppend, Append: record}, err)
}

func (c *Commit) add(part wire.CommitPart, err error) *Commit {
	if err == nil {
		bare := part // whether a large body can travel is known only when the commit is sent
		if i := partParcel(&bare, nil); i.size() > smallBody {
			*i.body = nil
		}
		_, err = bare.AppendValue(nil)
	}
	if err != nil && c.err == nil {
		c.err = blame(invalid(err), len(c.parts), &part)
	}
	c.parts = append(c.parts, part)
	return c
}

// Attach gives an attachment to the part that was added last, which must be a Put, Insert, Append or Send without one.
// It is not a part.
func (c *Commit) Attach(attachment Attachment) *Commit {
	last := len(c.parts) - 1
	_, err := attachment.id()
	if last < 0 || partParcel(&c.parts[last], nil).body == nil || c.attachments[last] != nil {
		err = errors.New("an attachment must follow a put, insert, append or send that has none")
	}
	switch {
	case c.err != nil:
	case last < 0:
		c.err = invalid(err)
	case err != nil:
		c.err = blame(invalid(cmp.Or(errors.Unwrap(err), err)), last, &c.parts[last])
	case c.attachments == nil:
		c.attachments = map[int]*Attachment{last: &attachment}
	default:
		c.attachments[last] = &attachment
	}
	return c
}

// partParcel returns the body of a part with its limit.
func partParcel(p *wire.CommitPart, attachment *Attachment) parcel {
	switch p.Kind {
	case wire.CommitPartKindPut:
		return kvParcel(p.Put.Route, p.Put.Key, &p.Put.Value, attachment)
	case wire.CommitPartKindInsert:
		return kvParcel(p.Insert.Route, p.Insert.Key, &p.Insert.Value, attachment)
	case wire.CommitPartKindAppend:
		a := &p.Append
		limit := recordBodyMax(a.Route, a.Metadata, a.Discriminator) - headersSize(a.Headers)
		return parcel{route: a.Route, body: &a.Body, limit: limit, attachment: attachment}
	case wire.CommitPartKindSend:
		return queueParcel(p.Send.Route, &p.Send.Body, attachment)
	}
	return parcel{}
}

// Fence makes the commit fail with commit.fenced unless the broker still counts the lease as held. It is not a part. A
// commit has one fence, and a later call replaces it.
func (c *Commit) Fence(lease *Lease) *Commit {
	if lease == nil {
		c.fenceErr = errors.New("the lease is nil")
		return c
	}
	return c.FenceToken(lease.Route(), lease.FencingToken(), lease.BrokerLifetime())
}

// FenceToken is Fence for a process that was given the lease's Route, FencingToken and BrokerLifetime.
func (c *Commit) FenceToken(route string, fencingToken uint64, brokerLifetime string) *Commit {
	c.fence = &wire.CommitFence{Route: route, FencingToken: fencingToken}
	c.fenceErr = sdk.LeaseAcquireOperation.Check(route)
	id, err := hex.DecodeString(brokerLifetime)
	if size := len(c.fence.BrokerLifetimeID); err != nil || len(id) != size {
		c.fenceErr = fmt.Errorf("the broker lifetime must be %d hexadecimal digits, not %.64q", 2*size, brokerLifetime)
	}
	copy(c.fence.BrokerLifetimeID[:], id)
	return c
}
