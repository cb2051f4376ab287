package queue_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/broker/store/storetest"
)

func TestSuccessorWithItsSendersKeyIsLogged(t *testing.T) {
	var log bytes.Buffer
	w := world{storetest.New(t, storetest.Options{Memory: true, Log: slog.New(slog.NewTextHandler(&log, nil))}), t}
	const line = `msg="a send is a duplicate of a job that its client is running" family=1 route=` + jobs + " id=1 "
	s := w.stepper()
	s.send(unique("January", "ada"))
	s.send(unique("January", "ada"))
	d := s.next()
	w.stepper().send(unique("January", "ada"))
	equal(t, strings.Count(log.String(), line), 0)

	s.send(unique("February", "ada"))
	s.send(unique("February", "ada"))
	equal(t, strings.Count(log.String(), line), 1)

	successor := s.send(replacing("February", "ada"))
	s.settle(outcome(d, complete, ""))
	equal(t, s.next().MessageID, successor)
}

func TestSuccessorInTheCompletingCommitKeepsANewerJob(t *testing.T) {
	s := world{storetest.New(t, storetest.Options{Memory: true}), t}.stepper()
	s.send(unique("gold", "ada"))
	s.commit(completePart(s.next(), true), sendPart(unique("gold again", "ada")))
	d := s.next()
	equal(t, string(d.Body), "gold again")

	s.send(replacing("basic", "ada"))
	s.commit(completePart(d, true), sendPart(unique("gold once more", "ada")))
	equal(t, string(s.next().Body), "basic")
}
