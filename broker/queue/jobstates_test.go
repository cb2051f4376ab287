package queue_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// situation is the job "pay", with a unique key, in one state of the manual's table. "ship" was sent to its group next.
type situation struct {
	stepper
	t        *testing.T
	name     string // of the state
	hold     bool   // hold_on_dead
	restarts bool   // after each action
	id       uint64
	state    string // as GET has it at first
	run      delivery
}

// states are those of each column.
var states = map[string][]string{
	"not yet due": {"not yet due"}, "waiting": {"ready", "blocked", "suspended", "backoff", "snooze"},
	"running": {"running"}, "dead": {"dead"}, "finished": {"completed", "cancelled"},
}

// withHistory returns the same situation in a queue with keep_history.
func (x *situation) withHistory() *situation {
	kept := arrange(x.t, x.name, x.hold, true)
	kept.restart()
	return kept
}

func (x *situation) rerun() wire.Code {
	_, code := historian{x.stepper}.rerun(x.id, "")
	return code
}

func arrange(t *testing.T, name string, hold, keepHistory bool) *situation {
	x := &situation{stepper: newWorld(t, nil).stating(), t: t, name: name, hold: hold}
	x.configure(settings{
		HoldOnDead: hold, HasHoldOnDead: true, KeepFinished: 9 * hourMs, HasKeepFinished: true,
		KeepHistory: keepHistory, HasKeepHistory: true,
	})
	job := forOrder(unique("pay", "k"))
	switch name {
	case "blocked":
		x.send(forOrder(plain("first")[0]))
	case "not yet due":
		job = delayedBy(hourMs, job)
	}
	x.id = x.send(job, forOrder(plain("ship")[0]))
	if slices.Contains([]string{"suspended", "backoff", "snooze", "running", "dead", "completed"}, name) {
		x.run = x.take(9, "pay")[0]
	}
	switch name {
	case "suspended":
		x.await(x.run, "paid", untimed, "suspended")
	case "backoff":
		x.settle(after(time.Hour, outcome(x.run, again, "declined")))
	case "snooze":
		x.settle(after(time.Hour, outcome(x.run, wire.QueueOutcomeSnooze, "")))
	case "running":
		x.keep(x.run, 30)
	case "dead":
		x.settle(outcome(x.run, reject, "declined"))
	case "completed":
		x.settle(outcome(x.run, complete, ""))
	case "cancelled":
		equal(t, x.cancel(x.id), 0)
	}
	x.state = x.w.get(x.id).State.String()
	return x
}

func (x *situation) restart() {
	x.w.PowerCut(0)
	x.w.Check()
	x.stepper = x.w.stating()
}

// does checks the answer to an action, and then the job's state.
func (x *situation) does(got, want wire.Code, state string) {
	x.t.Helper()
	equal(x.t, got, want)
	if x.restarts {
		x.restart()
	}
	x.w.statesFrom(x.id, state)
}

// runs checks which jobs run from now on, apart from the one in front of a blocked job.
func (x *situation) runs(want string) {
	x.t.Helper()
	equal(x.t, strings.TrimSpace(strings.TrimPrefix(x.drain(), "first")), want)
}

func either(condition bool, then, otherwise string) string {
	if condition {
		return then
	}
	return otherwise
}

// line is the state of the job when it is due and not suspended.
func (x *situation) line() string { return either(x.name == "blocked", "blocked", "ready") }

// sends sends "new" with the job's key, and returns the job that it duplicates, or 0.
func (x *situation) sends(e entry) (original uint64) {
	if receipt := x.sendBatch(batchOf("", 0, forOrder(e))); len(receipt.Duplicates) > 0 {
		return receipt.Duplicates[0].MessageID
	}
	return 0
}

func (x *situation) replaces(state string) {
	x.t.Helper()
	equal(x.t, x.sends(replacing("new", "k")), 0)
	x.does(0, 0, state)
}

// requests are the actions that take the job's ID, with the code of their rejection.
var requests = map[string]struct {
	send     func(*situation) wire.Code
	rejected wire.Code
}{
	"cancel":      {func(x *situation) wire.Code { return x.cancel(x.id) }, wire.CodeQueueMessageNotWaiting},
	"dead-letter": {func(x *situation) wire.Code { return x.makeDead(x.id, "") }, wire.CodeQueueMessageNotWaiting},
	"retry":       {func(x *situation) wire.Code { return x.retryDead(x.id) }, wire.CodeQueueMessageNotDead},
	"drop":        {func(x *situation) wire.Code { return x.dropDead(x.id) }, wire.CodeQueueMessageNotDead},
	"run now":     {func(x *situation) wire.Code { return x.reschedule(x.id, 0) }, wire.CodeQueueMessageNotWaiting},
	"reschedule":  {func(x *situation) wire.Code { return x.reschedule(x.id, 2*time.Hour) }, wire.CodeQueueMessageNotWaiting},
	"rerun":       {(*situation).rerun, wire.CodeQueueMessageNotFinished},
}

// cells check what the table says, by action and text. "rejected" and "not found" are the same for all actions.
var cells = map[string]func(*situation){
	"cancel: cancelled": func(x *situation) {
		x.does(x.cancel(x.id), 0, "cancelled")
		x.runs("ship")
	},
	"cancel: only with `Force`": func(x *situation) {
		x.does(x.cancel(x.id), wire.CodeQueueMessageNotWaiting, "running")
		x.does(x.beginForce(x.id).Result(nil), 0, "cancelled")
		equal(x.t, x.stale(outcome(x.run, again, "")), 1)
		x.runs("ship")
	},
	"send with its key: duplicate": func(x *situation) {
		equal(x.t, x.sends(unique("new", "k")), x.id)
		x.does(0, 0, x.state)
	},
	"send with its key: a new job": func(x *situation) {
		equal(x.t, x.sends(unique("new", "k")), 0)
		x.does(0, 0, x.state)
		x.runs(either(x.hold && x.name == "dead", "", "ship new"))
	},
	"replace: cancelled": func(x *situation) {
		x.replaces("cancelled")
		x.runs(either(x.hold && x.run.Token != 0, "new ship", "ship new"))
	},
	"replace: runs on, and is not retried": func(x *situation) {
		x.replaces("running")
		x.settle(outcome(x.run, again, "declined"))
		x.does(0, 0, "cancelled")
		x.runs(either(x.hold, "new ship", "ship new"))
	},
	"replace: a new job": func(x *situation) {
		x.replaces(x.state)
		x.runs(either(x.hold && x.name == "dead", "new ship", "ship new"))
	},
	"dead-letter: dead": func(x *situation) {
		x.does(x.makeDead(x.id, ""), 0, "dead")
		early := x.name == "not yet due"
		x.runs(either(x.hold && !early, "", "ship"))
		x.does(x.retryDead(x.id), 0, either(early, "delayed", either(x.name == "suspended", "blocked", "ready")))
	},
	"retry: back at its place": func(x *situation) {
		x.does(x.retryDead(x.id), 0, "ready")
		x.runs("pay ship")
	},
	"drop: removed": func(x *situation) {
		x.does(x.dropDead(x.id), 0, "unknown")
		x.runs("ship")
	},
	"run now: due now": func(x *situation) {
		x.does(x.reschedule(x.id, 0), 0, "blocked")
		x.runs("ship pay")
	},
	"run now: ends a backoff": func(x *situation) {
		if x.name == "suspended" {
			x.does(x.reschedule(x.id, 0), wire.CodeQueueMessageNotWaiting, "blocked")
			return
		}
		x.does(x.reschedule(x.id, 0), 0, x.line())
		x.runs("pay ship")
	},
	"reschedule: joins its group then": func(x *situation) {
		x.does(x.reschedule(x.id, 2*time.Hour), 0, "delayed")
		x.w.Advance(2*time.Hour - time.Second)
		x.runs("ship")
		x.w.Advance(2 * time.Second)
		x.runs("pay")
	},
	"reschedule: keeps its place": func(x *situation) {
		if x.name == "suspended" {
			x.does(x.reschedule(x.id, 2*time.Hour), wire.CodeQueueMessageNotWaiting, "blocked")
			return
		}
		x.does(x.reschedule(x.id, 2*time.Hour), 0, "delayed")
		x.w.Advance(2*time.Hour - time.Second)
		x.runs("")
		x.w.Advance(2 * time.Second)
		x.runs("pay ship")
	},
	"get by key, with `Finished`: found": func(x *situation) { equal(x.t, x.w.historian().byKey("k", true).ID, x.id) },
	"get by key, with `Finished`: found with `KeepHistory`": func(x *situation) {
		equal(x.t, x.w.historian().byKey("k", true).State, wire.QueueJobStateUnknown)
		x = x.withHistory()
		equal(x.t, x.w.historian().byKey("k", true).ID, x.id)
	},
	"rerun: a new job with `KeepHistory`": func(x *situation) {
		x.does(x.rerun(), wire.CodeQueueNoHistory, x.state)
		kept := x.withHistory()
		kept.restarts = x.restarts
		kept.does(kept.rerun(), 0, x.state)
		kept.runs("ship pay")
	},
	"get by key: found":    func(x *situation) { equal(x.t, x.byKey("k").ID, x.id) },
	"get by key: unknown":  func(x *situation) { equal(x.t, x.byKey("k").State, wire.QueueJobStateUnknown) },
	"holds its group: no":  func(x *situation) { x.w.statesFrom(x.id+1, "ready") },
	"holds its group: yes": func(x *situation) { x.w.statesFrom(x.id+1, "blocked") },
	"holds its group: with `HoldOnDead`": func(x *situation) {
		x.w.statesFrom(x.id+1, either(x.hold, "blocked", "ready"))
	},
}

// manualTable returns the rows of the guide's first table, without the numbers of its rules.
func manualTable() (rows [][]string) {
	page := regexp.MustCompile(` \([0-9, ]+\)`).ReplaceAllString(string(must(os.ReadFile("../../docs/guides/job-states.md"))), "")
	table, _, _ := strings.Cut(page[strings.Index(page, "| action |"):], "\n\n")
	for line := range strings.Lines(table) {
		if !strings.HasPrefix(line, "|---") {
			rows = append(rows, strings.Split(strings.Trim(line, "| \n"), " | "))
		}
	}
	return rows
}

func checkOfCell(action, text string) func(*situation) {
	switch r := requests[action]; text {
	case "rejected":
		return func(x *situation) { x.does(r.send(x), r.rejected, x.state) }
	case "not found":
		return func(x *situation) { x.does(r.send(x), wire.CodeQueueMessageNotFound, x.state) }
	}
	return cells[action+": "+text]
}

// Each cell of the manual's table is true with and without hold_on_dead, and with a crash before or after the action.
func TestEveryActionInEveryState(t *testing.T) {
	table := manualTable()
	equal(t, [2]int{len(table), len(table[0])}, [2]int{13, len(states) + 1})
	for _, row := range table[1:] {
		for i, text := range row[1:] {
			check, names := checkOfCell(row[0], text), states[table[0][i+1]]
			if check == nil || len(names) == 0 {
				t.Fatalf("nothing checks %q for %s in the state %s", text, row[0], table[0][i+1])
			}
			for _, name := range names {
				for _, crash := range []string{"never", "before", "after"} {
					for _, hold := range []bool{false, true} {
						t.Run(fmt.Sprintf("%s/%s/hold=%t/crash=%s", row[0], name, hold, crash), func(t *testing.T) {
							x := arrange(t, name, hold, false)
							if x.restarts = crash == "after"; crash == "before" {
								x.restart()
							}
							check(x)
						})
					}
				}
			}
		}
	}
}
