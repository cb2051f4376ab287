package store

import "errors"

// ErrEnded is the error of Engine.Apply on a cluster node that has lost the lead. The batches may
// or may not be committed. It does not fail the store: from then on the store accepts nothing,
// discards what is submitted and calls nothing back (CL-05).
var ErrEnded = errors.New("storage unavailable: this node has lost the lead, so a pending change may or may not be stored")

// FlushAlways makes every group commit wait for its flush, whatever Change.Within allows. In a
// cluster no reply may precede the commit (CL-01). It is called before Open.
func (s *Store) FlushAlways() { s.flushAlways = true }

// Await waits until a callback of a submitted change has closed done. It returns ErrEnded if that
// callback will never run.
func (s *Store) Await(done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-s.ended:
	}
	select {
	case <-done: // the change was committed before the end
		return nil
	default:
		return ErrEnded
	}
}

func (s *Store) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// endOrFail handles the result of a write. Only the flusher calls it.
func (s *Store) endOrFail(err error) {
	if !errors.Is(err, ErrEnded) {
		s.Fail(err)
		return
	}
	s.Refuse("this node has lost the lead")
	s.flushed = nil
	if s.timer != nil {
		s.timer.Stop()
	}
	close(s.ended)
}
