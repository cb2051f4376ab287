package flows

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
)

// call is one call of a step's function.
type call struct {
	Flow  string   `json:"flow"`
	Step  string   `json:"step"`
	Trace []string `json:"trace"`

	number    int             // among the calls for this step's name, from 1
	arrival   int             // among all connections to the world, in whose order goroutines need not run
	cancelled <-chan struct{} // closed when the function has hung up
}

// answer is a program, or what a step's function does.
type answer struct {
	Ops   []Op   `json:"ops,omitempty"`
	Value string `json:"value"`
	Error string `json:"error,omitempty"`
	Final bool   `json:"final,omitempty"`
}

// succeed returns a value that no other call has.
func succeed(c call) answer { return answer{Value: fmt.Sprint(c.Step, c.number)} }

func fail(call) answer { return answer{Error: "503"} }

// behaviours say what the functions of some steps do. The others succeed.
type behaviours map[string]func(call) answer

// record is all that the world knows of one flow.
type record struct {
	behave  func(call) answer
	changed func() // wakes those who wait for the world

	mu             sync.Mutex
	ops            []Op
	runs           int
	calls          []call
	seen           map[string]string // what follows each start of a trace
	contradictions []string
}

// setProgram changes the code that later runs get.
func (r *record) setProgram(ops ...Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = ops
}

// deploy changes the scope's code for later runs, which may then see other things than the earlier ones.
func (r *record) deploy(body ...Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = []Op{scope(body...)}
	clear(r.seen)
}

func (r *record) answer(c call) answer {
	r.mu.Lock()
	ops := r.ops
	if c.Step == "" {
		r.runs++
	} else {
		c.number = r.count(c.Step) + 1
		r.calls = append(r.calls, c)
		r.compare(append(slices.Clone(c.Trace), "call "+c.Step))
	}
	r.mu.Unlock()
	r.changed()
	if c.Step == "" {
		return answer{Ops: ops}
	}
	return r.behave(c)
}

func (r *record) count(step string) (calls int) {
	for _, c := range r.calls {
		if c.Step == step {
			calls++
		}
	}
	return calls
}

// compare notes where a run has acted on something other than an earlier run did. A call that failed is followed by
// the same call or by a result, so calls are compared only with calls.
func (r *record) compare(trace []string) {
	for i, entry := range trace {
		if strings.HasPrefix(entry, "branch ") {
			continue
		}
		start := fmt.Sprintf("%q %t", trace[:i], i == len(trace)-1)
		if earlier, known := r.seen[start]; known && earlier != entry {
			r.contradictions = append(r.contradictions, fmt.Sprintf("after %q, one run has %q and a later one %q", trace[:i], earlier, entry))
			return
		}
		r.seen[start] = entry
	}
}

// history returns the calls of functions, in the order in which they were made.
func (r *record) history() []call {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(slices.Values(r.calls), func(a, b call) int { return a.arrival - b.arrival })
}

// callsOf returns how often a step's function was called.
func (r *record) callsOf(step string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count(step)
}

// effects returns the names of the functions that were called, in order.
func (r *record) effects() string {
	var names []string
	for _, c := range r.history() {
		names = append(names, c.Step)
	}
	return strings.Join(names, " ")
}

// lastTrace returns what the run had seen that called a function last.
func (r *record) lastTrace() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.calls) == 0 {
		return ""
	}
	return strings.Join(r.calls[len(r.calls)-1].Trace, ", ")
}

func (r *record) runCount() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.runs
}

func (r *record) checkConsistent(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.contradictions) > 0 {
		program, _ := json.Marshal(r.ops)
		t.Errorf("%s\nthe program is %s", r.contradictions[0], program)
	}
}

// world answers the questions of workers.
type world struct {
	listener net.Listener

	mu        sync.Mutex
	flows     map[string]*record
	questions int
	change    chan struct{} // closed at the next question
}

func startWorld(t *testing.T) *world {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	w := &world{listener: listener, flows: map[string]*record{}, change: make(chan struct{})}
	go func() {
		for arrival := 0; ; arrival++ {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go w.serve(conn, arrival)
		}
	}()
	return w
}

// add returns the record of a new flow, and the body of its job.
func (w *world) add(behave func(call) answer, ops ...Op) (r *record, body string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, body = &record{ops: ops, behave: behave, changed: w.changed, seen: map[string]string{}}, fmt.Sprint("flow ", len(w.flows))
	w.flows[body] = r
	return r, body
}

func (w *world) changed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.questions++
	close(w.change)
	w.change = make(chan struct{})
}

// until returns when a condition is true, which it tests with the number of questions after each.
func (w *world) until(ctx context.Context, done func(questions int) bool) error {
	for {
		w.mu.Lock()
		questions, change := w.questions, w.change
		w.mu.Unlock()
		if done(questions) {
			return nil
		}
		select {
		case <-change:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (w *world) serve(conn net.Conn, arrival int) {
	defer conn.Close()
	c := call{arrival: arrival}
	line, err := bufio.NewReader(conn).ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &c) != nil {
		return // the worker was killed, or its function cancelled
	}
	hungUp := make(chan struct{})
	c.cancelled = hungUp
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		close(hungUp)
	}()
	w.mu.Lock()
	r := w.flows[c.Flow]
	w.mu.Unlock()
	_ = json.NewEncoder(conn).Encode(r.answer(c)) // likewise
}
