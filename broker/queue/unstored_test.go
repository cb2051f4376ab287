package queue_test

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/store/storetest"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file tests that finished work is not repeated while storage has no room for it.

//
func TestRejectedCompletionKeepsItsReservationAndItsFile(t *testing.T) {
	w, s := keeping(t, nil)
	s.send(plain("small", "large")...)
	both := s.take(2, "small large")
	completions := []settlement{outcome(both[0], complete, ""), withFile(both[1], s.large("invoice"))}
	w.Exhaust(true)
	for range sweptAfter / (10 * time.Second) {
		equal(t, s.beginSettle(completions...).Result(nil), wire.CodeQueueFull)
		w.Advance(10 * time.Second)
	}
	w.Exhaust(false)
	w.historian().take(2, "")
	s.settle(completions...)
	equal(t, s.wordIn(s.record(both[1].MessageID).ResultFile), "invoice")
	w.Check()
}

//
func TestResultsOfStepsWaitForAFullDiskInTheirOrder(t *testing.T) {
	w, s, d := startFlow(t, nil)
	s.keep(d, 30)
	w.Exhaust(true)
	charge, ship := s.beginSet(d.MessageID, "charge", "paid"), s.beginFail(d, "ship", "charge")
	mail := s.beginSet(d.MessageID, "mail", "sent")
	w.Advance(10 * time.Second)
	equal(t, charge.Answered() || ship.Answered() || mail.Answered(), false)
	resent := s.beginSet(d.MessageID, "charge", "paid")
	equal(t, charge.Result(nil), wire.CodeQueueFull)

	w.Exhaust(false)
	w.Advance(time.Second)
	equal(t, [3]wire.Code{resent.Result(nil), ship.Result(nil), mail.Result(nil)}, [3]wire.Code{})
	steps := w.historian().listSteps(&wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID})
	equal(t, len(steps), 3)
	equal(t, [3]string{string(steps[0].Value), steps[1].Name, string(steps[2].Value)}, [3]string{"paid", "ship", "sent"})
	w.Check()
}

//
func TestNextRunSeesTheValueThatWaitedForAFullDisk(t *testing.T) {
	w, s, d := startFlow(t, nil)
	w.Exhaust(true)
	s.beginSet(d.MessageID, "charge", "paid")
	s.end()
	w.Exhaust(false)
	next := w.historian()
	equal(t, len(next.listSteps(&wire.QueueStepsRequest{Route: jobs, MessageID: next.next().MessageID})), 1)
}

//
func TestValuesThatWaitForAFullDiskAreLimited(t *testing.T) {
	w, s, d := startFlow(t, func(l *bounds.Limits) { l.StoragePendingBytesMax = 10_000 })
	s.keep(d, 30)
	idle, value := s.send(plain("idle")...), string(make([]byte, 10_000))
	w.Exhaust(true)
	equal(t, s.beginSet(idle, "signal", "v").Result(nil), wire.CodeQueueFull)
	first := s.beginSet(d.MessageID, "first", value)
	equal(t, s.beginSet(d.MessageID, "second", value).Result(nil), wire.CodeQueueFull)

	for range bounds.CommandDeadlineQueueMs/10_000 + 1 {
		w.Advance(10 * time.Second)
		s.keep(d, 30)
	}
	equal(t, first.Result(nil), wire.CodeQueueFull)
	second := s.beginSet(d.MessageID, "second", value)
	w.Exhaust(false)
	w.Advance(time.Second)
	equal(t, second.Result(nil), 0)
	equal(t, len(w.historian().listSteps(&wire.QueueStepsRequest{Route: jobs, MessageID: d.MessageID})), 1)
}

// after attachment.full a worker would complete its job without the result.
func TestUploadOfAValueWithoutRoomIsToBeRepeated(t *testing.T) {
	w, s := keeping(t, nil)
	var begun wire.AttachmentCreateReply
	equal(t, s.Call(wire.TypeAttachmentCreate, &wire.AttachmentCreateRequest{Route: jobs, Value: true, HasValue: true}, &begun), 0)
	payload := make([]byte, 20_000)
	w.Exhaust(true)
	equal(t, s.Send(wire.TypeAttachmentWrite, storetest.Block(begun.Key, payload, 0)).Wait(nil), wire.CodeAttachmentBusy)
	_, ofValue := s.tryValue(payload)
	_, ofBody := s.TryUpload(payload)
	equal(t, [2]wire.Code{ofValue, ofBody}, [2]wire.Code{wire.CodeAttachmentBusy, wire.CodeAttachmentFull})
}

//
func TestResultThatWasUploadedBeforeARestartNeedsNoRoom(t *testing.T) {
	w, s := keeping(t, func(l *bounds.Limits) { l.AttachmentFamilyBytesMax = 15_000 })
	s.send(plain("order")...)
	completion := withFile(s.next(), s.large("invoice"))
	w.Restart(0)
	s = w.historian()
	s.settle(completion)
	equal(t, s.record(completion.MessageID).State, wire.QueueJobStateCompleted)
}
