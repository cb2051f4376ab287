package main

import (
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// The schedule of format 2 that has a queue. It is due once a year, in the minute of the workload's only occurrence.
const (
	yearlySchedule = "schedule://acme/app/main/yearly"
	yearlyZone     = "Asia/Kathmandu"
	scheduledQueue = jobQueues + "scheduled"
)

func (f *facts) addTarget(s wire.ScheduleInfo) {
	f.add("schedule %s zone %s queue %s policy %d misses %d next due %s", show(s.Route), s.TimeZone, show(s.Queue),
		uint8(s.Missed), s.Misses, time.UnixMilli(int64(s.NextAt)).UTC().Format(time.RFC3339))
}

// defineYearly creates the schedule with a queue.
func (f *family) defineYearly(due time.Time) {
	local := due.In(must(time.LoadLocation(yearlyZone)))
	cron, payload := local.Format("4 15 2 Jan ?"), f.text("scheduled")
	f.call(wire.TypeScheduleDefine, &wire.ScheduleDefineRequest{
		Route: yearlySchedule, Cron: cron, Payload: payload, TimeZone: yearlyZone, HasTimeZone: true,
		Queue: scheduledQueue, HasQueue: true, Missed: wire.ScheduleMissedPolicyAll, HasMissed: true,
	}, nil)
	f.schedules[yearlySchedule] = wire.ScheduleEntry{
		Route: yearlySchedule, Cron: fmt.Sprintf("CRON_TZ=%s %s", yearlyZone, cron), Payload: payload,
	}
}

// awaitYearly waits for the job of that schedule. Only its id is taken from the broker.
func (f *family) awaitYearly(due time.Time) {
	var page wire.QueuePeekReply
	await("a scheduled job", func() bool {
		f.call(wire.TypeQueuePeek, &wire.QueuePeekRequest{Route: scheduledQueue}, &page)
		return len(page.Messages) > 0
	})
	info := wire.QueueMessageInfo{ID: page.Messages[0].ID, Body: f.text("scheduled"), Headers: []wire.QueueHeader{
		{Key: "fitz-due", Value: due.Format(time.RFC3339)}, {Key: "fitz-schedule", Value: yearlySchedule},
	}}
	f.jobs = append(f.jobs, &job{scheduledQueue, [2]wire.QueueMessageInfo{info, info}})
	f.send("queue://acme/app/completed", f.text("has the highest id"), 0)
	f.complete("queue://acme/app/completed")
}

// describeYearly adds what the schedule's claim implies: its next due time is a year after the job's.
func (f *family) describeYearly(out *facts, due time.Time) {
	out.addTarget(wire.ScheduleInfo{
		Route: yearlySchedule, TimeZone: yearlyZone, Queue: scheduledQueue, Missed: wire.ScheduleMissedPolicyAll,
		NextAt: uint64(due.In(must(time.LoadLocation(yearlyZone))).AddDate(1, 0, 0).UnixMilli()),
	})
}
