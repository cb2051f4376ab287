package filesync

import (
	"io"
	"maps"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/cluster/link"
	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A follower cannot tell from its own rows that a file is garbage: the leader may let a message name it
// at any time, or has done so in an entry that is not applied here. But a leader's lifetime knows every
// file that can still be named. So a follower removes a file when the leader has forgotten it (CL-17).

// askFiles is how many files fit one request.
const askFiles = bounds.ClusterMessageBytesMax / 128

// sweepsPerIdle is how often a node sweeps within attachment_idle_ms.
const sweepsPerIdle = 4

func (s *Sync) runSweeper() {
	for s.pause(max(time.Duration(s.Limits.AttachmentIdleMs)*time.Millisecond/sweepsPerIdle, retryPause), nil) {
		s.mu.Lock()
		untidy := s.untidy
		s.untidy = false
		s.mu.Unlock()
		if !untidy {
			continue
		}
		if swept, compacted := s.sweep(), s.compact(); !swept || !compacted {
			s.mu.Lock()
			s.untidy = true
			s.mu.Unlock()
		}
	}
}

// sweep reports whether there was nothing to remove.
func (s *Sync) sweep() (tidy bool) {
	if _, _, serving := s.Cluster.Leader(); serving { // its lifetime sweeps the complete files
		unfinished := s.unowned(nil)
		for _, name := range unfinished {
			s.abortIncoming(name)
		}
		return len(unfinished) == 0
	}
	unowned := s.unowned(s.Files.Names())
	term, leader, _ := s.Cluster.Leader() // after the listing, so that no listed file is of a later term
	for names := range slices.Chunk(unowned, askFiles) {
		forgotten := s.forgotten(term, leader, names)
		if len(forgotten) > 0 { // a crash must not bring back a row that names one of them
			s.replica.SyncApplied()
		}
		for _, name := range forgotten {
			s.abortIncoming(name)
			if err := s.Files.Forget(name); err != nil {
				s.Log.Error("an attachment cannot be removed", "error", err)
			}
		}
	}
	return len(unowned) == 0
}

// compact frees the space of removed files in packs, and reports whether that has succeeded.
func (s *Sync) compact() bool {
	err := s.Files.Compact(func() bool { return s.ctx.Err() != nil })
	if err != nil {
		s.Log.Error("an attachment cannot be removed", "error", filestore.Redact(err.Error()))
	}
	return err == nil
}

// unowned returns those of the complete and the incoming files that no applied row names.
func (s *Sync) unowned(complete []filestore.Name) (unowned []filestore.Name) {
	s.mu.Lock()
	names := slices.AppendSeq(complete, maps.Keys(s.incoming))
	s.mu.Unlock()
	if len(names) == 0 {
		return nil
	}
	// A map of all names would take more memory than the index of the files.
	slices.SortFunc(names, filestore.Name.Compare)
	names = slices.Compact(names)
	named := make([]bool, len(names))
	s.eachNamed(func(name filestore.Name) {
		if i, found := slices.BinarySearchFunc(names, name, filestore.Name.Compare); found {
			named[i] = true
		}
	})
	for i, name := range names {
		if !named[i] {
			unowned = append(unowned, name)
		}
	}
	return unowned
}

func (s *Sync) abortIncoming(name filestore.Name) {
	if in, err := s.claim(s.ctx, name); err == nil {
		in.abort()
		s.release(in)
	}
}

// forgotten asks the leader about files, and returns those that no entry which this node has yet to
// apply can name. After any failure it returns none.
func (s *Sync) forgotten(term, leader uint64, names []filestore.Name) (forgotten []filestore.Name) {
	r := request{Verb: verbAsk, Term: term}
	for _, name := range names {
		r.Files = append(r.Files, file(name))
	}
	var answer verdict
	err := s.exchange(s.ctx, leader, r, func(in io.Reader, _ io.Writer) error { return link.ReadJSON(in, &answer) })
	if err != nil || len(answer.Forgotten) == 0 || !s.awaitApplied(answer.Applied) {
		return nil
	}
	for i, name := range names {
		if slices.Contains(answer.Forgotten, i) {
			forgotten = append(forgotten, name)
		}
	}
	return forgotten
}

func (s *Sync) awaitApplied(index uint64) bool {
	for deadline := time.Now().Add(s.patience()); s.replica.Report().Applied < index; {
		if time.Now().After(deadline) || !s.pause(retryPause, nil) {
			return false
		}
	}
	return true
}

// isNewLeader reports whether this node began to lead less than attachment_idle_ms ago. A worker may then still name a
// result that it has uploaded to the previous leader, and that only the other nodes have.
func (s *Sync) isNewLeader() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.leadsSince) < time.Duration(s.Limits.AttachmentIdleMs)*time.Millisecond
}

// judge answers a follower's question. Only a lifetime of the follower's term forgets a file.
func (s *Sync) judge(r request) (answer verdict) {
	serves := func() bool {
		term, _, serving := s.Cluster.Leader()
		return serving && term == r.Term
	}
	if !serves() || s.isNewLeader() {
		return verdict{}
	}
	for i, f := range r.Files {
		if !s.Files.Knows(filestore.Name(f)) {
			answer.Forgotten = append(answer.Forgotten, i)
		}
	}
	answer.Applied = s.replica.Report().Applied
	if !serves() {
		return verdict{}
	}
	return answer
}
