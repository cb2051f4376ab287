package queue

import (
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the stored layout of a message. Its row has five numbers: due time, size, attempts,
// state and delay. Ten more follow if it has any other details, and after those two if it has files: the
// size of its large body, and 1 for an attachment. From format 7 on, an extension may follow all these:
// see appendExtension. Its body is followed by its headers, and owns the reference to its files. A
// worker's reason is a row of its own. A stub has only its row.

func (m *message) key() []byte {
	return store.QueueMessages.At(m.queue.family.Number, m.queue.route.Path(), m.id)
}

func (m *message) bodyKey() []byte { return store.QueueBodies.At(m.queue.family.Number, "", m.id) }

func (m *message) reasonKey() []byte { return store.QueueReasons.At(m.queue.family.Number, "", m.id) }

// save adds to a batch what a start needs of a message that is about to get this state and these details.
func (m *message) save(batch *store.Batch, s state, d *details) {
	if m.erased {
		return
	}
	batch.Set(m.key(), m.row(m.size, s, d))
	if m.reasonBytes > 0 && d.reasonBytes == 0 {
		batch.Delete(m.reasonKey())
	}
}

// saveStub replaces the row of a kept reservation that erase has just deleted.
func (m *message) saveStub(batch *store.Batch) {
	d := details{holdMs: m.holdMs}
	d.setExtras(extras{group: m.more().group, unique: m.more().unique})
	batch.Set(m.key(), m.row(0, stub, &d))
}

func (m *message) row(size uint16, s state, d *details) []byte {
	stored, extended := s, s == stub || d.extended()
	if s == stub {
		stored = reserved
	}
	row := store.AppendNumbers(make([]byte, 0, 16),
		uint64(m.dueMs), uint64(size), uint64(d.attempts), uint64(stored), uint64(d.delayMs/1000))
	if extended || *d != (details{delayMs: d.delayMs}) {
		var token uint64
		if s.held() {
			token = m.token
		}
		row = store.AppendNumbers(row, uint64(d.lifetimeMs/1000), uint64(d.maxAttempts), uint64(d.headerBytes),
			uint64(d.reasonBytes), uint64(d.cause), uint64(d.losses), d.position, uint64(d.readyMs),
			uint64(d.holdMs), token)
	}
	if extended || d.payload() != domain.Inline {
		row = store.AppendNumbers(row, uint64(d.largeBody), flag(d.attached))
	}
	if extended {
		row = appendExtension(row, d, s == stub)
	}
	return row
}

func flag(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// priorityMax is added to a priority in the store, whose numbers have no sign.
const priorityMax = bounds.QueuePriorityMax

func storedPriority(priority int8) uint64 { return uint64(int(priority) + priorityMax) }

// appendExtension adds the milliseconds of delay and lifetime, the priority, keep_finished plus 1
// or else 0, the time of death, 1 for a stub, and the names.
func appendExtension(row []byte, d *details, isStub bool) []byte {
	x := d.more()
	row = store.AppendNumbers(row, uint64(d.delayMs%1000), uint64(d.lifetimeMs%1000), storedPriority(d.priority),
		uint64(x.keepMs)+flag(x.hasKeep), uint64(x.deadMs), flag(isStub))
	return appendNames(row, x.group, x.unique)
}

// readExtension undoes appendExtension.
func readExtension(rest []byte, d *details) (isStub, ok bool) {
	var x extras
	var delay, lifetime, priority, keep, deadMs, stubbed uint64
	rest, ok = store.ReadNumbers(rest, &delay, &lifetime, &priority, &keep, &deadMs, &stubbed)
	if ok {
		x.group, x.unique, rest, ok = cutNames(rest)
	}
	x.keepMs, x.hasKeep, x.deadMs = int64(max(keep, 1)-1), keep > 0, int64(deadMs)
	d.delayMs, d.lifetimeMs = d.delayMs+int64(delay), d.lifetimeMs+int64(lifetime)
	d.priority = int8(int64(priority) - priorityMax)
	d.setExtras(x)
	return stubbed == 1, ok && len(rest) == 0 && max(delay, lifetime) < 1000 && priority <= 2*priorityMax &&
		keep <= bounds.QueueKeepMsMax+1 && deadMs <= math.MaxInt64 && stubbed <= 1
}

// appendNames adds a group and a unique key behind their lengths.
func appendNames(row []byte, group, unique string) []byte {
	return append(append(store.AppendNumbers(row, uint64(len(group)), uint64(len(unique))), group...), unique...)
}

// cutNames undoes appendNames.
func cutNames(value []byte) (group, unique string, rest []byte, ok bool) {
	var groupBytes, uniqueBytes uint64
	rest, ok = store.ReadNumbers(value, &groupBytes, &uniqueBytes)
	end := groupBytes + uniqueBytes
	if !ok || groupBytes > bounds.QueueGroupBytesMax || uniqueBytes > bounds.QueueUniqueBytesMax ||
		end > uint64(len(rest)) {
		return "", "", nil, false
	}
	group, unique = string(rest[:groupBytes]), string(rest[groupBytes:end])
	return group, unique, rest[end:], utf8.ValidString(group) && utf8.ValidString(unique)
}

// erase adds the removal of a message to a batch. With keepReason, its record takes over its
// reason.
func (m *message) erase(batch *store.Batch, keepReason bool) {
	m.erased = true
	batch.Delete(m.key())
	batch.DeleteSized(m.bodyKey(), int(m.size)+int(m.headerBytes))
	if m.payload() != domain.Inline {
		batch.Delete(store.ReferenceKey(m.bodyKey()))
	}
	if !keepReason && (m.reasonBytes > 0 || m.state == settling) { // whose reason is not in its details yet
		batch.Delete(m.reasonKey())
	}
}

// decode returns a message as save has stored it.
func decode(k store.Key, value []byte) (m *message, ok bool) {
	var d details
	var due, size, attempts, stored, maxAttempts, headerBytes, reasonBytes, why, losses, readyMs, holdMs, token uint64
	var delaySecs, lifetimeSecs uint64
	rest, ok := store.ReadNumbers(value, &due, &size, &attempts, &stored, &delaySecs)
	if len(rest) > 0 {
		rest, ok = store.ReadNumbers(rest, &lifetimeSecs, &maxAttempts, &headerBytes, &reasonBytes,
			&why, &losses, &d.position, &readyMs, &holdMs, &token)
	} else if attempts > 0 {
		why = uint64(notCompleted)
	}
	var largeBody, attached uint64
	if len(rest) > 0 {
		rest, ok = store.ReadNumbers(rest, &largeBody, &attached)
	}
	d.delayMs, d.lifetimeMs = seconds(delaySecs).Milliseconds(), seconds(lifetimeSecs).Milliseconds()
	isStub := false
	if ok && len(rest) > 0 {
		isStub, ok = readExtension(rest, &d)
	}
	id, _ := k.Number()
	switch {
	case !ok, id == 0, stored > uint64(reserved), stored == uint64(reserved) && holdMs == 0,
		isStub && (stored != uint64(reserved) || size > 0),
		size > bounds.RecordValueMax, headerBytes > bounds.QueueHeadersBytesMax, reasonBytes > bounds.QueueReasonBytesMax,
		max(attempts, maxAttempts) > math.MaxUint32, losses > math.MaxUint8, holdMs > math.MaxInt64,
		largeBody > bounds.AttachmentBodyBytesMax, largeBody > 0 && size > 0, attached > 1,
		why >= uint64(len(causeTexts)), why > 0 && reasonBytes > 0:
		return nil, false
	}
	d.attempts, d.maxAttempts, d.losses = uint32(attempts), uint32(maxAttempts), uint8(losses)
	d.headerBytes, d.reasonBytes, d.cause = uint16(headerBytes), uint16(reasonBytes), cause(why)
	d.largeBody, d.attached = uint32(largeBody), attached == 1
	d.readyMs, d.holdMs = int64(readyMs), int64(holdMs)
	m = &message{details: share(d), id: id, dueMs: int64(due), size: uint16(size), state: state(stored), token: token}
	if isStub {
		m.state, m.erased = stub, true
	}
	return m, true
}

// lengthBytes precede a string or a body on the wire.
const lengthBytes = 4

// joinBody returns the stored value of a body with its headers.
func joinBody(body []byte, headers []wire.QueueHeader) []byte {
	return domain.AppendHeaders(append(make([]byte, 0, len(body)+domain.HeaderBytes(headers)), body...), headers)
}

// splitBody undoes joinBody.
func splitBody(value []byte, size, headerBytes uint16) (body []byte, headers []wire.QueueHeader, ok bool) {
	if len(value) != int(size)+int(headerBytes) {
		return nil, nil, false
	}
	for rest := value[size:]; len(rest) > 0; {
		var name, text []byte
		if name, text, rest, ok = domain.CutHeader(rest); !ok {
			return nil, nil, false
		}
		headers = append(headers, wire.QueueHeader{Key: string(name), Value: string(text)})
	}
	return value[:size], headers, true
}
