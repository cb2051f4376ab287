package admission_test

import (
	"testing"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// soft returns a limit of 1000 with a spare of 250 and a grace of 400.
func soft(used, held int64) admission.Limit {
	return admission.Limit{Size: 1000, Spare: 250, Grace: 400, Used: used, Held: held}
}

// hard returns a disk of 1500 with the same spare.
func hard(held int64) admission.Limit { return admission.Disk(held, 1500-held, 0, 0) }

func loaded(l admission.Limit, backlog int64) admission.Limit {
	l.Loaded = backlog
	return l
}

func started(own int64, rank admission.Rank) admission.Flow {
	return admission.Flow{Own: own, Started: true, Rank: rank}
}

// Each row has the largest need that is admitted, or -1 if there is none.
func TestAdmitGrantsExactlyTheRoomOfEachKind(t *testing.T) {
	const other, second, largest = admission.Other, admission.Second, admission.Largest
	var fresh admission.Flow
	for _, c := range []struct {
		name  string
		kind  admission.Kind
		flow  admission.Flow
		limit admission.Limit
		most  int64
	}{
		{"a send stops at the limit", admission.Send, fresh, soft(900, 0), 100},
		{"a send counts what flows hold", admission.Send, fresh, soft(1001, 800), -1},

		{"a follow-up gets one spare more", admission.FollowUp, fresh, soft(1200, 0), 50},
		{"a follow-up leaves its queue within the spare", admission.FollowUp, admission.Flow{Own: 240}, soft(1000, 0), 10},
		{"a follow-up ignores what flows hold", admission.FollowUp, fresh, soft(1700, 500), 50},
		{"a follow-up counts from the backlog of a start", admission.FollowUp, fresh, loaded(soft(5200, 0), 5000), 50},

		{"a repeated send gets the spare in any queue", admission.Repeated, admission.Flow{Own: 1000}, soft(1100, 0), 150},

		{"a record gets half of the spare", admission.Record, fresh, soft(1100, 0), 25},
		{"a record ignores what flows hold", admission.Record, fresh, soft(1600, 500), 25},
		{"a record takes the place of its job", admission.Record, admission.Flow{Own: 40}, soft(9000, 0), 40},
		{"a record stops at the end of the disk", admission.Record, admission.Flow{Own: 40}, hard(1490), 10},

		{"all flows share the first spare", admission.Work, started(600, other), soft(1100, 900), 150},
		{"a backlog beyond the limit counts only up to it", admission.Work, started(100, other), soft(9000, 100), 150},
		{"a new flow gets a whole spare while the first one lasts", admission.Work, fresh, soft(1249, 900), 250},
		{"no flow starts after the first spare", admission.Work, admission.Flow{Rank: largest}, soft(1251, 900), -1},
		{"a flow grows to its spare if the others leave it that", admission.Work, started(100, other), soft(1350, 900), 150},
		{"a flow waits if the others have taken more", admission.Work, started(100, other), soft(1351, 900), -1},
		{"the largest flow gets the grace after any overshoot", admission.Work, started(100, largest), soft(9000, 8000), 550},
		{"the largest flow uses what the others have left", admission.Work, started(800, largest), soft(1800, 800), 100},
		{"the second flow shares the grace", admission.Work, started(100, second), soft(1600, 900), 50},

		{"an unasked value needs no rank", admission.Unasked, started(100, other), soft(1800, 900), 100},
		{"an unasked value is limited too", admission.Unasked, started(100, other), soft(1901, 901), -1},

		{"a disk keeps a spare for one flow", admission.Work, started(100, other), hard(1350), 150},
		{"a disk has no grace for the second flow", admission.Work, started(10, second), hard(1350), -1},
		{"the largest flow stops at the end of the disk", admission.Work, started(10, largest), hard(1450), 50},
		{"an unasked value leaves the last spare of a disk", admission.Unasked, started(10, other), hard(1450), -1},
	} {
		if c.most >= 0 && !admission.Admit(c.kind, c.most, c.flow, c.limit) {
			t.Errorf("%s: %d is rejected", c.name, c.most)
		}
		if admission.Admit(c.kind, c.most+1, c.flow, c.limit) {
			t.Errorf("%s: %d is admitted", c.name, c.most+1)
		}
	}
}

func TestBookingIsAtMostTheRestOfTheSpare(t *testing.T) {
	for _, c := range []struct {
		name                string
		limit               admission.Limit
		expected, own, want int64
	}{
		{"a small value", soft(0, 0), 30, 100, 30},
		{"a large value", soft(0, 0), 9000, 100, 150},
		{"a flow beyond its spare", soft(0, 0), 30, 300, 0},
		{"an empty disk", hard(0), 9000, 100, 150},
		{"what a disk has left", hard(1400), 9000, 100, 100},
		{"a full disk", hard(1600), 9000, 100, 0},
	} {
		if got := c.limit.Booking(c.expected, c.own, 0); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestSpareIsAQuarterUnlessItIsConfigured(t *testing.T) {
	for _, c := range []struct{ size, configured, want int64 }{
		{1000, 0, 250}, {1, 0, 1}, {1 << 50, 0, bounds.QueueFlowSpareBytesMax}, {1000, 7, 7}, {1000, 5000, 5000},
	} {
		if got := admission.Spare(c.size, c.configured); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestDiskContainsBothSpares(t *testing.T) {
	for _, c := range []struct{ held, free, exclusive, configured, spare int64 }{
		{0, 1500, 0, 0, 250}, {1600, -100, 0, 0, 250}, {0, 1500, 0, 100, 100}, {0, 1500, 0, 5000, 750}, {0, 1500, 1000, 0, 500},
		{0, 0, 0, 0, 0}, {0, -100, 1000, 0, 0},
	} {
		if l := admission.Disk(c.held, c.free, c.exclusive, c.configured); l.Spare != c.spare || l.Size+2*l.Spare != c.held+c.free {
			t.Errorf("%+v: got %+v", c, l)
		}
	}
}

func TestAmountCountsInEachUnit(t *testing.T) {
	a := admission.Amount{Jobs: 1, Index: 10, Rows: 100, Files: 1000}
	a = a.Times(3).Plus(a.Times(-1))
	for unit, want := range map[admission.Unit]int64{
		admission.Jobs: 2, admission.Index: 20, admission.Rows: 200, admission.Files: 2000, admission.Stored: 2220,
	} {
		if got := a.In(unit); got != want {
			t.Errorf("unit %d: got %d, want %d", unit, got, want)
		}
	}
}
