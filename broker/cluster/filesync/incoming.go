package filesync

import (
	"context"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// incoming is a file that this node receives. The leader's copying and this node's fetching both
// append to it, so either continues where the other has stopped.
type incoming struct {
	files *filestore.Store
	name  filestore.Name
	busy  chan struct{} // a semaphore, because its holder waits for the network

	// Guarded by busy.
	writer  *filestore.Writer // nil unless the file is unfinished
	next    uint32
	problem error // why the holder's blocks are discarded
	ceiling int64 // of filestore.Store.Taken, above which the holder's blocks would use the reserve
	retired bool  // it is not in Sync.incoming
}

// claim waits until the caller alone may add to a file. release must follow.
func (s *Sync) claim(ctx context.Context, name filestore.Name) (*incoming, error) {
	for {
		s.mu.Lock()
		in := s.incoming[name]
		if in == nil {
			in = &incoming{files: s.Files, name: name, busy: make(chan struct{}, 1)}
			s.incoming[name] = in
		}
		s.mu.Unlock()
		select {
		case in.busy <- struct{}{}:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if !in.retired {
			in.ceiling, in.problem = s.measureSpace()
			return in, nil
		}
		<-in.busy
	}
}

func (s *Sync) release(in *incoming) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.untidy = true
	if in.writer == nil {
		in.retired = true
		delete(s.incoming, in.name)
	}
	if s.has(in.name) {
		s.wanted.remove(in.name)
	}
	<-in.busy
}

// measureSpace returns the ceiling that keeps files out of the reserve, which the log needs. A block does not
// say whether it belongs to a flow, so every file gets the part that the leader gives to flows.
func (s *Sync) measureSpace() (ceiling int64, err error) {
	const most = 1 << 62         // so that the sum does not overflow
	written := s.Files.Written() // first, so that a write that completes meanwhile is not missed
	free, total := s.Engine.Space()
	reserve := store.Reserve(s.Limits, total)
	reserve -= store.FlowReserve(reserve)
	if free < reserve {
		return 0, filestore.ErrReserve
	}
	return written + int64(min(free-reserve, most)), nil
}

// add appends a block if it is the next one, and syncs the file after the last.
func (in *incoming) add(number uint32, block filestore.Block) {
	if _, complete := in.files.Size(in.name); complete || in.problem != nil || number != in.next {
		return
	}
	if in.problem = in.append(block); in.problem != nil {
		in.abort()
	}
}

func (in *incoming) append(block filestore.Block) (err error) {
	if in.writer == nil {
		if in.writer, err = in.files.Create(in.name); err != nil {
			return err
		}
	}
	if err := in.writer.AppendWithin(block, in.ceiling); err != nil {
		return err
	}
	in.next++
	if !block.Last() {
		return nil
	}
	if err := in.writer.Finish(); err != nil {
		return err
	}
	in.writer = nil
	return nil
}

// abort removes the unfinished file.
func (in *incoming) abort() {
	if in.writer != nil {
		_ = in.writer.Abort() // the next start removes it otherwise
	}
	in.writer, in.next = nil, 0
}
