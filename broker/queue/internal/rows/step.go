package rows

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// StepRef names a step in a family.
type StepRef struct {
	Path string // of the queue of the job that has the step
	ID   uint64 // of that job
	Name string
}

// Key returns the key of the step's row. A job's steps are adjacent, in the order of their names.
func (r StepRef) Key(family uint32) []byte {
	return append(store.QueueSteps.At(family, r.Path, r.ID), r.Name...)
}

// DecodeStepRef undoes Key.
func DecodeStepRef(k store.Key) (r StepRef, ok bool) {
	if len(k.Suffix) < 8 {
		return r, false
	}
	r = StepRef{k.Name, binary.BigEndian.Uint64([]byte(k.Suffix[:8])), k.Suffix[8:]}
	return r, r.valid()
}

func (r StepRef) valid() bool { return r.ID > 0 && ValidStepName(r.Name) && ValidPath(r.Path) }

// ValidStepName reports whether a step can have that name.
func ValidStepName(name string) bool {
	return name != "" && len(name) <= bounds.QueueStepNameBytesMax && utf8.ValidString(name)
}

// Step is a row of store.QueueSteps. It has a value, a failure or jobs, or none while it awaits a signal.
//
// The row has five numbers: flags, ordinal, time of creation, deadline and timeout. If flags say so, DoneMs and
// its StepLinks follow, and then the value, the failure or the jobs. Jobs are stored as the list of their
// distinct paths, and then three numbers for each: the index of its path, the distance from the previous id,
// and Seen.
type Step struct {
	StepRef
	Ordinal      uint32 // how many steps its job had before it
	CreatedMs    int64  // Unix time
	DoneMs       int64  // Unix time at which it got its value or failure, if it existed before; from format 14 on
	DeadlineMs   int64  // Unix time at which it times out, or 0
	TimeoutMs    int64  // the length of that wait
	HasValue     bool
	Value        []byte
	File         store.File // in place of a large Value; from format 14 on
	Jobs         []StepJob  // in the order of sending
	Children     bool       // its jobs were sent with parent, not named by after; there may be none
	AllowFailure bool
	Closed       bool // it is done, whatever becomes of its jobs; a value needs no closing
	TimedOut     bool // it was closed because of its deadline or its failure
	Failed       bool // Value is an encoded wire.QueueStepFailure, and HasValue is false
	Signal       bool // SIGNAL has given it its value
	Placed       bool // it is listed after Links.Follows, or else first
	Scoped       bool // a handler in the scope has written it
	Cancelled    bool // a graceful cancel has closed it; from format 15 on, like the next two
	Exact        bool // its signal answers only this step
	Detached     bool // its children continue although their parent has ended as cancelled
	Links        StepLinks
}

// StepLinks are the names that only some steps have. They are stored as two strings, the length of Any, and its strings.
type StepLinks struct {
	Key     string   // the idempotency key of its signal
	Follows string   // the step whose result the handler got before this one's failure
	Any     []string // the steps of which it waits for one, sorted
}

// Empty reports whether there is no name.
func (l *StepLinks) Empty() bool { return l.Key == "" && l.Follows == "" && len(l.Any) == 0 }

func (l *StepLinks) append(row []byte) []byte {
	row = store.AppendNumbers(appendString(appendString(row, l.Key), l.Follows), uint64(len(l.Any)))
	for _, name := range l.Any {
		row = appendString(row, name)
	}
	return row
}

// cut undoes append.
func (l *StepLinks) cut(value []byte) (rest []byte, ok bool) {
	var count uint64
	if l.Key, rest, ok = cutString(value); !ok {
		return nil, false
	}
	if l.Follows, rest, ok = cutString(rest); !ok {
		return nil, false
	}
	if rest, ok = store.ReadNumbers(rest, &count); !ok || count > bounds.QueueAnyStepsMax {
		return nil, false
	}
	for range count {
		var name string
		if name, rest, ok = cutString(rest); !ok || !ValidStepName(name) {
			return nil, false
		}
		l.Any = append(l.Any, name)
	}
	return rest, !l.Empty() && slices.IsSorted(l.Any)
}

// Failure decodes the failure of a step with Failed.
func (s *Step) Failure() (failure wire.QueueStepFailure, ok bool) {
	err := failure.DecodeValue(s.Value)
	return failure, err == nil
}

// FailureText returns the type and the message of a step's error.
func FailureText(failure wire.QueueStepFailure) string {
	return strings.TrimPrefix(failure.ErrorType+": "+failure.Reason, ": ")
}

// DoneAt returns the Unix time at which a step was ended, or 0 if it is not known to be later than its creation.
func DoneAt(doneMs, deadlineMs int64, timedOut bool) uint64 {
	if doneMs == 0 && timedOut {
		return uint64(deadlineMs)
	}
	return uint64(doneMs)
}

// StepJob is one of a step's jobs.
type StepJob struct {
	Path string
	ID   uint64
	Seen wire.QueueJobState // its state when the step was closed; unknown if that is not recorded
}

// flags returns the fields in the order of their bits.
func (s *Step) flags(hasLinks, hasDone, large *bool) [15]*bool {
	return [...]*bool{
		&s.HasValue, &s.Children, &s.AllowFailure, &s.Closed, &s.TimedOut, &s.Failed, &s.Signal, hasLinks, &s.Placed,
		hasDone, large, &s.Scoped, &s.Cancelled, &s.Exact, &s.Detached,
	}
}

// Save adds the row to a batch. It copies the value.
func (s *Step) Save(batch *store.Batch, family uint32) {
	var flags uint64
	hasLinks, hasDone, large := !s.Links.Empty(), s.DoneMs != 0, s.File.Present()
	for bit, set := range s.flags(&hasLinks, &hasDone, &large) {
		flags |= flag(*set) << bit
	}
	row := store.AppendNumbers(make([]byte, 0, 24+len(s.Value)),
		flags, uint64(s.Ordinal), uint64(s.CreatedMs), uint64(s.DeadlineMs), uint64(s.TimeoutMs))
	if hasDone {
		row = store.AppendNumbers(row, uint64(s.DoneMs))
	}
	if hasLinks {
		row = s.Links.append(row)
	}
	if len(s.Jobs) > 0 {
		row = appendStepJobs(row, s.Jobs)
	}
	saveWithValue(batch, s.Key(family), s.Content().Append(row), s.File)
}

// Content returns the step's value, or its encoded failure.
func (s *Step) Content() Value { return Value{s.Value, s.File} }

// DecodeStep undoes Save. The step's value aliases the row.
func DecodeStep(k store.Key, value []byte) (s Step, ok bool) {
	var flags, ordinal, created, done, deadline, timeout uint64
	var hasLinks, hasDone, large bool
	rest, ok := store.ReadNumbers(value, &flags, &ordinal, &created, &deadline, &timeout)
	if !ok || flags>>len(s.flags(nil, nil, nil)) > 0 || ordinal > math.MaxUint32 || max(deadline, timeout) > math.MaxInt64 {
		return Step{}, false
	}
	for bit, set := range s.flags(&hasLinks, &hasDone, &large) {
		*set = flags>>bit&1 == 1
	}
	if hasDone {
		if rest, ok = store.ReadNumbers(rest, &done); !ok || done == 0 {
			return Step{}, false
		}
		s.DoneMs = int64(done)
	}
	if hasLinks {
		if rest, ok = s.Links.cut(rest); !ok {
			return Step{}, false
		}
	}
	s.Ordinal, s.CreatedMs, s.DeadlineMs, s.TimeoutMs = uint32(ordinal), int64(created), int64(deadline), int64(timeout)
	switch s.StepRef, ok = DecodeStepRef(k); {
	case !ok:
	case s.Cancelled && !s.TimedOut, s.Exact && !s.Signal, s.Detached && !s.Children:
		ok = false
	case s.Failed:
		s.Value = rest
		_, ok = s.Failure()
		ok = ok && s.TimedOut
	case len(rest) == 0:
	case s.HasValue:
		var v Value
		v, ok = DecodeValue(rest, large)
		s.Value, s.File = v.Inline, v.File
	default:
		s.Jobs, ok = readStepJobs(rest)
	}
	return s, ok && large == s.File.Present() && (!s.Children || !s.HasValue) && (!s.TimedOut || s.Closed && !s.HasValue)
}

func appendStepJobs(row []byte, jobs []StepJob) []byte {
	var paths []string
	for _, j := range jobs {
		if !slices.Contains(paths, j.Path) {
			paths = append(paths, j.Path)
		}
	}
	row = store.AppendNumbers(row, uint64(len(jobs)), uint64(len(paths)))
	for _, path := range paths {
		row = appendString(row, path)
	}
	var previous uint64
	for _, j := range jobs { // the distance to a smaller id wraps around
		row = store.AppendNumbers(row, uint64(slices.Index(paths, j.Path)), j.ID-previous, uint64(j.Seen))
		previous = j.ID
	}
	return row
}

// readStepJobs undoes appendStepJobs. Jobs of one queue share their path.
func readStepJobs(value []byte) ([]StepJob, bool) {
	var jobCount, pathCount uint64
	rest, ok := store.ReadNumbers(value, &jobCount, &pathCount)
	if !ok || jobCount == 0 || jobCount > uint64(len(rest)) || pathCount > jobCount {
		return nil, false
	}
	paths := make([]string, pathCount)
	for i := range paths {
		if paths[i], rest, ok = cutString(rest); !ok || !ValidPath(paths[i]) {
			return nil, false
		}
	}
	jobs := make([]StepJob, jobCount)
	var id, path, distance, seen uint64
	for i := range jobs {
		rest, ok = store.ReadNumbers(rest, &path, &distance, &seen)
		id += distance
		if !ok || path >= pathCount || id == 0 || seen > uint64(wire.QueueJobStateCancelled) {
			return nil, false
		}
		jobs[i] = StepJob{paths[path], id, wire.QueueJobState(seen)}
	}
	return jobs, len(rest) == 0
}

// HighestID returns the largest id that the step names.
func (s *Step) HighestID() uint64 {
	id := s.ID
	for _, j := range s.Jobs {
		id = max(id, j.ID)
	}
	return id
}

func appendString(row []byte, s string) []byte {
	return append(store.AppendNumbers(row, uint64(len(s))), s...)
}

// cutString undoes appendString.
func cutString(value []byte) (s string, rest []byte, ok bool) {
	var size uint64
	if rest, ok = store.ReadNumbers(value, &size); !ok || size > uint64(len(rest)) {
		return "", nil, false
	}
	return string(rest[:size]), rest[size:], true
}
