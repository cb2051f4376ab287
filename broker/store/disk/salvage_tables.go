package disk

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/internal/poison"
)

// listedTable is a table file with what the list of files says about it. Without that list it has only a name.
type listedTable struct {
	name      string
	low, high []byte // inclusive
	sequence  uint64 // of its newest change
}

// readTables puts what is intact in the table files into the pile.
func (s *salvaging) readTables() error {
	tables, err := s.listTables()
	if err != nil {
		if !unreadable(err) {
			return refused(err)
		}
		s.Lost("the list of files in " + s.source.dbDir() + "; all files are read, data that was deleted or overwritten may be back, " +
			"and keys may be missing, because a lost file goes unnoticed")
		tables, s.unlisted = nil, true
		for _, name := range s.source.files(".sst") {
			tables = append(tables, listedTable{name: name})
		}
	}
	for _, t := range tables {
		s.lastSequence = max(s.lastSequence, t.sequence)
		r := &tableReader{salvaging: s, listedTable: t}
		switch err := r.read(); {
		case r.failed != nil:
			return r.failed
		case err != nil && !unreadable(err):
			return refused(err)
		case err != nil:
			r.lose(t.low, t.high, "from %s to %s")
		}
	}
	return nil
}

// withoutLogs hides the files that could keep Pebble from reading its list of files.
type withoutLogs struct{ vfs.FS }

func (w withoutLogs) List(dir string) ([]string, error) {
	names, err := w.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".log") || strings.HasPrefix(name, "OPTIONS-") }), err
}

// listTables returns the tables that are in use. Others may be left over from compactions.
func (s *salvaging) listTables() (tables []listedTable, err error) {
	defer recovered(&err)
	e := s.source
	if err := checkManifest(e); err != nil {
		return nil, err
	}
	o := e.tuning(true)
	o.FS, o.DisableConsistencyCheck, o.Logger = withoutLogs{e.FS}, true, panicLogger{}
	db, err := pebble.Open(e.dbDir(), o)
	if err != nil {
		return nil, err
	}
	unlisted, missing := e.files(".sst"), false
	for _, level := range db.DebugCurrentVersion().Levels { // SSTables fails if a file is missing
		for t := range level.All() {
			name := e.FS.PathJoin(e.dbDir(), t.TableBacking.DiskFileNum.String()+".sst")
			tables = append(tables, listedTable{name, t.Smallest().UserKey, t.Largest().UserKey, uint64(t.LargestSeqNum)})
			missing = missing || !slices.Contains(unlisted, name)
			unlisted = slices.DeleteFunc(unlisted, func(other string) bool { return other == name })
		}
	}
	if err := db.Close(); err != nil {
		return nil, err
	}
	if len(unlisted) > 0 && (missing || len(tables) == 0 && !s.logsAreComplete()) {
		return nil, errors.New("it is outdated")
	}
	return tables, nil
}

// panicLogger makes an error of what Pebble finds fatal, together with recovered.
type panicLogger struct{ logger }

func (panicLogger) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// checkManifest reads the list of files to its end, because Pebble takes corruption there for a torn write.
func checkManifest(e *engine) error {
	found, err := pebble.Peek(e.dbDir(), e.FS)
	if err != nil {
		return err
	} else if !found.Exists {
		return pebble.ErrDBDoesNotExist
	}
	f, err := e.FS.Open(found.ManifestFilename)
	if err != nil {
		return err
	}
	defer f.Close()
	for records := record.NewReader(f, 0); ; {
		r, err := records.Next()
		if err == io.EOF {
			return nil
		} else if err == nil {
			_, err = io.Copy(io.Discard, r)
		}
		if err != nil {
			return err
		}
	}
}

// tableReader reads the intact blocks of one table.
type tableReader struct {
	*salvaging
	listedTable
	file   vfs.File
	filter []byte // nil if it is lost
	failed error  // of the pile
}

// lose notes a hole. between is a format with the names of its two ends.
func (r *tableReader) lose(low, high []byte, between string) {
	if low == nil || high == nil {
		r.Lost(r.name + ": changes of unknown keys; deleted or overwritten data may be back")
		return
	}
	r.Lost(r.name + ": its changes " + fmt.Sprintf(between, "("+store.Describe(low)+")", "("+store.Describe(high)+")"))
	filter, policy := r.filter, r.source.tuning(true).Levels[0].FilterPolicy
	r.holes = append(r.holes, hole{low, high, r.sequence, func(key []byte) bool {
		return filter == nil || policy.MayContain(pebble.TableFilter, filter, key)
	}})
}

// read returns an error if the table cannot be opened.
func (r *tableReader) read() (err error) {
	defer recovered(&err)
	if r.file, err = r.source.FS.Open(r.name); err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(r.file)
	if err != nil {
		return errors.Join(err, r.file.Close())
	}
	table, err := sstable.NewReader(context.Background(), readable, r.source.tuning(true).MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer table.Close()
	layout, err := table.Layout()
	if err != nil {
		return err
	}
	separators, err := r.separators(table, layout)
	if err != nil {
		return err
	}
	if r.readRanges(table) != nil {
		r.lose(r.low, r.high, "that delete ranges of keys from %s to %s")
	}
	if len(layout.Filter) > 0 {
		r.filter, _ = r.block(layout.Filter[0].Handle) // without it every key may be in a hole
	}
	return r.readPoints(table, layout, separators)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum is Pebble's checksum of blocks and log chunks.
func checksum(data []byte) uint32 {
	sum := crc32.Checksum(data, castagnoli)
	return (sum>>15 | sum<<17) + 0xa282ead8
}

// stored returns a block as it is in the file, followed by the byte that names its compression.
func (r *tableReader) stored(h block.Handle) ([]byte, error) {
	data := make([]byte, h.Length+block.TrailerLen)
	if n, err := r.file.ReadAt(data, int64(h.Offset)); n < len(data) {
		return nil, err
	}
	if checksum(data[:h.Length+1]) != binary.LittleEndian.Uint32(data[h.Length+1:]) {
		return nil, errors.New("wrong checksum")
	}
	return data[:h.Length+1], nil
}

func (r *tableReader) block(h block.Handle) ([]byte, error) {
	data, err := r.stored(h)
	if err != nil {
		return nil, err
	}
	data, compression := data[:h.Length], block.CompressionIndicator(data[h.Length])
	if compression == block.NoCompressionIndicator {
		return data, nil
	}
	size, err := block.DecompressedLen(compression, data)
	if err != nil {
		return nil, err
	}
	plain := make([]byte, size)
	return plain, block.DecompressInto(compression, data, plain)
}

// separators returns for each data block a key that none of its keys exceeds, and that is not after the first key of the next.
func (r *tableReader) separators(table *sstable.Reader, layout *sstable.Layout) (keys [][]byte, err error) {
	for _, h := range layout.Index {
		data, err := r.block(h)
		if err != nil {
			return nil, err
		}
		var index colblk.IndexIter
		if err := index.Init(table.Comparer, data, sstable.NoTransforms); err != nil {
			return nil, err
		}
		for more := index.First(); more; more = index.Next() {
			keys = append(keys, bytes.Clone(index.Separator()))
		}
	}
	return keys, nil
}

func (r *tableReader) readRanges(table *sstable.Reader) error {
	ranges, err := table.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if ranges == nil || err != nil {
		return err
	}
	defer ranges.Close()
	span, err := ranges.First()
	for ; span != nil; span, err = ranges.Next() {
		r.add(pebble.InternalKeyKindRangeDelete, span.Start, span.End, uint64(span.LargestSeqNum()))
	}
	return err
}

func (r *tableReader) add(kind pebble.InternalKeyKind, key, value []byte, sequence uint64) {
	r.lastSequence = max(r.lastSequence, sequence)
	var counted tally
	if !bytes.Equal(key, tallyKey) {
		r.failed = errors.Join(r.failed, r.pile.add(kind, key, value, tableRank(sequence)))
	} else if counted.MergeNewer(value) == nil {
		r.claims = append(r.claims, claim{counted.last, sequence})
	}
}

// readPoints reads each run of intact blocks. Every key between the last of one run and the first of the next is in a hole.
func (r *tableReader) readPoints(table *sstable.Reader, layout *sstable.Layout, separators [][]byte) error {
	intact := make([]bool, len(layout.Data))
	for i, h := range layout.Data {
		_, err := r.stored(h.Handle)
		if intact[i] = err == nil; err != nil && !unreadable(err) {
			return err
		}
	}
	last, afterHole := bytes.Clone(r.low), false
	for i := 0; i < len(intact); i++ {
		if !intact[i] {
			afterHole = true
			continue
		}
		from := []byte{}
		if i > 0 {
			from = append(slices.Clip(separators[i-1]), 0)
		}
		for i+1 < len(intact) && intact[i+1] {
			i++
		}
		it, err := table.NewIter(sstable.NoTransforms, nil, append(slices.Clip(separators[i]), 0), sstable.AssertNoBlobHandles)
		if err != nil {
			return err
		}
		for kv := it.SeekGE(from, 0); kv != nil && r.failed == nil; kv = it.Next() {
			if afterHole {
				r.lose(bytes.Clone(last), bytes.Clone(kv.K.UserKey), "between %s and %s")
				afterHole = false
			}
			value, _, err := kv.Value(nil)
			if err != nil {
				return errors.Join(err, it.Close())
			}
			k, v := poison.Lend(kv.K.UserKey), poison.Lend(value)
			r.add(kv.Kind(), k.Bytes, v.Bytes, uint64(kv.SeqNum()))
			k.End()
			v.End()
			last = append(last[:0], kv.K.UserKey...)
		}
		if err := it.Close(); err != nil && i+1 == len(intact) { // else it has looked into the bad block that follows
			return err
		}
	}
	if afterHole {
		r.lose(last, r.high, "from %s to %s")
	}
	return nil
}
