package main

import (
	"fmt"
	"slices"
)

// durableRound is the least time of a round that writes to disk, so that compaction counts.
const durableRound = 7.5 // times the usual round

// A contender is one side of a group while it is measured.
type contender struct {
	name   string
	setup  setup
	load   *load
	rounds rounds
}

// compare measures a group of rows: Fitz, the last release and each row's peer take turns.
func (b *bench) compare(group []row) ([]result, error) {
	first := group[0]
	ours, released := &contender{name: "Fitz", setup: first.ours}, &contender{name: "Fitz " + releaseVersion}
	var peers []*contender
	for _, r := range group {
		peers = append(peers, &contender{name: r.Peer, setup: r.peer})
	}
	sides := []*contender{peers[0], ours} // Fitz runs next to its first peer and to the release
	if first.NoRelease == "" && b.release != noRelease {
		released.setup = withBroker(b.release, first.ours)
		sides = append(sides, released)
	}
	if b.profiles == "" {
		b.broker = b.fitzd
	}
	if err := b.alternate(append(sides, peers[1:]...), ours, first.claim); err != nil {
		return nil, err
	}
	results := make([]result, len(group))
	for i, r := range group {
		results[i] = result{claim: r.claim, Ours: r.figured(ours.rounds), Theirs: r.figured(peers[i].rounds), Released: r.figured(released.rounds)}
	}
	var err error
	if b.profiles != "" {
		results[0].Profiles, err = b.profile(first, ours.load)
	}
	return results, err
}

// alternate starts the sides and measures their rounds.
func (b *bench) alternate(sides []*contender, ours *contender, c claim) (err error) {
	for _, side := range sides {
		if side.load, err = side.setup(b); err == nil {
			err = b.warmUp(side.load, c)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", side.name, err)
		}
		if c.Durable {
			side.load.least = max(side.load.least, b.times(durableRound))
		}
	}
	for _, i := range order(len(sides), ours.load.rounds(b.rounds)) {
		one, err := b.turn(sides[i].load, c)
		if err != nil {
			return fmt.Errorf("%s: %w", sides[i].name, err)
		}
		sides[i].rounds = append(sides[i].rounds, one)
	}
	return nil
}

// warmUp runs one round of the usual length, which grows buffers and stacks.
func (b *bench) warmUp(l *load, c claim) error {
	lead, least := l.lead, l.least
	l.lead, l.least = 0, 0
	_, err := b.turn(l, c)
	l.lead, l.least = lead, least
	return err
}

// rounds returns the number of a load's rounds: half of the usual number if they are long, but an even one.
func (l *load) rounds(usual int) int {
	if l.once || l.least > 0 {
		return (usual + 2) / 4 * 2
	}
	return usual
}

// order returns A B B A and so on, in which a drift of the machine hits all sides alike.
func order(sides, rounds int) (turns []int) {
	pass := make([]int, sides)
	for i := range pass {
		pass[i] = i
	}
	for range rounds {
		turns = append(turns, pass...)
		slices.Reverse(pass)
	}
	return turns
}

// figured returns the rounds with the figure that the claim is about.
func (c claim) figured(rs rounds) rounds {
	rs = slices.Clone(rs)
	for i, r := range rs {
		if c.CPU {
			rs[i].Figure = float64(r.Server) / float64(r.Operations)
		}
	}
	return rs
}
