package filestore

import (
	"bytes"
	"io"
	"io/fs"
	"slices"
	"sync"
)

// Memory is a Directory in memory. The zero value is empty.
type Memory struct {
	mu    sync.Mutex
	files map[Name]*memoryFile
	bytes int64
}

type memoryFile struct {
	of       *Memory
	blocks   [][]byte
	length   int64
	finished bool
}

// Bytes returns the length of all files.
func (m *Memory) Bytes() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bytes
}

// List is part of Directory.
func (m *Memory) List() (map[Name]int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	lengths := map[Name]int64{}
	for name, f := range m.files {
		if f.finished {
			lengths[name] = f.length
		}
	}
	return lengths, nil
}

// Create is part of Directory.
func (m *Memory) Create(name Name) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remove(name)
	if m.files == nil {
		m.files = map[Name]*memoryFile{}
	}
	m.files[name] = &memoryFile{of: m}
	return m.files[name], nil
}

// Open is part of Directory.
func (m *Memory) Open(name Name, finished bool) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f := m.files[name]; f != nil && f.finished == finished {
		return f, nil
	}
	return nil, fs.ErrNotExist
}

// Finish is part of Directory.
func (m *Memory) Finish(name Name) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[name] == nil {
		return fs.ErrNotExist
	}
	m.files[name].finished = true
	return nil
}

// Sync is part of Directory.
func (*Memory) Sync() error { return nil }

// Overwrite is part of Directory.
func (m *Memory) Overwrite(name Name, number uint32, block Block) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.files[name]
	if f == nil || int(number) >= len(f.blocks) {
		return fs.ErrNotExist
	}
	f.blocks = slices.Clone(f.blocks) // a read may hold the old list
	f.blocks[number] = bytes.Clone(block)
	return nil
}

// Remove is part of Directory.
func (m *Memory) Remove(name Name, _ bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remove(name)
	return nil
}

func (m *Memory) remove(name Name) {
	if f := m.files[name]; f != nil {
		m.bytes -= f.length
		delete(m.files, name)
	}
}

// Path is part of Directory.
func (*Memory) Path(name Name) string { return name.String() }

// Packs is part of Directory. Memory has no inodes or syncs to share.
func (*Memory) Packs() Packs { return nil }

// WriteAt appends, since a file is written in order.
func (f *memoryFile) WriteAt(block []byte, _ int64) (int, error) {
	block = bytes.Clone(block)
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	f.blocks = append(f.blocks, block)
	f.length += int64(len(block))
	f.of.bytes += int64(len(block))
	return len(block), nil
}

func (f *memoryFile) ReadAt(into []byte, offset int64) (int, error) {
	f.of.mu.Lock()
	blocks := f.blocks
	f.of.mu.Unlock()
	if n := offset / BlockBytes; n < int64(len(blocks)) && len(blocks[n]) >= len(into) {
		return copy(into, blocks[n]), nil
	}
	return 0, io.EOF
}

func (*memoryFile) SyncTo(int64) (bool, error) { return true, nil }
func (*memoryFile) SyncData() error            { return nil }
func (*memoryFile) Close() error               { return nil }
