package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// probePause is the time between two passes through the other domains.
const probePause = 2 * time.Millisecond

// A domainLoad is the work with which a domain fills the machine, and that whose first step is its probe.
type domainLoad struct {
	name        string
	fill, probe func(*bench, *server) (*load, error)
}

func domainLoads() []domainLoad {
	leases, messages := lockers((*bench).dialFitz, pairs(1)), working(dialFitzQueue)
	return []domainLoad{
		{"lease", leases, leases},
		{"notice", inBursts(dialFitzTopic, connections), oneByOne(dialFitzTopic)},
		{"rpc", calling(fitzWorker, fitzCaller, connections), calling(fitzWorker, fitzCaller, 1)},
		{"kv", writing(putFitz, crowd, 1), writing(putFitz, 1, 1)},
		{"queue", messages, messages},
		{"stream", writing(appendFitz, crowd, 1), writing(appendFitz, 1, 1)},
		{"schedule", writing(defineFitz, crowd, 1), writing(defineFitz, 1, 1)},
	}
}

// defineFitz replaces one definition again and again.
func defineFitz(b *bench, s *server, name string) (writer, error) {
	c, err := b.dialFitz(s)
	route := "schedule://bench/jobs/" + name + "/run"
	return func(number, _ int) error {
		_, err := c.call(wire.TypeScheduleCreate, &wire.ScheduleCreateRequest{Route: route, Cron: "0 0 1 1 *", Payload: record(number)})
		return err
	}, err
}

func besideRows() (rows []row) {
	for _, d := range domainLoads() {
		n := &neighbour{domainLoad: d}
		rows = append(rows, row{
			claim: claim{Name: "beside-" + d.name, Work: "p99 under load on " + d.name, Peer: "Fitz, CPU burner", Operation: "pass",
				Timed: true, Tail: true, Target: 2, Guarantees: "The worst of the six; [all of them](#beside-a-busy-domain) are below."},
			ours: on(fitzServer, n.inBroker), peer: on(fitzServer, n.asBurner),
		})
	}
	return rows
}

// A neighbour is the load of one domain at half the rate at which it fills the machine. inBroker measures it for asBurner.
type neighbour struct {
	domainLoad
	clients  int
	interval time.Duration // between the steps of a client
	cost     time.Duration // of a step in the server
}

func (n *neighbour) inBroker(b *bench, s *server) (*load, error) {
	l, err := n.fill(b, s)
	if err != nil {
		return nil, err
	}
	for i, s := range l.steps {
		l.steps[i] = counted(s, 1)
	}
	l.lead = b.round
	full, err := b.turn(l, claim{})
	if err != nil {
		return nil, err
	}
	n.clients = len(l.steps)
	n.interval = 2 * full.Wall * time.Duration(n.clients) / time.Duration(full.Operations)
	l.steps = paced(l.steps, n.interval)
	half, err := b.turn(l, claim{})
	if err != nil {
		return nil, err
	}
	n.cost = half.Server / time.Duration(half.Operations)
	b.remark = fmt.Sprintf("%s/s of %s/s, %s of the core", count(half.Figure), count(full.Figure), percent(rounds{half}.ServerBusy()))
	return n.probed(b, s, l.steps)
}

// asBurner has as many clients ask a burner as often for as much processor time.
func (n *neighbour) asBurner(b *bench, s *server) (*load, error) {
	burner, err := b.start(burnServer)
	if err != nil {
		return nil, err
	}
	steps, err := many(n.clients, func(int) (step, error) {
		c, err := b.dial(burner)
		return func() (int, error) {
			c.out = binary.BigEndian.AppendUint64(c.out, uint64(n.cost))
			return 1, errors.Join(c.flush(), c.expectLine("\n"))
		}, err
	})
	if err != nil {
		return nil, err
	}
	return n.probed(b, s, paced(steps, n.interval))
}

// probed returns the load that times one operation of each other domain in turn, while the steps of the neighbour run.
func (n *neighbour) probed(b *bench, s *server, beside []step) (*load, error) {
	var names []string
	var probes []step
	for _, d := range domainLoads() {
		if d.name == n.name {
			continue
		}
		l, err := d.probe(b, s)
		if err != nil {
			return nil, err
		}
		names, probes = append(names, d.name), append(probes, l.steps[0])
	}
	l := &load{server: s, delays: delays{}, least: tailRounds * b.round}
	for _, s := range beside {
		l.steps = append(l.steps, counted(s, 0))
	}
	l.steps = append(l.steps, func() (int, error) {
		time.Sleep(probePause)
		var pass time.Duration
		took := make([]time.Duration, len(probes))
		for i, probe := range probes {
			began := time.Now()
			if _, err := probe(); err != nil {
				return 0, fmt.Errorf("%s: %w", names[i], err)
			}
			took[i] = time.Since(began)
			pass += took[i]
		}
		for range 1 + pass/probePause { // a slow pass also counts for those that it has kept from being made
			for i, name := range names {
				l.delays.note(name, took[i])
			}
		}
		return 1, nil
	})
	return l, nil
}

// counted returns a step that counts as n operations.
func counted(s step, n int) step {
	return func() (int, error) {
		_, err := s()
		return n, err
	}
}

// paced returns steps that each run once in an interval, evenly spread. One that is late catches up, but not with the time between turns.
func paced(steps []step, interval time.Duration) (slower []step) {
	for i, s := range steps {
		var due, returned time.Time
		slower = append(slower, func() (int, error) {
			if time.Since(returned) >= pollInterval {
				due = time.Now().Add(interval * time.Duration(i) / time.Duration(len(steps)))
			}
			time.Sleep(time.Until(due))
			n, err := s()
			due, returned = due.Add(interval), time.Now()
			return n, err
		})
	}
	return slower
}

// burner returns a server whose requests are amounts of processor time. It answers one when its process has used the sum of all so far,
// so that the work of reading and writing is a part of that.
func burner() (func(net.Conn), error) {
	start, err := cpuTime(os.Getpid())
	owed := make(chan time.Duration, 1)
	owed <- start
	return func(c net.Conn) {
		defer c.Close()
		var request [8]byte
		for err := error(nil); err == nil; _, err = io.WriteString(c, "\n") {
			if _, err = io.ReadFull(c, request[:]); err != nil {
				return
			}
			sum := <-owed + time.Duration(binary.BigEndian.Uint64(request[:]))
			owed <- sum
			for used := time.Duration(0); used < sum; {
				if used, err = cpuTime(os.Getpid()); err != nil {
					return
				}
			}
		}
	}, err
}
