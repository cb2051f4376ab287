package queue

import (
	"fmt"
)

// StepIndex summarizes the steps of the first family.
func (d *Domain) StepIndex() (summary string) {
	f := d.Mailbox(1).Family
	f.Do(func() {
		steps, outcomes := f.Flows.Counts()
		summary = fmt.Sprintf("%d jobs in %d queues, %d steps, %d outcomes, %d bytes, waits %v, chores %t",
			field(f.Flows, "nodes").Len(), field(f.Flows, "queues").Len(), steps, outcomes, f.Flows.Bytes(),
			f.Flows.AllWaits(), f.Flows.HasChores())
	})
	return summary
}

// BytesOf returns what a queue of the first family counts for queue_bytes_max.
func (d *Domain) BytesOf(path string) (bytes int64) {
	d.Look(1, func(f *family) { bytes = f.BytesOf(f.Jobs.Queue(path)) })
	return bytes
}
