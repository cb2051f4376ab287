package zmq

import (
	"errors"
	"slices"
)

// readBatchMax is how many messages a reader collects at most, before it takes the lock.
const readBatchMax = 256

// reader moves a connection's messages to its peer's incoming queue. It takes the lock once for all messages that were
// buffered together, and starts to read a message only if the queue has room for one.
type reader struct {
	socket  *Socket
	link    *link
	batch   []Message
	pending load // of batch
	room    load // what the queue had left when it was last seen
}

// readAll returns why the connection can be read no further.
func (s *Socket) readAll(l *link) error {
	r := &reader{socket: s, link: l}
	l.stream.beforeRead = r.deliver
	err := r.collect()
	if failure := r.deliver(); failure != nil {
		err = failure
	}
	if l.conn.InMessage() || errors.Is(err, ErrTooLarge) {
		s.mu.Lock()
		s.drop("Broken", &s.dropped.Broken, 1, err)
		s.mu.Unlock()
	}
	return err
}

func (r *reader) collect() error {
	for {
		if r.pending.reaches(r.room) {
			if err := r.deliver(); err != nil {
				return err
			}
			if err := r.awaitRoom(); err != nil {
				return err
			}
		}
		m, err := r.link.conn.ReadMessage(r.socket.options.MaxMsgSize)
		if err != nil {
			return err
		}
		if id := r.link.routingID; id != nil {
			m = slices.Concat(Message{slices.Clone(id)}, m)
		}
		r.batch = append(r.batch, m)
		r.pending.add(Message(m).charge())
	}
}

// deliver passes the collected messages to the pattern.
func (r *reader) deliver() (err error) {
	if len(r.batch) == 0 {
		return nil
	}
	s := r.socket
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range r.batch {
		switch {
		case s.closed:
			s.dropped.Unread++
		case err != nil:
			s.dropped.Unwanted++
		default:
			err = s.pattern.arrive(r.link, m)
		}
	}
	clear(r.batch)
	r.batch, r.pending = r.batch[:0], load{}
	r.measureRoom()
	return err
}

func (r *reader) awaitRoom() error {
	s, p := r.socket, r.link.peer
	s.mu.Lock()
	defer s.mu.Unlock()
	for p.in.full() {
		if err := p.reader.wait(r.link.life, &s.mu); err != nil {
			return err
		}
	}
	r.measureRoom()
	return nil
}

func (r *reader) measureRoom() {
	in := &r.link.peer.in
	r.room = in.limit.minus(in.used)
	r.room.messages = min(r.room.messages, readBatchMax)
}
