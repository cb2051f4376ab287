package filesync

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/cluster/replica"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// fetchers is how many files a node fetches at once in the background.
const fetchers = link.FileConns / 2

// The pause before a further attempt to fetch a file doubles between these.
const (
	refetchFirst = retryPause
	refetchMax   = time.Minute
)

// reportAfter is the failed attempt that is logged. By then a survey has shown that a row still names
// the file.
const reportAfter = 7

var (
	errAbsent     = errors.New("no reachable node has it intact")
	errUnfinished = errors.New("the other nodes gave only a part of it")
)

// runFetcher fetches the wanted files (CL-15). Without a majority it waits, because no node can lead
// then, and a file would wrongly count as absent.
func (s *Sync) runFetcher() {
	slots := make(chan struct{}, fetchers)
	var reached []uint64
	for s.pause(retryPause, s.wakeFetcher) {
		if s.State().Missing == 0 {
			continue
		}
		before := reached
		reached = s.sources()
		if !s.replica.Quorum().Reached(func(id uint64) bool { return slices.Contains(reached, id) }) {
			continue
		}
		newcomer := slices.ContainsFunc(reached, func(id uint64) bool { return !slices.Contains(before, id) })
		for _, name := range s.takeDue(newcomer) {
			slots <- struct{}{}
			s.running.Go(func() {
				defer func() { <-slots }()
				s.noteAttempt(name, s.fetch(s.ctx, name))
			})
		}
	}
}

// takeDue returns the files to fetch next. With afresh, earlier failures do not count.
func (s *Sync) takeDue(afresh bool) (names []filestore.Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for name, w := range s.wanted.byName {
		if !w.fetching && (afresh || !now.Before(w.due)) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		w := s.wanted.byName[name]
		if afresh {
			w = want{survey: w.survey}
		}
		w.fetching = true
		s.wanted.set(name, w)
	}
	return names
}

func (s *Sync) noteAttempt(name filestore.Name, err error) {
	if err == nil || s.ctx.Err() != nil {
		return
	}
	if s.noteFailure(name, errors.Is(err, errAbsent)) == reportAfter {
		s.Log.Error("attachment file not fetched", "family", name.Family, "error", err)
	}
}

// noteFailure returns how many attempts have failed.
func (s *Sync) noteFailure(name filestore.Name, absent bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	w, present := s.wanted.byName[name]
	if !present {
		return 0
	}
	w.fetching, w.absent, w.due = false, absent, time.Now().Add(min(refetchFirst<<min(w.failures, 20), refetchMax))
	w.failures++
	s.wanted.set(name, w)
	s.wanted.doubtful = true
	return w.failures
}

// sources returns the reachable nodes in the order in which to try them: the healthy first, and of
// those the leader last, because it is the busiest.
func (s *Sync) sources() (ids []uint64) {
	_, leader, _ := s.Cluster.Leader()
	rank := func(p replica.Report) int {
		switch {
		case p.Unfit:
			return 2
		case p.ID == leader:
			return 1
		}
		return 0
	}
	for _, p := range slices.SortedStableFunc(slices.Values(s.Cluster.Peers()), func(a, b replica.Report) int { return rank(a) - rank(b) }) {
		ids = append(ids, p.ID)
	}
	return ids
}

// fetch completes a file. Each node gives the blocks that it can read, so copies that are corrupt in
// different places still make a whole one.
func (s *Sync) fetch(ctx context.Context, name filestore.Name) error {
	var failure error
	for _, from := range s.sources() {
		more, err := s.fetchRun(ctx, from, name)
		for more {
			failure = cmp.Or(failure, errUnfinished)
			more, err = s.fetchRun(ctx, from, name)
		}
		if s.has(name) {
			return nil
		}
		failure = cmp.Or(err, failure)
	}
	return cmp.Or(failure, errAbsent)
}

// fetchRun reports whether a file has grown and is still unfinished.
func (s *Sync) fetchRun(ctx context.Context, from uint64, name filestore.Name) (more bool, err error) {
	in, err := s.claim(ctx, name)
	if err != nil {
		return false, err
	}
	defer s.release(in)
	if s.has(name) || in.problem != nil {
		return false, in.problem
	}
	first := in.next
	err = s.get(ctx, from, name, first, runBlocks, in.add)
	return in.writer != nil && in.next > first, cmp.Or(in.problem, err)
}

func (s *Sync) get(ctx context.Context, from uint64, name filestore.Name, first, count uint32, take func(uint32, filestore.Block)) error {
	r := request{Verb: verbGet, Files: []file{file(name)}, First: first, Count: count}
	return s.exchange(ctx, from, r, func(in io.Reader, _ io.Writer) error { return readRun(in, first, take) })
}

// Fetch implements store.Replicator.
func (s *Sync) Fetch(ctx context.Context, name filestore.Name, number uint32) error {
	if s.has(name) {
		if err := s.repair(ctx, name, number); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := s.Files.Discard(name); err != nil { // it has vanished from the disk
			return err
		}
	}
	s.noteNamed(name) // so that the fetch continues if the reader leaves
	return s.fetch(ctx, name)
}

// repair replaces one block with another node's (CL-18).
func (s *Sync) repair(ctx context.Context, name filestore.Name, number uint32) error {
	for _, from := range s.sources() {
		var intact filestore.Block
		err := s.get(ctx, from, name, number, 1, func(_ uint32, block filestore.Block) { intact = slices.Clone(block) })
		if err == nil && intact != nil {
			s.Log.Warn("attachment file is corrupt, and repaired from another node", "family", name.Family, "block", number)
			return s.Files.Repair(name, number, intact)
		}
	}
	return errAbsent
}
