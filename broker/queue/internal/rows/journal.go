package rows

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// JournalPage is a row of store.QueueJournals. A job's journal is a list of notes about its steps, which is divided
// into pages so that a new note rewrites only the last of them.
type JournalPage struct {
	Path   string // of the job's queue
	ID     uint64
	Number uint32
	Notes  Notes
}

// Key returns the key of the page's row.
func (p *JournalPage) Key(family uint32) []byte {
	var suffix [12]byte
	binary.BigEndian.PutUint64(suffix[:], p.ID)
	binary.BigEndian.PutUint32(suffix[8:], p.Number)
	return store.QueueJournals.Key(family, p.Path, suffix[:])
}

// DecodeJournalKey undoes Key.
func DecodeJournalKey(k store.Key) (p JournalPage, ok bool) {
	if len(k.Suffix) != 12 {
		return p, false
	}
	suffix := []byte(k.Suffix)
	p = JournalPage{Path: k.Name, ID: binary.BigEndian.Uint64(suffix), Number: binary.BigEndian.Uint32(suffix[8:])}
	return p, p.ID > 0 && p.Number < math.MaxUint32 && ValidPath(p.Path)
}

// DecodeJournalPage decodes and checks a row. The notes alias it.
func DecodeJournalPage(k store.Key, value []byte) (p JournalPage, ok bool) {
	p, ok = DecodeJournalKey(k)
	p.Notes = value
	var n Note
	for rest := p.Notes; ok && len(rest) > 0; {
		rest, ok = n.cut(rest)
		ok = ok && n.valid()
	}
	return p, ok && len(value) > 0
}

// NoteKind says what a note records.
type NoteKind uint8

const (
	Call     NoteKind = iota // the entry of a step's function or send
	WaitCall                 // the entry of the wait for a step
	Untaken                  // the step has got a signal for which no handler has asked
	Taken                    // a handler has asked for the step's signal
)

// IsEntry reports whether the note records a call. The others are the marks of signals.
func (k NoteKind) IsEntry() bool { return k == Call || k == WaitCall }

// Note is an entry or a mark.
type Note struct {
	Kind NoteKind
	Step []byte
	Call wire.QueueStepCallView // of an entry
}

// Notes are encoded notes, in the order of writing. Each has a byte with its kind and the bits below, and the name of
// its step. If the bits say so, the name in Follows and the number Late come next. A name begins with its length.
type Notes []byte

const (
	noteKindMask    = 3
	noteFollowsWait = 1 << (iota + 1)
	noteThreaded
	noteHasLate
	noteHasFollows
	noteFollowsPrevious // Follows is the step of the page's previous note, as in every sequential flow
	noteBitsEnd
)

// All yields the notes, which must be valid. Their names alias the receiver.
func (notes Notes) All() iter.Seq[Note] {
	return func(yield func(Note) bool) {
		var n Note
		for len(notes) > 0 {
			notes, _ = n.cut(notes)
			if !yield(n) {
				return
			}
		}
	}
}

// With returns a copy that ends with another note. It has no spare capacity beyond the allocator's rounding.
func (notes Notes) With(n Note) Notes {
	var previous []byte
	for other := range notes.All() {
		previous = other.Step
	}
	var buffer [2*(1+bounds.QueueStepNameBytesMax) + 1 + binary.MaxVarintLen64]byte
	added := append(append(buffer[:0], byte(n.Kind), byte(len(n.Step))), n.Step...)
	switch follows := n.Call.Follows; {
	case len(follows) == 0:
	case string(follows) == string(previous):
		added[0] |= noteFollowsPrevious
	default:
		added = append(append(added, byte(len(follows))), follows...)
		added[0] |= noteHasFollows
	}
	if n.Call.Late > 0 {
		added = binary.AppendUvarint(added, n.Call.Late)
		added[0] |= noteHasLate
	}
	added[0] |= byte(flag(n.Call.FollowsWait)*noteFollowsWait | flag(n.Call.Threaded)*noteThreaded)
	return slices.Concat(notes, added)
}

// cut replaces a page's previous note, or the zero value, with the next one.
func (n *Note) cut(notes Notes) (rest Notes, ok bool) {
	bits, previous := notes[0], n.Step
	n.Kind = NoteKind(bits & noteKindMask)
	n.Call = wire.QueueStepCallView{FollowsWait: bits&noteFollowsWait != 0, Threaded: bits&noteThreaded != 0}
	n.Step, rest, ok = cutName(notes[1:])
	switch {
	case !ok:
	case bits&noteHasFollows != 0:
		n.Call.Follows, rest, ok = cutName(rest)
	case bits&noteFollowsPrevious != 0:
		n.Call.Follows, ok = previous, previous != nil
	}
	if ok && bits&noteHasLate != 0 {
		late, size := binary.Uvarint(rest)
		n.Call.Late, rest, ok = late, rest[max(size, 0):], size > 0
	}
	return rest, ok && bits < noteBitsEnd && (n.Kind.IsEntry() || bits <= noteKindMask)
}

func cutName(value []byte) (name, rest []byte, ok bool) {
	if len(value) == 0 || value[0] == 0 || value[0] > bounds.QueueStepNameBytesMax || int(value[0]) >= len(value) {
		return nil, nil, false
	}
	end := 1 + int(value[0])
	return value[1:end], value[end:], true
}

// valid reports whether a reply can carry the note.
func (n *Note) valid() bool {
	return utf8.Valid(n.Step) && utf8.Valid(n.Call.Follows) && n.Call.Late <= bounds.QueueRetryDelayMsMax
}
