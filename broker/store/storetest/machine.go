package storetest

import (
	"bytes"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Machine is a file system with a page cache like that of Linux, for sequences of faults. Unlike a crash clone of
// vfs.MemFS, what a killed process has not synced stays at risk, a removal can reach the disk before earlier writes do,
// and a failed fsync leaves pages that no later fsync writes.
//
// Each fault returns a new machine, and leaves this one to the process that uses it.
type Machine struct {
	vfs.FS // what programs read
	mu     sync.Mutex
	root   *inode
}

const pageBytes = 4096

// inode is a file or a directory.
type inode struct {
	// listings has a directory's entries as they were synced, and after each later change. It is nil for a file.
	listings       []map[string]*inode
	cached, stored []byte
	dirty          map[int]bool // by the number of the page
}

func newDirectory() *inode { return &inode{listings: []map[string]*inode{{}}} }

func (n *inode) entries() map[string]*inode { return n.listings[len(n.listings)-1] }

// relist changes a directory's entries atomically.
func (n *inode) relist(change func(entries map[string]*inode)) {
	entries := maps.Clone(n.entries())
	change(entries)
	n.listings = append(n.listings, entries)
}

func grown(content []byte, size int) []byte {
	return append(content, make([]byte, max(size-len(content), 0))...)
}

func (n *inode) write(p []byte, offset int) {
	n.cached = grown(n.cached, offset+len(p))
	copy(n.cached[offset:], p)
	for page := offset / pageBytes; page*pageBytes < offset+len(p); page++ {
		n.dirty[page] = true
	}
}

// writeBack stores those dirty pages for which arrives returns true, and marks all as clean.
func (n *inode) writeBack(arrives func() bool) {
	for _, page := range slices.Sorted(maps.Keys(n.dirty)) {
		if from, to := page*pageBytes, min((page+1)*pageBytes, len(n.cached)); arrives() {
			n.stored = grown(n.stored, to)
			copy(n.stored[from:], n.cached[from:to])
		}
	}
	clear(n.dirty)
}

// clone copies a tree. copies has the inodes that are done, because several listings share each.
func (n *inode) clone(copies map[*inode]*inode) *inode {
	if c := copies[n]; c != nil {
		return c
	}
	c := &inode{cached: bytes.Clone(n.cached), stored: bytes.Clone(n.stored), dirty: maps.Clone(n.dirty)}
	copies[n] = c
	for _, listing := range n.listings {
		entries := map[string]*inode{}
		for name, child := range listing {
			entries[name] = child.clone(copies)
		}
		c.listings = append(c.listings, entries)
	}
	return c
}

// losePower keeps what a kind of power cut keeps: of each directory a prefix of its unsynced changes, and of each file
// some dirty pages.
func (n *inode) losePower(kind Fault, random *rand.Rand) {
	if n.listings == nil {
		arrives := somePages(random)
		n.writeBack(func() bool { return kind == PowerCut && arrives() })
		n.cached = bytes.Clone(n.stored)
		return
	}
	last := len(n.listings) - 1
	kept := map[Fault]int{PowerCut: random.IntN(last + 1), PowerCutKeepingNames: last, PowerCutKeepingNothing: 0}[kind]
	n.listings = n.listings[kept : kept+1]
	for _, name := range slices.Sorted(maps.Keys(n.entries())) {
		n.entries()[name].losePower(kind, random)
	}
}

// somePages decides which pages of one file arrive: often none, otherwise about half, or all.
func somePages(random *rand.Rand) func() bool {
	share := [...]float64{0, 0, 0.5, 1}[random.IntN(4)]
	return func() bool { return random.Float64() < share }
}

// NewMachine returns a machine with an empty disk.
func NewMachine() *Machine { return &Machine{FS: vfs.NewMem(), root: newDirectory()} }

// after returns a copy of the machine that a fault has changed.
func (m *Machine) after(fault func(*Machine)) *Machine {
	m.mu.Lock()
	next := &Machine{FS: vfs.NewMem(), root: m.root.clone(map[*inode]*inode{})}
	m.mu.Unlock()
	fault(next)
	next.show(".", next.root)
	return next
}

// show lets programs read the cached state of a tree. Memory returns no errors.
func (m *Machine) show(name string, n *inode) {
	if n.listings == nil {
		f, _ := m.FS.Create(name, vfs.WriteCategoryUnspecified)
		_, _ = f.Write(bytes.Clone(n.cached))
		_ = f.Close()
		return
	}
	_ = m.FS.MkdirAll(name, 0o700)
	for base, child := range n.entries() {
		m.show(path.Join(name, base), child)
	}
}

// AfterKill returns the machine as the next process finds it.
func (m *Machine) AfterKill() *Machine { return m.after(func(*Machine) {}) }

// AfterPowerCut returns the machine as it boots after a kind of power cut.
func (m *Machine) AfterPowerCut(kind Fault, random *rand.Rand) *Machine {
	return m.after(func(next *Machine) { next.root.losePower(kind, random) })
}

// AfterFailedSync is AfterKill for a process that exits because the fsync of a file has failed. A directory's changes
// stay unsynced.
func (m *Machine) AfterFailedSync(name string, random *rand.Rand) *Machine {
	return m.after(func(next *Machine) {
		if n := next.find(name); n != nil {
			n.writeBack(somePages(random))
		}
	})
}

// DropCache forgets the clean pages of a file, as disk.Options.DropCache does. Programs must open the file again.
func (m *Machine) DropCache(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.find(name)
	content := grown(bytes.Clone(n.stored), len(n.cached))
	for page := range n.dirty {
		copy(content[page*pageBytes:], n.cached[page*pageBytes:min((page+1)*pageBytes, len(n.cached))])
	}
	n.cached = content
	m.show(name, n)
	return nil
}

// find returns nil if nothing has the name. The lock is held.
func (m *Machine) find(name string) *inode {
	n := m.root
	for part := range strings.SplitSeq(path.Clean(name), "/") {
		if n != nil && part != "." {
			n = n.entries()[part]
		}
	}
	return n
}

// link gives an inode a name, or with nil removes the name. The lock is held.
func (m *Machine) link(name string, n *inode) {
	m.find(path.Dir(name)).relist(func(entries map[string]*inode) {
		if delete(entries, path.Base(name)); n != nil {
			entries[path.Base(name)] = n
		}
	})
}

// open calls a method that may create a file, and watches the result.
func (m *Machine) open(name string, replaces bool, open func() (vfs.File, error)) (vfs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f, err := open()
	if err != nil {
		return nil, err
	}
	if replaces || m.find(name) == nil {
		m.link(name, &inode{dirty: map[int]bool{}})
	}
	return &machineFile{File: f, of: m, inode: m.find(name)}, nil
}

// GetDiskUsage reports less free space than the reserve of its disk, so that the engine defers no compaction.
func (*Machine) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 768 << 20, TotalBytes: 1 << 40}, nil
}

// Create implements vfs.FS.
func (m *Machine) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return m.open(name, true, func() (vfs.File, error) { return m.FS.Create(name, category) })
}

// OpenReadWrite implements vfs.FS.
func (m *Machine) OpenReadWrite(name string, category vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	return m.open(name, false, func() (vfs.File, error) { return m.FS.OpenReadWrite(name, category) })
}

// OpenDir implements vfs.FS.
func (m *Machine) OpenDir(name string) (vfs.File, error) {
	return m.open(name, false, func() (vfs.File, error) { return m.FS.OpenDir(name) })
}

// ReuseForWrite implements vfs.FS.
func (m *Machine) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if err := m.Rename(from, to); err != nil {
		return nil, err
	}
	return m.OpenReadWrite(to, category)
}

// Rename implements vfs.FS within one directory.
func (m *Machine) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.FS.Rename(from, to); err != nil {
		return err
	}
	m.find(path.Dir(from)).relist(func(entries map[string]*inode) {
		entries[path.Base(to)] = entries[path.Base(from)]
		delete(entries, path.Base(from))
	})
	return nil
}

// Remove implements vfs.FS.
func (m *Machine) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.FS.Remove(name); err != nil {
		return err
	}
	m.link(name, nil)
	return nil
}

// MkdirAll implements vfs.FS for a directory whose parent exists.
func (m *Machine) MkdirAll(name string, mode fs.FileMode) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.find(name) == nil {
		m.link(name, newDirectory())
	}
	return m.FS.MkdirAll(name, mode)
}

type machineFile struct {
	vfs.File
	of     *Machine
	inode  *inode
	offset int
}

func (f *machineFile) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, int64(f.offset))
	f.offset += n
	return n, err
}

func (f *machineFile) WriteAt(p []byte, offset int64) (int, error) {
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	f.inode.write(p, int(offset))
	return f.File.WriteAt(p, offset)
}

func (f *machineFile) SyncData() error { return f.Sync() }

func (f *machineFile) Sync() error {
	f.of.mu.Lock()
	defer f.of.mu.Unlock()
	if n := f.inode; n.listings != nil {
		n.listings = n.listings[len(n.listings)-1:]
	} else {
		n.writeBack(func() bool { return true })
		n.stored = grown(n.stored, len(n.cached))
	}
	return nil
}
