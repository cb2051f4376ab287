package main

import (
	"errors"
	"time"
)

const (
	besideRate   = 8000 // appends a second
	besideRounds = 12.5 // times the usual round
	probePause   = time.Millisecond
)

func besideRows() []row {
	return []row{{
		claim: claim{Name: "lease-beside", Work: "p99 of a lease pair during 8,000 synced appends a second", Peer: redisSynced,
			Operation: "append", Timed: true, Tail: true, Durable: true, Load: besideRate},
		ours: on(fitzServer, leaseBeside((*bench).dialFitz, appendFitz)),
		peer: on(flushing+redisServer, leaseBeside((*bench).dialRedis, addRedis)),
	}}
}

// procsRows show what the broker's second Go processor costs on one core. Only writes bring it in.
func procsRows() []row {
	return []row{{
		claim:  claim{Name: "procs-kv", Peer: "Fitz, GOMAXPROCS=1"},
		sameAs: "kv-put-64", peer: on(oneProcServer, writing(putFitz, crowd, 1)),
	}}
}

// leaseBeside times one lease pair after the other while a crowd appends at besideRate. Only the
// appends count as operations, so that a round records the rate that they reached.
func leaseBeside[L locker](dial func(*bench, *server) (L, error), appends writerDialer) loader {
	return func(b *bench, s *server) (*load, error) {
		l, writersErr := writing(appends, crowd, 1)(b, s)
		c, err := dial(b, s)
		if err := errors.Join(writersErr, err); err != nil {
			return nil, err
		}
		pair, err := pairs(1)(c, sdkRoute)
		l.delays, l.least = new(delays), b.times(besideRounds)
		l.steps = append(paced(l.steps, crowd*time.Second/besideRate), func() (int, error) {
			time.Sleep(probePause)
			began := time.Now()
			_, err := pair()
			// A slow pair also counts for the pairs that were due meanwhile (coordinated omission).
			for took := time.Since(began); took > 0; took -= probePause {
				l.delays.note(took)
			}
			return 0, err
		})
		return l, err
	}
}

// paced returns steps that each run once in an interval, evenly spread. A late step catches up,
// but not with the pause between two rounds.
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
