package main

import "github.com/fitzwire/fitz/generated/go/wire"

const statesQueue = "queue://acme/states/main"

func (s site) dialStates() *client {
	return s.dialWith(controlFamily,
		wire.CapLifecycle|wire.CapOneRequest|wire.CapJobControl|wire.CapJobSteering|wire.CapJobStates)
}

func (f *facts) addGroupLimits(burst, maxWaiting uint32) {
	f.add("group burst %d max waiting %d", burst, maxWaiting)
}

// addJobState takes the jobs that a job waits for.
func (f *facts) addJobState(id uint64, superseded bool, heldBy ...uint64) {
	f.add("job %d superseded %t waits for %v", id, superseded, heldBy)
}

// writeStates stores the marks of format 14: a superseded dead letter, and a correction that has taken the place of
// another in front of a job. It returns the facts.
func writeStates(s site) []string {
	c, out := s.dialStates(), facts{number: controlFamily}
	defer c.close()
	send := func(group, key string) uint64 {
		var reply wire.QueueEnqueueReply
		c.call(wire.TypeQueueEnqueue, &wire.QueueEnqueueRequest{
			Route: statesQueue, Group: group, HasGroup: true, Unique: key, HasUnique: true, Replace: true, HasReplace: true,
		}, &reply)
		return reply.MessageID
	}
	c.call(wire.TypeQueueConfigure, &wire.QueueConfigureRequest{
		Route: statesQueue, HoldOnDead: true, HasHoldOnDead: true, GroupRate: 1000, HasGroupRate: true,
		GroupBurst: 7, HasGroupBurst: true, GroupMaxWaiting: 9, HasGroupMaxWaiting: true,
	}, nil)
	out.addGroupLimits(7, 9)
	out.addJobState(send(steeredDeadGroup, "paid"), true)
	c.settle(statesQueue, wire.QueueOutcomeReject, 0, "declined")
	send(steeredDeadGroup, "paid")
	c.settle(statesQueue, wire.QueueOutcomeComplete, 0, "")
	dead, ship := send(steeredDeadGroup, "pay"), send(steeredDeadGroup, "ship")
	c.settle(statesQueue, wire.QueueOutcomeReject, 0, "declined")
	correction := send(steeredDeadGroup, "pay")
	out.addJobState(dead, false)
	out.addJobState(ship, false, dead, correction)
	out.addJobState(correction, false)
	return out.lines
}
