package attachment

import (
	"container/list"
	"crypto/rand"
	"slices"
	"sync"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/share"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// loan is a copy of an inline body that did not fit its reply. It is read like a file, but needs no
// room on the disk (S-83).
type loan struct {
	name   filestore.Name
	body   []byte
	expiry clock.Timer
	read   *list.Element // in loans.read, once its last block has been read
}

// loanOverhead is what a loan counts for attachment_loan_bytes_max beside its body.
const loanOverhead = 256

func (l *loan) charge() int64 { return int64(len(l.body) + loanOverhead) }

// loans are those of all families.
type loans struct {
	bytes *share.Pool // of attachment_loan_bytes_max

	mu     sync.Mutex
	byName map[filestore.Name]*loan
	read   list.List // of *loan, oldest first; they yield their room to new ones
}

// Lend makes a copy of a body readable for attachment_idle_ms. It reports false if the loans that
// nobody has read yet leave no room.
func (d *Domain) Lend(family uint32, body []byte) (store.File, bool) {
	l := &loan{name: filestore.Name{Family: family}, body: slices.Clone(body)}
	_, _ = rand.Read(l.name.ID[:]) // it never fails
	t := &d.loans
	t.mu.Lock()
	defer t.mu.Unlock()
	for !t.bytes.Take(family, l.charge()) {
		if t.read.Len() == 0 {
			return store.File{}, false
		}
		t.remove(t.read.Front().Value.(*loan))
	}
	t.byName[l.name] = l
	l.expiry = d.Clock.AfterFunc(d.idleTime(), func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.remove(l)
	})
	return store.File{ID: l.name.ID, Size: uint64(len(body))}, true
}

// remove ends a loan, unless it has ended. The lock is held.
func (t *loans) remove(l *loan) {
	if t.byName[l.name] != l {
		return
	}
	delete(t.byName, l.name)
	l.expiry.Stop()
	if l.read != nil {
		t.read.Remove(l.read)
	}
	t.bytes.Release(l.name.Family, l.charge())
}

func (t *loans) removeAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.byName {
		t.remove(l)
	}
}

// block returns one block of a loan, which is empty after the last.
func (t *loans) block(name filestore.Name, number uint32) (data []byte, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.byName[name]
	if l == nil {
		return nil, false
	}
	size, start := uint64(len(l.body)), uint64(number)*blockBytes
	if start < size && size <= start+blockBytes && l.read == nil {
		l.read = t.read.PushBack(l)
	}
	return l.body[min(start, size):min(start+blockBytes, size)], true
}

// readLoan answers a READ, and reports false if it names no loan.
func (d *Domain) readLoan(r request, name filestore.Name, number uint32) bool {
	data, found := d.loans.block(name, number)
	if found {
		d.moved.down.Add(float64(len(data)))
		r.session.Reply(r.call, domain.Encode(&wire.AttachmentReadReply{Crc: filestore.Checksum(number, data), Data: data}))
	}
	return found
}
