package queue

import (
	"bytes"
	"sync/atomic"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A backlog is read ahead, because the search for a body in the table files costs many times the step to the next one: readAhead ids at
// once, when at least a quarter of them are ready in that queue.
const readAhead = 64

// The consumers of a queue with at most shortQueue messages to hand out keep up, and will ask for a new body before it has left the cache.
const shortQueue = 64

// cache has small bodies that were read ahead or have just come, each in the place of its id. It needs no lock and is never stale: a body
// does not change, and no id is used again while its family is loaded. An import can give two families the same id.
type cache [bounds.QueueCacheBodiesMax]atomic.Pointer[cached]

type cached struct {
	family uint32
	id     uint64
	body   []byte
}

func (c *cache) place(id uint64) *atomic.Pointer[cached] { return &c[id%uint64(len(c))] }

func (c *cache) put(family uint32, id uint64, body []byte) {
	if len(body) <= bounds.QueueCacheBodyMax {
		c.place(id).Store(&cached{family, id, body})
	}
}

func (c *cache) get(family uint32, id uint64) (body []byte, found bool) {
	if entry := c.place(id).Load(); entry != nil && entry.id == id && entry.family == family {
		return entry.body, true
	}
	return nil, false
}

// forget removes the bodies of a family.
func (c *cache) forget(family uint32) {
	for i := range c {
		if entry := c[i].Load(); entry != nil && entry.family == family {
			c[i].CompareAndSwap(entry, nil)
		}
	}
}

// leadsBacklog reports whether it pays to read ahead from the first ready message of a queue.
func (m *message) leadsBacklog() bool {
	later, _, found := m.queue.ready.inPlace.GetAt(readAhead / 4)
	return found && !m.moved() && later < m.id+readAhead && m.size <= bounds.QueueCacheBodyMax
}

// body reads the body without the lock, followed by the headers. False: the message was removed meanwhile. Any other body that is missing
// is corruption (ST-13).
func (m *message) body(ahead bool) (body []byte, found bool, err error) {
	f := m.queue.family
	if body, found = f.domain.bodies.get(f.Number, m.id); !found && ahead {
		f.readFrom(m)
		body, found = f.domain.bodies.get(f.Number, m.id)
	}
	if !found {
		body, found, err = f.Store.Get(m.bodyKey())
	}
	if erased := false; !found && err == nil {
		if f.Do(func() { erased = m.erased }); !erased {
			err = f.Store.Corrupt(m.bodyKey())
		}
	}
	if found && len(body) < int(m.size) {
		return nil, false, f.Store.Corrupt(m.bodyKey())
	}
	return body, found, err
}

// files reads the reference of a message without the lock, unless its details announce none. False: the message was removed
// meanwhile.
func (m *message) files(d *details) (files store.Files, found bool, err error) {
	if d.payload() == domain.Inline {
		return files, true, nil
	}
	f := m.queue.family
	if files, err = f.Store.Files(m.bodyKey()); err != nil || d.matches(files) {
		return files, err == nil, err
	}
	var erased bool
	f.Do(func() { erased = m.erased })
	if !erased {
		err = f.Store.Corrupt(store.ReferenceKey(m.bodyKey()))
	}
	return store.Files{}, false, err
}

// content is what the store has of a message besides its row.
type content struct {
	body    []byte
	headers []wire.QueueHeader
	reason  string
	files   store.Files
}

// read is body with the headers, and the reason of the given details. If a later failure has
// replaced those meanwhile, the reason may be that failure's, or empty.
func (m *message) read(d *details, ahead bool) (c content, found bool, err error) {
	f := m.queue.family
	value, found, err := m.body(ahead)
	if !found {
		return c, false, err
	}
	body, headers, ok := splitBody(value, m.size, d.headerBytes)
	if !ok {
		return c, false, f.Store.Corrupt(m.bodyKey())
	}
	files, found, err := m.files(d)
	if !found {
		return c, false, err
	}
	c = content{body, headers, d.cause.String(), files}
	if d.reasonBytes == 0 {
		return c, true, nil
	}
	reason, stored, err := f.Store.Get(m.reasonKey())
	if err != nil {
		return content{}, false, err
	}
	if replaced := false; !stored {
		f.Do(func() { replaced = m.erased || m.state == settling || m.details != d })
		if !replaced {
			return content{}, false, f.Store.Corrupt(m.reasonKey())
		}
	}
	c.reason = string(reason)
	return c, true, nil
}

// readFrom fills the cache, until a body is too large for it or corrupt. That fails no request before one needs the body.
func (f *family) readFrom(m *message) {
	var corrupt error
	for key, body := range f.Store.Scan(m.bodyKey(), store.QueueBodies.At(f.Number, "", m.id+readAhead), false, &corrupt) {
		id, ok := store.Split(key).Number()
		if !ok || len(body) > bounds.QueueCacheBodyMax {
			return
		}
		f.domain.bodies.put(f.Number, id, bytes.Clone(body))
	}
}
