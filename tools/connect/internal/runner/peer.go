package runner

import "sync"

// peer is what a sink has learnt about its foreign server. It outlasts connections, so that a new one neither ignores
// a wait that the server has asked for, nor makes another window of dead letters.
type peer struct {
	*window
	failuresMax int

	mu        sync.Mutex
	failed    map[uint64]bool   // the messages that have failed since one last passed; failuresMax at most
	denied    map[uint64]denial // the messages that probes were denied; a window of them at most
	rejection error             // why the server seems to reject every message, or nil
}

func newPeer(inFlight, failuresMax int) *peer {
	return &peer{
		window: newWindow(inFlight), failuresMax: failuresMax, failed: map[uint64]bool{}, denied: map[uint64]denial{},
	}
}

// denial is how a message has fared in probes.
type denial struct {
	times  int
	passed uint64 // other messages, as of the first time
}

// deny notes that a probe with a message was denied, and returns how often that has happened.
func (p *peer) deny(id uint64) int {
	passed := p.passed()
	p.mu.Lock()
	defer p.mu.Unlock()
	d, known := p.denied[id]
	if !known {
		d.passed = passed
		if len(p.denied) >= p.most {
			clear(p.denied)
		}
	}
	d.times++
	p.denied[id] = d
	return d.times
}

// deniesOnly reports whether the server has taken other messages since it denied a probe with this one.
func (p *peer) deniesOnly(id uint64) bool {
	passed := p.passed()
	p.mu.Lock()
	defer p.mu.Unlock()
	d, known := p.denied[id]
	return known && passed > d.passed
}

// blame reports whether a failure counts against its message. Once too many have failed without a success between,
// the server is the more likely cause.
func (p *peer) blame(id uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.failed) < p.failuresMax {
		p.failed[id] = true
	}
	return p.failed[id]
}

// accept notes that the server has taken a message.
func (p *peer) accept(id uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.failed)
	delete(p.denied, id)
	p.rejection = nil
}

// reject notes that the server rejects every message, and returns why. nil withdraws that.
func (p *peer) reject(why error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rejection = why
	return why
}

// rejects returns why the server seems to reject every message, or nil.
func (p *peer) rejects() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rejection
}
