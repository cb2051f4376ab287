package main

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestValueOutlivesTheBroker(t *testing.T) {
	t.Parallel()
	m := newMortal(t, "broker")
	watch := m.start("kv watch kv://acme/config/web")
	watch.messages.line("fitz: subscribed")
	m.ok("kv put kv://acme/config/web colour blue", "")
	watch.next("kv://acme/config/web put colour blue")
	m.kill()
	m.steps(
		step{line: "kv get kv://acme/config/web colour", out: "blue\n"},
		step{line: "kv del kv://acme/config/web colour", message: "in tenant 1"},
	)
	watch.next("kv://acme/config/web del colour")
	watch.signal(os.Interrupt)
	watch.end(exitOK)
}

func TestLinesOfAStreamOutliveTheBroker(t *testing.T) {
	t.Parallel()
	const lines = 100_000
	m := newMortal(t, "broker")
	reader := m.start("stream read stream://demo/** --follow")
	writer := m.start("stream append stream://demo/log/a --lines")
	killed := make(chan struct{})
	go func() {
		_, _ = writer.input.WriteString(numbers(1, lines-1)) // what is missing is noticed below
		select {
		case <-killed: // so that the writer has something left, however fast it is
		case <-t.Context().Done():
		}
		_, _ = writer.input.WriteString(numbers(lines, lines))
	}()
	for i := 1; i <= lines; i++ {
		if reader.next(strconv.Itoa(i)); i == lines/10 {
			m.kill()
			close(killed)
		}
	}
	writer.end(exitOK)
	m.ok("stream append stream://demo/log/b end --expect 0", "")
	reader.next("end")
	reader.signal(os.Interrupt)
	reader.end(exitOK)
}

func TestMessagesOutliveTheBroker(t *testing.T) {
	t.Parallel()
	m := newMortal(t, "broker")
	worker := m.start("queue work queue://demo/jobs/mail -- cat")
	sender := m.start("queue send queue://demo/jobs/mail --lines")
	seen := map[string]bool{}
	await := func(count int) {
		for len(seen) < count {
			seen[worker.line("")] = true
		}
	}
	sender.write(numbers(1, 40))
	await(10)
	m.kill()
	sender.write(numbers(41, 80))
	await(50)
	m.kill()
	sender.write(numbers(81, 100))
	sender.end(exitOK)
	await(100)
	if got, want := slices.Sorted(maps.Keys(seen)), slices.Sorted(strings.FieldsSeq(numbers(1, 100))); !slices.Equal(got, want) {
		t.Errorf("handled %q", got)
	}
	worker.signal(syscall.SIGTERM)
	worker.end(exitOK)
}

func TestScheduleOutlivesTheBroker(t *testing.T) {
	t.Parallel()
	m := newMortal(t, "broker:manual")
	m.ok("schedule create schedule://demo/ops/report/run *~*~*~*~* now", "")
	watch := m.start("schedule watch schedule://demo/** --count 2")
	runner := m.start("schedule watch schedule://demo/** -- sh -c cat;~echo~\"~$FITZ_ROUTE~$FITZ_DUE\";~exit~3")
	for _, ready := range []string{"fitz: subscribed", "fitz: gap"} {
		watch.messages.line(ready)
		runner.messages.line(ready)
		m.broker.signal(tick)
		watch.next("schedule://demo/ops/report/run now")
		runner.next("now schedule://demo/ops/report/run " + m.wall.UTC().Truncate(time.Minute).Add(time.Minute).Format(time.RFC3339))
		runner.messages.line("fitz: schedule://demo/ops/report/run: exit status 3")
		m.wall = m.wall.Add(time.Minute)
		m.kill()
	}
	watch.end(exitOK)
	runner.signal(os.Interrupt)
	runner.end(exitOK)
}
