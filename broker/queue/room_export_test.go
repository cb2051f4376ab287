package queue

import (
	"cmp"
	"fmt"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// RoomUse is what a family takes of its limits.
type RoomUse struct {
	Index, Held         int64 // bytes
	Jobs, Dead, Waiting int64 // the last ones wait for room
}

// RoomUse returns the zero value for a family that has had no request.
func (d *Domain) RoomUse(number uint32) (u RoomUse) {
	d.Look(number, func(f *family) {
		totals := f.Jobs.Totals()
		u.Index, u.Held = f.IndexBytes(), f.Flows.Held().In(admission.Stored)
		u.Dead, u.Waiting = int64(totals.Jobs[backlog.Dead]), int64(totals.WaitingForRoom)
		for _, q := range f.Jobs.Queues().All {
			u.Jobs += q.Depth()
		}
	})
	return u
}

// DescribeRoom lists the limits of a family, and what the jobs of its started flows wait for.
func (d *Domain) DescribeRoom(number uint32) (lines []string) {
	const most = 40
	d.Look(number, func(f *family) {
		for _, q := range f.Jobs.Queues().All {
			for _, j := range q.Jobs().Scan {
				if root := f.Flows.Root(j); len(lines) < most && f.hasStarted(j) {
					lines = append(lines, fmt.Sprintf("job %d of flow %d (rank %d, %+v): state %d, group %q, awaits %q, lacks %+v",
						j.ID, root.ID, f.rankOf(root, true), f.Flows.HeldBy(root), j.State(), j.Extras().Group, j.Awaits(), j.Shortage()))
				}
			}
		}
		for _, g := range f.gauges(nil, &backlog.Need{Amount: admission.Amount{Index: 1}, Stores: true}, 0) {
			lines = append(lines, fmt.Sprintf("%s: %+v", g.name, g.Limit))
		}
	})
	return lines
}

// RecountRoom compares the counters of admission with what the jobs, steps and reservations add up to.
func (d *Domain) RecountRoom() (err error) {
	var held int64
	for number := range d.Store.Families() {
		d.Look(number+1, func(f *family) {
			err = cmp.Or(err, recountBookings(f), recountFlows(f))
			held += f.Flows.Held().In(admission.Stored)
		})
	}
	return cmp.Or(err, differs("what the flows of all families hold", d.Budget.Flows().Stored, held))
}

func differs[T comparable](what string, counted, recounted T) error {
	if counted == recounted {
		return nil
	}
	return fmt.Errorf("the counter of %s is %+v, and a recount gives %+v", what, counted, recounted)
}

func recountBookings(f *family) (err error) {
	var total admission.Amount
	byFlow := map[uint64]admission.Amount{}
	for path, q := range f.Jobs.Queues().All {
		before := total.Rows
		for _, j := range q.Jobs().Scan {
			for _, b := range j.Run().Bookings {
				total, byFlow[b.Flow] = total.Plus(b.Amount), byFlow[b.Flow].Plus(b.Amount)
			}
		}
		err = cmp.Or(err, differs("the bookings in "+path, q.Stats().BookedRows, total.Rows-before))
	}
	for id, amount := range field(f.Jobs, "booked").Interface().(map[uint64]admission.Amount) {
		err = cmp.Or(err, differs(fmt.Sprint("the bookings of flow ", id), amount, byFlow[id]))
	}
	return cmp.Or(err, differs("all bookings", f.Jobs.Totals().Booked, total))
}

func recountFlows(f *family) (err error) {
	for id, n := range field(f.Flows, "nodes").Interface().(map[uint64]*flow.Node) {
		if n.Job != nil {
			err = cmp.Or(err, differs(fmt.Sprint("job ", id), f.Flows.HeldBy(n.Job), recountNode(n)))
		}
	}
	return err
}

func recountNode(n *flow.Node) (a admission.Amount) {
	addValue := func(size int) {
		a.Rows += int64(rows.RowBytes(size))
		if rows.IsLarge(size) {
			a.Files += int64(size)
		}
	}
	if j := n.Job; j != nil && j.Depth() > 0 {
		a = admission.Amount{Jobs: 1, Index: backlog.IndexCharge(j.Details), Rows: j.Charge()}
	}
	addValue(n.ResultBytes())
	if n.StepCount() > 0 {
		a.Index += flow.UnitCharge
	}
	for _, s := range n.Steps() {
		addValue(int(s.ValueBytes))
		if field(s, "packed").Bool() {
			a.Index += flow.PackedCharge(s.Name)
		} else {
			a.Index += int64(flow.UnitCharge*(1+len(s.Jobs()))+len(s.Name)) + flow.LinksCharge(s.Links())
		}
		for _, child := range s.Jobs() {
			if s.Children {
				a = a.Plus(recountNode(child))
			}
		}
	}
	return a
}
