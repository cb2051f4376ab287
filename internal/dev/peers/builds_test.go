package main

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestMalformedBuildsAreRejected(t *testing.T) {
	self := os.Args[0]
	for list, want := range map[string]string{
		"fitzd": "NAME=PROGRAM", "=" + self: "NAME=PROGRAM", "a=./missing": "no such file", "a=" + self + ",a=" + self: "two builds",
	} {
		if err := new(options).addBuilds(list); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", list, err, want)
		}
	}
}

func TestBuildsAlternateWithThePeer(t *testing.T) {
	var turns []string
	noting := func(name string) (*load, error) {
		return oneStep(nil, func() (int, error) { turns = append(turns, name); return 1, nil }), nil
	}
	b := &bench{ctx: t.Context(), options: &options{rounds: 2, builds: []namedBuild{{"a", "old"}, {"b", "new"}}}}
	_, _, err := b.compareBuilds(row{
		ours: func(b *bench) (*load, error) { return noting(b.broker) },
		peer: func(*bench) (*load, error) { return noting("peer") },
	})
	const warmUp = "peer old new "
	if got := strings.Join(turns, " "); err != nil || got != warmUp+"peer old new new old peer" {
		t.Error(got, err)
	}
}

func TestLineOfABuildCountsItsDeferredWork(t *testing.T) {
	side := func(name string, rate float64) *contender {
		one := round{Figure: rate, Operations: 1000, Wall: time.Second, Server: time.Second, deferred: 2 * time.Second}
		return &contender{name: name, rounds: rounds{one}}
	}
	var out strings.Builder
	err := printBuilds(&out, claim{}, side("peer", 8), []*contender{side("old", 2), side("new", 4)})
	const want = "new 4/s ±0 % 0.50 (0.50 to 0.50) 2.00 (2.00 to 2.00) 3 ms (3 ms to 3 ms)"
	if err != nil || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
		t.Error(out.String(), err)
	}
}
