package rows

import (
	"errors"
	"math"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/route"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// State is the stored state of a job.
type State uint8

const (
	Ready State = iota
	Delayed
	Dead
	Reserved // only a kept reservation is stored
)

// Job is a row of store.QueueMessages. It has five numbers: due time, size, attempts, state and
// delay. Ten more follow if it has any other details, and after those two if it has files: the size
// of its large body, and 1 for an attachment. From format 7 on, an extension may follow all these:
// see appendExtension. These positions are final: a new field is a line in stored_job in the spec.
//
// The body is a row of its own, is followed by the headers, and owns the reference to the files. A
// worker's reason is a third row.
type Job struct {
	*Details
	Family    uint32
	Path      string
	ID, Token uint64
	DueMs     int64  // Unix time at which it is first ready
	Size      uint16 // of its inline body
	State     State
	Stub      bool // only the reservation of a removed job is left, which has no other rows
}

// Key returns the key of the job's own row.
func (j Job) Key() []byte { return store.QueueMessages.At(j.Family, j.Path, j.ID) }

// BodyKey returns the key of a job's body and headers.
func BodyKey(family uint32, id uint64) []byte { return store.QueueBodies.At(family, "", id) }

// ReasonKey returns the key of the reason that a worker gave for a job's last failure.
func ReasonKey(family uint32, id uint64) []byte { return store.QueueReasons.At(family, "", id) }

// Save adds the job's own row to a batch.
func (j *Job) Save(batch *store.Batch) {
	extended := j.Stub || j.Extended()
	row := store.AppendNumbers(make([]byte, 0, 16),
		uint64(j.DueMs), uint64(j.Size), uint64(j.Attempts), uint64(j.State), uint64(j.DelayMs/1000))
	if extended || *j.Details != (Details{DelayMs: j.DelayMs}) {
		var token uint64
		if j.State == Reserved {
			token = j.Token
		}
		row = store.AppendNumbers(row, uint64(j.LifetimeMs/1000), uint64(j.MaxAttempts), uint64(j.HeaderBytes),
			uint64(j.ReasonBytes), uint64(j.Cause), uint64(j.Losses), j.Position, uint64(j.ReadyMs),
			uint64(j.HoldMs), token)
	}
	if extended || j.Payload() != domain.Inline {
		row = store.AppendNumbers(row, uint64(j.LargeBody), flag(j.Attached))
	}
	if extended {
		row = j.appendExtension(row)
	}
	stored := j.Extras().Stored()
	stored.Failures, stored.HasFailures = uint32(j.Failures), j.Failures > 0
	batch.Set(j.Key(), domain.JoinFields(stored, row))
}

// Erase adds the deletion of the job's rows to a batch, and with reason also that of its reason.
func (j *Job) Erase(batch *store.Batch, reason bool) {
	batch.Delete(j.Key())
	j.Owned().Erase(batch, j.Family, j.Path, j.ID)
	if reason {
		batch.Delete(ReasonKey(j.Family, j.ID))
	}
}

// Owned describes the job's body, files and failures.
func (j *Job) Owned() Owned {
	return Owned{Size: j.Size, HeaderBytes: j.HeaderBytes, LargeBody: j.LargeBody, Attached: j.Attached, Failures: j.Failures}
}

// DecodeJob undoes Save. It does not validate the path.
func DecodeJob(k store.Key, value []byte) (j Job, ok bool) {
	stored, value := domain.CutFields[wire.QueueStoredJob](value)
	var d Details
	var due, size, attempts, state, maxAttempts, headerBytes, reasonBytes, cause, losses, readyMs, holdMs uint64
	var delaySecs, lifetimeSecs, largeBody, attached uint64
	rest, ok := store.ReadNumbers(value, &due, &size, &attempts, &state, &delaySecs)
	if len(rest) > 0 {
		rest, ok = store.ReadNumbers(rest, &lifetimeSecs, &maxAttempts, &headerBytes, &reasonBytes,
			&cause, &losses, &d.Position, &readyMs, &holdMs, &j.Token)
	} else if attempts > 0 {
		cause = uint64(NotCompleted)
	}
	if len(rest) > 0 {
		rest, ok = store.ReadNumbers(rest, &largeBody, &attached)
	}
	d.DelayMs, d.LifetimeMs = Seconds(delaySecs).Milliseconds(), Seconds(lifetimeSecs).Milliseconds()
	if ok && len(rest) > 0 {
		j.Stub, ok = readExtension(rest, &d)
	}
	j.ID, _ = k.Number()
	switch {
	case !ok, j.ID == 0, state > uint64(Reserved), state == uint64(Reserved) && holdMs == 0,
		j.Stub && (state != uint64(Reserved) || size > 0), size > bounds.RecordValueMax,
		headerBytes > bounds.QueueHeadersBytesMax, reasonBytes > bounds.QueueReasonBytesMax,
		max(attempts, maxAttempts) > math.MaxUint32, losses > math.MaxUint8, holdMs > math.MaxInt64,
		largeBody > bounds.AttachmentBodyBytesMax, largeBody > 0 && size > 0, attached > 1,
		cause >= uint64(len(causeTexts)), cause > 0 && reasonBytes > 0,
		stored.PlaceID > j.ID, stored.PlaceAt > math.MaxInt64, stored.Failures > failureCycle+1:
		return Job{}, false
	}
	d.Attempts, d.MaxAttempts, d.Losses = uint32(attempts), uint32(maxAttempts), uint8(losses)
	d.HeaderBytes, d.ReasonBytes, d.Cause = uint16(headerBytes), uint16(reasonBytes), Cause(cause)
	d.LargeBody, d.Attached = uint32(largeBody), attached == 1
	d.ReadyMs, d.HoldMs = int64(readyMs), int64(holdMs)
	d.Failures, stored.Failures, stored.HasFailures = FailureCount(stored.Failures), 0, false // so that it needs no extras
	x := *d.Extras()
	x.SetStored(stored)
	d.SetExtras(x)
	j.Details, j.Family, j.Path = Share(d), k.Family, k.Name
	j.DueMs, j.Size, j.State = int64(due), uint16(size), State(state)
	return j, true
}

func flag(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

// priorityOffset is added to a priority in the store, whose numbers have no sign.
const priorityOffset = bounds.QueuePriorityMax

func storedPriority(priority int8) uint64 { return uint64(int(priority) + priorityOffset) }

// appendExtension adds the milliseconds of delay and lifetime, the priority, keep_finished plus 1
// or else 0, the time of death, 1 for a stub, and the names. From format 10 on, two numbers may
// follow: 1 if keep_finished is a default, and the time since which the job is undecodable. After
// those, a shift may follow, and from format 13 on the fields of appendFlow. The row ends before
// numbers that are all 0.
func (j *Job) appendExtension(row []byte) []byte {
	x := j.Extras()
	row = store.AppendNumbers(row, uint64(j.DelayMs%1000), uint64(j.LifetimeMs%1000), storedPriority(j.Priority),
		uint64(x.KeepMs)+flag(x.HasKeep), uint64(x.DeadMs), flag(j.Stub))
	row = appendNames(row, x.Group, x.Unique)
	if x.KeepIsDefault || x.Undecodable != 0 || x.StoresShift || x.InFlow() {
		row = store.AppendNumbers(row, flag(x.KeepIsDefault), uint64(x.Undecodable))
	}
	if x.StoresShift || x.InFlow() {
		row = store.AppendNumbers(row, uint64(x.ShiftMs)*flag(x.StoresShift))
	}
	if x.InFlow() {
		row = appendFlow(row, x)
	}
	return row
}

// readExtension undoes appendExtension.
func readExtension(rest []byte, d *Details) (isStub, ok bool) {
	var x Extras
	var delay, lifetime, priority, keep, deadMs, stub, shift uint64
	rest, ok = store.ReadNumbers(rest, &delay, &lifetime, &priority, &keep, &deadMs, &stub)
	if ok {
		x.Group, x.Unique, rest, ok = cutNames(rest)
	}
	if ok && len(rest) > 0 {
		var isDefault, undecodable uint64
		rest, ok = store.ReadNumbers(rest, &isDefault, &undecodable)
		if ok && len(rest) > 0 {
			rest, ok = store.ReadNumbers(rest, &shift)
		}
		if ok && len(rest) > 0 {
			rest, ok = readFlow(rest, &x)
		}
		x.ShiftMs, x.StoresShift = int64(shift), shift > 0
		x.KeepIsDefault, x.Undecodable = isDefault == 1, uint32(undecodable)
		ok = ok && isDefault <= min(keep, 1) && undecodable <= math.MaxUint32 &&
			(max(isDefault, undecodable, shift) > 0 || x.InFlow())
	}
	x.KeepMs, x.HasKeep, x.DeadMs = int64(max(keep, 1)-1), keep > 0, int64(deadMs)
	d.DelayMs, d.LifetimeMs = d.DelayMs+int64(delay), d.LifetimeMs+int64(lifetime)
	d.Priority = int8(int64(priority) - priorityOffset)
	d.SetExtras(x)
	return stub == 1, ok && len(rest) == 0 && max(delay, lifetime) < 1000 && priority <= 2*priorityOffset &&
		keep <= bounds.QueueKeepMsMax+1 && deadMs <= math.MaxInt64 && stub <= 1 && shift <= math.MaxInt64/2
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

// JoinBody returns the stored value of a body with its headers.
func JoinBody(body []byte, headers []wire.QueueHeader) []byte {
	return domain.AppendHeaders(append(make([]byte, 0, len(body)+domain.HeaderBytes(headers)), body...), headers)
}

// SplitBody undoes JoinBody.
func SplitBody(value []byte, size, headerBytes uint16) (body []byte, headers []wire.QueueHeader, ok bool) {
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

// ValidPath reports whether the name in a row's key is the path of a queue.
func ValidPath(path string) bool {
	_, valid := domain.RouteOf(&route.Queue, path)
	return valid
}

// CheckHeaders returns why a delivery could not carry the headers, or nil.
func CheckHeaders(headers []wire.QueueHeader) error {
	if len(headers) > bounds.QueueHeadersMax || domain.HeaderBytes(headers) > bounds.QueueHeadersBytesMax {
		return errors.New("the headers exceed queue_headers_max or queue_headers_bytes_max")
	}
	for _, h := range headers {
		switch {
		case len(h.Key) > bounds.QueueHeaderNameBytesMax:
			return errors.New("a header name exceeds queue_header_name_bytes_max")
		case !utf8.ValidString(h.Key) || !utf8.ValidString(h.Value):
			return errors.New("a header is not valid UTF-8")
		}
	}
	return domain.CheckHeaderNames(headers)
}

// RouteText returns the route of the queue with a path.
func RouteText(path string) string { return route.Queue.Scheme + "://" + path }
