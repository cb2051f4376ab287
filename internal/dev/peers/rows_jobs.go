package main

import (
	"fmt"
	"slices"
	"time"
)

// sendersOfJobs is the number of send calls that a client has in flight.
const sendersOfJobs = 4

// plainQueue is the peer of the rows that show what an option of jobs costs.
const plainQueue = "Fitz, plain queue"

// Actions of a task.
const (
	sendJobs    = "send"
	consumeJobs = "consume"
	countJobs   = "count"
	runFlows    = "flows" // Jobs parents with Batch children each, from sending to completion
)

// A task is a piece of work for the client of a jobs row. Programs get it as a line of JSON, and
// answer with a number of jobs.
type task struct {
	Do          string `json:"do"`
	Jobs        int    `json:"jobs"`
	Batch       int    `json:"batch"`       // jobs in one send call
	Concurrency int    `json:"concurrency"` // send calls in flight, or handlers
	Prefetch    int    `json:"prefetch"`
	Priorities  int    `json:"priorities"`     // over which the jobs are spread; only the Node.js client has them
	Groups      int    `json:"groups"`         // the same
	Steps       int    `json:"steps,omitzero"` // of each flow; only the client of the flow-ts rows has them
	MaxAttempts uint32 `json:"-"`              // of each job; only the Go client has it
	Result      bool   `json:"-"`              // each job's body is its result; the same
}

func sending(jobs int) task {
	return task{Do: sendJobs, Jobs: jobs, Batch: jobsPerRequest, Concurrency: sendersOfJobs}
}

// A worker carries out tasks on the one queue of a server.
type worker struct {
	process *server // nil if the client is this process
	run     func(task) error
}

// A jobsSide connects a worker, and opens the backlog that it works on.
type jobsSide func(*bench, *server) (worker, backlog, error)

func jobsRows() []row {
	send, consume := sending(20*jobsPerRequest), task{Do: consumeJobs, Jobs: 4_000, Concurrency: crowd}
	const sendWork, consumeWork = " SDK, send 200 a call", " SDK, consume 64 at once"

	bull := func(name, work string, t task) row {
		return row{
			claim: claim{Name: name, Work: "TypeScript" + work, Peer: "BullMQ, fsync"},
			ours:  t.on(fitzServer, withBacklog(fitzBacklog, nodeProgram.worker("fitz", stockQueue))),
			peer:  t.on(flushing+redisServer, bullMQ),
		}
	}
	// jet returns two rows: JetStream with Fitz's durability, and with its default.
	jet := func(name, work, library string, t task, ours, theirs workerStarter) []row {
		peer := withBacklog(jetBacklog, theirs)
		return []row{
			{
				claim: claim{Name: name + "-sync", Work: work, Peer: library + ", fsync"},
				ours:  t.on(fitzServer, withBacklog(fitzBacklog, ours)),
				peer:  t.on(flushing+jetStreamServer, peer),
				sdk:   library == "nats.go", // only this process can be profiled
			},
			{claim: claim{Name: name, Peer: library + ", no fsync"}, sameAs: name + "-sync", peer: t.on(jetStreamServer, peer)},
		}
	}
	echo := func(name, work string, t task) row {
		return row{
			claim: claim{Name: name, Work: ".NET" + work, Peer: "socket echo"},
			ours:  t.on(fitzServer, withBacklog(fitzBacklog, dotnetProgram.worker("fitz", stockQueue))),
			peer:  t.on(echoServer, withoutBacklog(dotnetProgram.worker("echo", stockName))),
		}
	}
	python, natsPy := pythonProgram.worker("fitz", stockQueue), pythonProgram.worker("nats", stockName)
	rust, asyncNATS := rustProgram.worker("fitz", stockQueue), rustProgram.worker("nats", stockName)

	rows := slices.Concat(
		[]row{
			bull("jobs-ts-send", sendWork, send),
			bull("jobs-ts-64", consumeWork, consume),
			bull("jobs-ts-1", " SDK, consume 1 at a time", task{Do: consumeJobs, Jobs: 1_000, Concurrency: 1}),
			bull("jobs-ts-prefetch", " SDK, consume 1, prefetch 64", task{Do: consumeJobs, Jobs: 1_000, Concurrency: 1, Prefetch: crowd}),
		},
		controlRows(consume),
		jet("jobs-py-send", "Python"+sendWork, "nats-py", send, python, natsPy),
		jet("jobs-py-64", "Python"+consumeWork, "nats-py", consume, python, natsPy),
		jet("jobs-go-send", "Go"+sendWork, "nats.go", send, goSDKWorker, natsGoWorker),
		jet("jobs-go-64", "Go"+consumeWork, "nats.go", consume, goSDKWorker, natsGoWorker),
		lastAttemptRows(consume),
		[]row{resultRow(consume)},
		jet("jobs-rs-send", "Rust"+sendWork, "async-nats", send, rust, asyncNATS),
		jet("jobs-rs-64", "Rust"+consumeWork, "async-nats", consume, rust, asyncNATS),
		[]row{echo("jobs-net-send", sendWork, send), echo("jobs-net-64", consumeWork, consume)},
		[]row{celeryRow()},
	)
	for i := range rows {
		rows[i].Operation, rows[i].Durable = "job", true
	}
	return rows
}

// celeryRow runs groups of Celery tasks from the producer through a prefork worker to their results.
func celeryRow() row {
	group := task{Do: sendJobs, Jobs: 200}
	return row{
		claim: claim{
			Name: "celery", Work: "Celery, groups of 200 tasks with results, 4 processes", Peer: "Redis, fsync",
		},
		ours: group.on(fitzServer, withoutBacklog(celeryProgram.worker("fitz", stockName))),
		peer: group.on(flushing+redisServer, withoutBacklog(celeryProgram.worker("redis", stockName))),
	}
}

// controlRows consume jobs with priorities, and jobs in groups, beside BullMQ's priorities and a
// plain queue.
func controlRows(consume task) []row {
	const bullPriorities = "BullMQ with priorities, fsync"
	prioritized, grouped := consume, consume
	prioritized.Priorities, grouped.Groups = 10, 1_000
	plain := consume.on(fitzServer, withBacklog(fitzBacklog, nodeProgram.worker("fitz", stockQueue)))
	var rows []row
	for _, r := range []struct {
		name, work string
		task       task
	}{{"jobs-ts-priorities", "10 priorities", prioritized}, {"jobs-ts-groups", "1,000 groups", grouped}} {
		rows = append(rows, row{
			claim: claim{
				Name: r.name, Work: "TypeScript SDK, consume 64 at once, " + r.work, Peer: bullPriorities,
			},
			ours: r.task.on(fitzServer, fitzFilledByNode),
			peer: prioritized.on(flushing+redisServer, bullMQ),
		}, row{claim: claim{Name: r.name + "-plain", Peer: plainQueue}, sameAs: r.name, peer: plain})
	}
	return rows
}

// lastAttemptRows consume jobs with max_attempts=1, whose reservations are stored before their handlers start.
func lastAttemptRows(consume task) []row {
	const name = "jobs-go-once"
	once, side := consume, withBacklog(fitzBacklog, goSDKWorker)
	once.MaxAttempts = 1
	plain := consume.on(fitzServer, side)
	return []row{
		{
			claim: claim{Name: name, Work: "Go SDK, consume 64 at once, max_attempts=1", Peer: plainQueue},
			ours:  once.on(fitzServer, side), peer: plain, sdk: true,
		},
		{
			claim:  claim{Name: name + "-cpu", Work: "the broker's CPU time for such a job", Peer: plainQueue, Timed: true, CPU: true},
			sameAs: name, peer: plain,
		},
	}
}

// resultRow consumes jobs with a result, each of which leaves a record.
func resultRow(consume task) row {
	answered, side := consume, withBacklog(fitzBacklog, goSDKWorker)
	answered.Result = true
	return row{
		claim: claim{Name: "jobs-go-result", Work: "Go SDK, consume 64 at once, each with a result", Peer: plainQueue},
		ours:  answered.on(fitzServer, side), peer: consume.on(fitzServer, side), sdk: true,
	}
}

// on returns the setup in which a side's worker repeats the task against a server of that kind.
func (t task) on(kind string, side jobsSide) setup {
	return on(kind, func(b *bench, s *server) (*load, error) {
		w, jobs, err := side(b, s)
		if err != nil {
			return nil, err
		}
		l := &load{server: s, client: w.process}
		switch t.Do {
		case sendJobs:
			t.fillEachRound(l, w, jobs)
		case runFlows, runSteps, runLoop, runSignal:
			l.steps = []step{func() (int, error) { return t.operations(), w.run(t) }}
			l.drain = func() error { return jobs.expect(0) }
		default:
			t.emptyEachRound(l, w, jobs)
		}
		return l, nil
	})
}

// operations returns what a task of flows counts: the rounds of a loop, and otherwise whole flows.
func (t task) operations() int {
	if t.Do == runLoop {
		return t.Jobs * t.Steps
	}
	return t.Jobs
}

// fillEachRound repeats the task for the length of a round, and then counts the jobs in the queue.
func (t task) fillEachRound(l *load, w worker, jobs backlog) {
	sent := 0
	l.steps = []step{func() (int, error) {
		sent += t.Jobs
		return t.Jobs, w.run(t)
	}}
	l.drain = func() error { return jobs.expect(sent) }
}

// backlogMargin is how much longer than the shortest valid round a backlog is meant to last.
const backlogMargin = 1.2

// emptyEachRound fills the queue before each round, with enough jobs for the rate of the last one.
func (t task) emptyEachRound(l *load, w worker, jobs backlog) {
	var rate float64 // jobs a second
	l.once = true
	l.refill = func() error {
		t.Jobs = max(t.Jobs, int(rate*l.least.Seconds()*backlogMargin))
		fill := sending(t.Jobs)
		fill.Priorities, fill.Groups, fill.MaxAttempts = t.Priorities, t.Groups, t.MaxAttempts
		return jobs.fill(fill)
	}
	l.steps = []step{func() (int, error) {
		began := time.Now()
		err := w.run(t)
		rate = float64(t.Jobs) / time.Since(began).Seconds()
		return t.Jobs, err
	}}
	l.drain = func() error { return jobs.expect(0) }
	l.adapts = true
}

// A workerStarter connects a worker to a server.
type workerStarter func(*bench, *server) (worker, error)

// worker starts the program with a library, on a queue.
func (p *program) worker(library, queue string) workerStarter {
	return func(b *bench, s *server) (worker, error) {
		process, err := b.startProgram(p, library, s, queue)
		return worker{process: process, run: func(t task) error {
			jobs, err := process.ask(t)
			if err != nil {
				return fmt.Errorf("the %s client failed to %s: %w", p.language, t.Do, err)
			}
			return expectCount("jobs", int(jobs), t.Jobs)
		}}, err
	}
}
