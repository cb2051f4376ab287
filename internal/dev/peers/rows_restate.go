package main

// flowCrowd is the number of flows that run at once beside Restate.
const flowCrowd = 32

// loopRounds is the length of the flow that sleeps after each step.
const loopRounds = 300

// Shapes of a flow, which are actions of a task for jobs/restate/client.ts.
const (
	runSteps  = "steps"  // Steps steps in sequence
	runLoop   = "loop"   // Steps rounds of a step and a sleep
	runSignal = "signal" // a step, a wait for a signal, and a step
)

// restateRows compare TypeScript flows with Restate, from their start to their durable result.
func restateRows() []row {
	return []row{
		restateRow(
			claim{Name: "flow-ts-steps", Work: "flows of 10 steps, 32 at once", Operation: "flow"},
			task{Do: runSteps, Steps: 10, Jobs: 8 * flowCrowd, Concurrency: flowCrowd}),
		restateRow(
			claim{Name: "flow-ts-loop", Work: "a loop of 300 rounds of a step and a 5 ms sleep", Operation: "round"},
			task{Do: runLoop, Steps: loopRounds, Jobs: 1, Concurrency: 1}),
		restateRow(
			claim{Name: "flow-ts-signal", Work: "flows of a step, a signal and a step, 32 at once", Operation: "flow"},
			task{Do: runSignal, Jobs: 8 * flowCrowd, Concurrency: flowCrowd}),
		restateRow(
			claim{Name: "flow-ts-serial", Work: "one flow of 3 steps at a time", Operation: "flow", Timed: true},
			task{Do: runSteps, Steps: 3, Jobs: 1, Concurrency: 1}),
	}
}

func restateRow(c claim, flows task) row {
	c.Work, c.Peer, c.Durable = "TypeScript SDK, "+c.Work, "Restate, fsync", true
	return row{
		claim: c,
		ours:  flows.on(fitzServer, withBacklog(fitzBacklog, restateProgram.worker("fitz", stockQueue))),
		peer:  flows.on(restateServer, withoutBacklog(restateProgram.worker("restate", stockName))),
	}
}
