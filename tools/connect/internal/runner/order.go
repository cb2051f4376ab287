package runner

import "sync"

// sequencer lets the messages of each order key be sent in the order of the queue, although their handlers race. The
// zero value is empty.
//
// A message's key is known only once its handler has read it. So no message joins its sequence before all earlier
// messages have joined theirs.
type sequencer struct {
	mu        sync.Mutex
	unsorted  []*turn
	sequences map[string][]*turn // by key; the first of each has its turn
}

// turn is the place of one message.
type turn struct {
	key                   string
	known, sorted, passed bool
	begun                 chan struct{} // closed when the message may be sent
}

// add puts a new turn at the end.
func (s *sequencer) add(t *turn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sequences == nil {
		s.sequences = map[string][]*turn{}
	}
	t.begun = make(chan struct{})
	s.unsorted = append(s.unsorted, t)
}

// join gives a message its key, or none with "". The result is closed when the message may be sent.
func (s *sequencer) join(t *turn, key string) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.key, t.known = key, true
	if key == "" {
		close(t.begun)
	}
	s.sort()
	return t.begun
}

// pass ends a message's turn, or gives it up before it has begun. Further calls do nothing.
func (s *sequencer) pass(t *turn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.passed {
		return
	}
	t.passed = true
	if !t.sorted {
		s.sort()
		return
	}
	sequence := s.sequences[t.key]
	if sequence[0] != t {
		return
	}
	for len(sequence) > 0 && sequence[0].passed {
		sequence = sequence[1:]
	}
	if len(sequence) == 0 {
		delete(s.sequences, t.key)
		return
	}
	s.sequences[t.key] = sequence
	close(sequence[0].begun)
}

// sort moves messages into their sequences, up to the first whose key is unknown.
func (s *sequencer) sort() {
	for len(s.unsorted) > 0 && (s.unsorted[0].known || s.unsorted[0].passed) {
		t := s.unsorted[0]
		s.unsorted = s.unsorted[1:]
		if t.passed || t.key == "" {
			t.passed = true
			continue
		}
		t.sorted = true
		s.sequences[t.key] = append(s.sequences[t.key], t)
		if len(s.sequences[t.key]) == 1 {
			close(t.begun)
		}
	}
}
