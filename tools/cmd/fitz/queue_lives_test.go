package main

import (
	"fmt"
	"testing"
)

func TestGracefulCancelSaysWhetherTheJobCleansUp(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send agent"), "")
	s.suspendNext("approval")
	s.ok(onQueue("send new"), "")
	s.steps(
		step{line: onQueue("cancel 1 --graceful --force"), code: exitUsage, message: "can't be used together"},
		step{line: onQueue("cancel 1 --graceful --free-slot"), code: exitUsage, message: "can't be used together"},
		step{line: onQueue("cancel --unique u --graceful"), code: exitUsage, message: "--graceful needs an ID"},
		step{line: onQueue("cancel 9 --graceful"), code: exitFailure, message: "queue.message_not_found"},
		step{line: onQueue("cancel 2 --graceful"), message: "cancelled message 2 of queue://r/a/k in tenant 1"},
		step{line: onQueue("cancel 1 --graceful"), message: "job 1 cleans up first"},
	)
	s.hold() // the job is redelivered once its wait is cancelled
	s.prints(onQueue("cancel 1 --graceful --json"), `"state":"running"`)
	s.prints(onQueue("get 1"), "requested, so the job ends as cancelled", "approval: done, cancelled\n")
	s.prints(onQueue("get 1 --json"), `"cancel_requested":true`)
	s.prints(onQueue("search --json @"), `"cancel_requested":true`)
	s.prints(onQueue("steps 1"), "  cancelled  ")
	s.prints(onQueue("steps 1 --json"), `"cancelled":true`)
	s.steps(step{line: onQueue("signal 1 approval yes --exact"), code: exitFailure, message: "queue.wait_ended"})
}

func TestExactSignalAnswersOneWait(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send agent"), "")
	s.steps(
		step{line: onQueue("signal 1 ok yes --exact --next"), code: exitUsage, message: "can't be used together"},
		step{line: onQueue("signal 1 ok#2 yes --exact --key k"), out: "ok#2\n"},
		step{line: onQueue("signal 1 ok#2 no --exact"), code: exitFailure, message: "queue.wait_ended"},
		step{line: onQueue("steps 1 ok#2 --raw"), out: "yes"},
	)
	s.prints(onQueue("signal 1 ok#2 yes --exact --key k --json"), `"duplicate":true`)
}

func TestRecordShowsRestarts(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send January"), "")
	const restart = `request queue.restart {"route":"queue://r/a/k","message_id":1,"token":"%d","body":"February"}`
	s.ok(fmt.Sprintf(restart, s.hold().ReservationToken()), "")
	s.prints(onQueue("get 1"), "\nrestarts  1\n")
	s.prints(onQueue("get 1 --json"), `"restarts":1`)
	s.prints(onQueue("search --json @"), `"restarts":1`)
}
