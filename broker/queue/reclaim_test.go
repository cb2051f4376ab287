package queue_test

import (
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

//
func TestEmptyQueuesMakeRoomAtTheLimitOfQueues(t *testing.T) {
	const third, fourth, fifth = "queue://r/a/third", "queue://r/a/fourth", "queue://r/a/fifth"
	w := inMemory(t, func(l *bounds.Limits) { l.QueuesPerFamilyMax = 2 })
	s := w.session()
	s.enqueue(jobs, "a")
	s.enqueue(mail, "b")
	equal(t, s.try(third, "c", 0), wire.CodeQueueFull)
	a, b := s.reserve(jobs, 1, 0).gets("a")[0], s.reserve(mail, 1, 0).gets("b")[0]
	equal(t, s.complete(b), 0)
	equal(t, s.complete(a), 0)

	s.enqueue(third, "c")
	equal(t, s.complete(b), wire.CodeQueueNotFound) // it was empty first
	equal(t, s.complete(a), wire.CodeQueueMessageNotFound)

	s.enqueue(jobs, "in use again")
	equal(t, s.try(fourth, "d", 0), wire.CodeQueueFull)
	equal(t, s.complete(s.reserve(jobs, 1, 0).gets("in use again")[0]), 0)

	parked := w.session().reserve(jobs, 1, 30)
	s.enqueue(fourth, "d")
	equal(t, s.try(fifth, "e", 0), wire.CodeQueueFull)
	equal(t, s.complete(s.reserve(fourth, 1, 0).gets("d")[0]), 0)
	s.enqueue(jobs, "for the worker that waits")
	parked.gets("for the worker that waits")
}
