package overlay

import (
	"errors"
	"io/fs"
	"iter"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/store/filestore"
)

// Extent is the writes that logs have had, as far as their names and remains show. It is zero without a log.
type Extent struct{ First, Last uint64 }

// Salvage calls take for every intact write in the logs of a directory, in order. The tables may have some of them.
func Salvage(files vfs.FS, dir string, take func(number uint64, ops iter.Seq[store.Op]) error) (Extent, error) {
	names, err := listLogs(files, dir)
	if err != nil || len(names) == 0 {
		return Extent{}, err
	}
	found := Extent{First: names[0].first}
	for _, name := range names {
		content, err := readLog(files, files.PathJoin(dir, name.String()), true)
		unreadable := filestore.IsBadBlock(err) || errors.Is(err, fs.ErrNotExist)
		if err != nil && !unreadable {
			return found, err
		}
		last, end := name.first-1, 0
		for r := range records(content, name.salt) {
			if err := take(r.number, opsOf(r.write)); err != nil {
				return found, err
			}
			last, end = r.number, r.end
		}
		if unreadable || hasTraceOfRecord(content[end:], name.salt) {
			last++
		}
		found.Last = max(found.Last, last)
	}
	return found, nil
}
