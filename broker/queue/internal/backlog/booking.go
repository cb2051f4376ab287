package backlog

import (
	"slices"

	"github.com/fitzwire/fitz/broker/queue/internal/admission"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file has the room that running jobs have booked for values whose size is not known yet. A booking lasts
// until its value is stored, or the reservation ends.

// Booking is the room for one value.
type Booking struct {
	Step string // empty for the job's result
	Flow uint64 // the id of the flow's first job
	admission.Amount
}

// Book adds a booking to the job's reservation, if it has one.
func (j *Job) Book(b Booking) {
	j.Note(func(run *Run) {
		run.Bookings = append(run.Bookings, b)
		j.Queue.countBooking(b, 1)
	})
}

// HasBooked reports whether a step has a booking.
func (j *Job) HasBooked(step string) bool { return j.findBooking(step) >= 0 }

func (j *Job) findBooking(step string) int {
	return slices.IndexFunc(j.Run().Bookings, func(b Booking) bool { return b.Step == step })
}

// Unbook removes the booking of a step, and reports whether there was one.
func (j *Job) Unbook(step string) bool {
	at := j.findBooking(step)
	if at >= 0 {
		j.Note(func(run *Run) {
			j.Queue.countBooking(run.Bookings[at], -1)
			run.Bookings = slices.Delete(run.Bookings, at, at+1)
		})
	}
	return at >= 0
}

// endRun forgets the notes and the bookings of a reservation.
func (b *Backlog) endRun(j *Job) {
	for _, booking := range b.runs[j].Bookings {
		j.Queue.countBooking(booking, -1)
	}
	delete(b.runs, j)
}

func (q *Queue) countBooking(booking Booking, sign int64) {
	b, amount := q.backlog, booking.Times(sign)
	q.stats.BookedRows += amount.Rows
	b.totals.Booked = b.totals.Booked.Plus(amount)
	if sum := b.booked[booking.Flow].Plus(amount); sum == (admission.Amount{}) {
		delete(b.booked, booking.Flow)
	} else {
		b.booked[booking.Flow] = sum
	}
}

// BookedBy returns what the running jobs of a flow have booked.
func (b *Backlog) BookedBy(flow uint64) admission.Amount { return b.booked[flow] }

// valuesPerWindow is how many values a queue stores before it begins to forget the size of an earlier one. Without
// that, one large value would lower its concurrency near a limit for good.
const valuesPerWindow = 256

// valueSizes has the largest of a queue's values in the present window, and in the one before.
type valueSizes struct{ count, largest, earlier int32 }

// NoteValue records the size of a value or a needed result that the queue has stored. q may be nil.
func (q *Queue) NoteValue(bytes int) {
	if q == nil {
		return
	}
	if q.values.count == valuesPerWindow {
		q.values = valueSizes{earlier: q.values.largest}
	}
	q.values.count++
	q.values.largest = max(q.values.largest, int32(bytes))
}

// ExpectedValue returns the largest recent size that NoteValue has recorded, or before the first the largest possible one.
func (q *Queue) ExpectedValue() int64 {
	if q.values.count == 0 {
		return bounds.QueueValueBytesMax
	}
	return int64(max(q.values.largest, q.values.earlier))
}
