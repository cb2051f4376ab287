package settle

import (
	"bytes"
	"runtime"
	"slices"
	"sync"
	"time"
)

// blockedStates are the prefixes of the states in which a goroutine waits for the network, a clock or another goroutine.
// Any other state, such as a wait for the garbage collector, ends by itself and counts as work.
var blockedStates = []string{"chan ", "select", "IO wait", "sync.", "sleep", "coroutine", "finalizer wait", "cleanup wait"}

// idleFunctions do no work of the program, whatever state their goroutine is in.
var idleFunctions = []string{
	"internal/testenv/settle.Wait(", "os/signal.signal_recv(", "namedpipe.(*systemInstance).awaitConnect(",
}

// dump is the buffer for the stacks of all goroutines.
var dump = struct {
	sync.Mutex
	buffer []byte
}{buffer: make([]byte, 64<<10)}

// allIdle reports whether no goroutine can proceed, from a dump of their stacks. The runtime stops the world for
// the dump, so work that passes from one goroutine to another cannot be missed.
func allIdle(inputReaders []string) bool {
	dump.Lock()
	defer dump.Unlock()
	n := dumpStacks(dump.buffer)
	for n == len(dump.buffer) {
		dump.buffer = make([]byte, 2*n)
		n = dumpStacks(dump.buffer)
	}
	for stack := range bytes.SplitSeq(dump.buffer[:n], []byte("\n\n")) {
		if !isIdle(stack, inputReaders) {
			return false
		}
	}
	return true
}

// stallLimit is how long a blocking system call may delay a dump.
const stallLimit = 250 * time.Millisecond

// dumpStacks writes the stacks of all goroutines to buffer, and returns their size.
//
// When Go 1.26 stops the world, it misses a goroutine that is just entering a system call, such as a read of standard
// input on Windows. It then waits for that call or for its monitor thread, which takes up to two minutes unless a timer
// is due. A program in virtual time has no timers, so this sets one.
func dumpStacks(buffer []byte) int {
	wakeMonitor := time.AfterFunc(stallLimit, func() {})
	defer wakeMonitor.Stop()
	return runtime.Stack(buffer, true)
}

// isIdle classifies one stack, which starts like "goroutine 7 [select, 2 minutes]:".
func isIdle(stack []byte, inputReaders []string) bool {
	_, state, _ := bytes.Cut(stack, []byte("["))
	is := func(prefix string) bool { return bytes.HasPrefix(state, []byte(prefix)) }
	calls := func(function string) bool { return bytes.Contains(stack, []byte(function)) }
	return slices.ContainsFunc(blockedStates, is) ||
		is("semacquire") && calls("internal/poll.") || // behind another user of a socket, not behind the runtime
		is("syscall") && slices.ContainsFunc(inputReaders, calls) ||
		slices.ContainsFunc(idleFunctions, calls)
}
