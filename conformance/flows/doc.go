// Package flows tests the scope of a flow (docs/protocol/flow-scope.md) in every SDK, with real processes and real
// time. Each SDK has a worker that interprets small programs, written with the language's ordinary try, all and race.
// The tests are the outside world: they decide what each step's function does, and see what each run has seen.
//
// # The worker
//
// It is the SDK's driver with the arguments "flows URL ADDRESS", or for Go the program in goworker. Python's driver also
// takes "blocking-flows". The worker consumes queue://flows/test/* with a concurrency of 32 and a reservation of 5 s,
// prints "ready", and exits when its standard input ends. At SIGTERM it stops as run_until_signal does.
//
// To ask a question, it opens a TCP connection to ADDRESS, writes one line of JSON and reads one. Its handler first
// asks {"flow": BODY}, with the job's body as text, and runs the "ops" of the answer one after another.
//
// # The trace
//
// A run has a list of strings, to which each op appends what it has seen. A branch starts with a copy of the list and
// the entry "branch N", counted from 0. What it appends after that entry are its own entries.
//
// # Ops
//
// An op is an object with the member "op", and those of the type Op in program_test.go. Values are strings, and absent
// members are zero. An error that an op does not catch ends the ops around it, and then the handler. A step, send,
// sleep, wait or first with "via_shielded" makes its call on the flow that shielded returns.
//
//	flow     Opens the scope, and runs "body" in it.
//	step     Its function runs "body", and asks {"flow": BODY, "step": NAME, "trace": TRACE}. It returns the answer's
//	         "value", or fails with the message "error", which is final if "final" is set. When it is cancelled it closes
//	         the connection and fails, unless "stubborn" is set. "attempts" and "timeout_ms" are the options. It appends
//	         "NAME=VALUE". With "cancel_after_ms" the language's own timeout cancels the call, and it then appends
//	         "NAME=cancelled", runs "catch" and continues. "added" and "shield" are options.
//	try      Runs "body". After any error that the language's usual catch-all sees, it appends "caught " and what
//	         StepFailed says: "STEP: still running", "STEP: timed out" or "STEP: REASON". For another error it appends
//	         "caught other". It then runs "catch", and with "rethrow" fails with the error.
//	guard    Runs "body". After FlowCancelled, also among the errors of several branches, it appends "cancelled", runs
//	         "catch", and with "rethrow" fails with that error.
//	restart  Restarts the flow with the string "name" as its body.
//	now      Appends "now=" and that time in Unix milliseconds.
//	all      Runs "branches" concurrently, started in order, and appends their own entries in order. With "limit",
//	         a semaphore lets only that many run at once.
//	race     Likewise, but returns when the first has, and appends "won N" and its own entries. The others are cancelled
//	         if the language does that usually. It then runs the ops at index N of "then", if there are any.
//	pause    Waits for "timeout_ms" with the language's own timer, outside any step. With "block" it blocks its thread, and
//	         so an event loop. It appends nothing.
//	patched  Appends "NAME patched" and runs "body" if the answer is true, and otherwise appends "NAME unpatched".
//	removed  Makes that call, and appends nothing.
//	sleep    Sleeps for "timeout_ms", or until the Unix time "until_ms" if that is set, as wait and first do too.
//	wait     Waits, for "timeout_ms" if that is set. It appends "NAME=VALUE", or "NAME timed out". Children, and a signal
//	         without a value, have the empty value.
//	first    Likewise for "names". After the timeout it appends "first timed out".
//	send     Its function sends one job with each body in "children" to queue://flows/test/children, in one batch, and with
//	         "allow_failure" if that is set. With "forget_parent" it does nothing, and with "one_by_one" each
//	         job is a batch of its own.
//	results  Appends "NAME=" and the children's states, joined by commas.
package flows
