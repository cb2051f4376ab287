package main

// stepsRow compares Python flows of ten steps with DBOS, from their start to their durable result.
func stepsRow() row {
	flows := task{Do: runFlows, Jobs: crowd}
	return row{
		claim: claim{
			Name: "flow-steps", Work: "Python SDK, flows of 10 steps, 64 at once", Peer: "DBOS on PostgreSQL, fsync",
			Operation: "flow", Durable: true,
		},
		ours: flows.on(fitzServer, withBacklog(fitzBacklog, flowProgram.worker("fitz", stockQueue))),
		peer: flows.on(postgresServer, withoutBacklog(flowProgram.worker("dbos", "flows"))),
	}
}
