package queue

import "github.com/fitzwire/fitz/generated/go/bounds"

// extras are the details that only job control needs. They are kept apart so that other messages do
// not pay for them, and like details they are replaced and never changed.
type extras struct {
	group, unique string
	keepMs        int64  // how long its record stays, if hasKeep
	hasKeep       bool   // otherwise the policy decides
	deadMs        int64  // Unix time of its death, or 0 if that is unknown
	turn          uint64 // orders messages with the same position; it is not stored
}

var noExtras = &extras{}

// more returns the extras, which must not be changed.
func (d *details) more() *extras {
	if d.extras == nil {
		return noExtras
	}
	return d.extras
}

// setExtras is for details that are not shared yet.
func (d *details) setExtras(x extras) {
	switch x {
	case *d.more():
	case *noExtras:
		d.extras = nil
	default:
		own := x // so that only this path allocates
		d.extras = &own
	}
}

func (d *details) setTurn(turn uint64) {
	x := *d.more()
	x.turn = turn
	d.setExtras(x)
}

// lined reports whether the message has a group or a unique key, and so stands in a line.
func (d *details) lined() bool {
	return d.extras != nil && (d.extras.group != "" || d.extras.unique != "")
}

// extended reports whether a row needs format 7 for these details.
func (d *details) extended() bool {
	x := d.more()
	return d.priority != 0 || d.delayMs%1000 != 0 || d.lifetimeMs%1000 != 0 || d.lined() || x.hasKeep || x.deadMs != 0
}

// indexCharge returns what a message counts for queue_index_bytes_max. Each of its lines may be its
// own.
func (d *details) indexCharge() int64 {
	charge := int64(bounds.QueueMessageOverhead)
	if x := d.extras; x != nil {
		for _, name := range [...]string{x.group, x.unique} {
			if name != "" {
				charge += bounds.QueueMessageOverhead + int64(len(name))
			}
		}
	}
	return charge
}
