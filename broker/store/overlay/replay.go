package overlay

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fitzwire/fitz/broker/store/filestore"
)

// Recovery is what Open has found. If Last is less than Synced, durable writes are lost: the log is corrupt, and was
// not merely torn by a crash.
type Recovery struct {
	Last   uint64 // the last write up to which none is missing
	Synced uint64 // the last write that the log shows to have been durable
	Torn   string // the path of the log that has a part of a later write, if any
}

// replay passes on the consecutive writes after a number. It reads on after the first missing one, because a later
// record or file may show that this one was durable.
func replay(fs vfs.FS, dir string, after uint64, add func(number uint64, write []byte)) (Recovery, error) {
	found := Recovery{Last: after}
	names, err := listLogs(fs, dir)
	if err != nil {
		return found, err
	}
	if err := findRivals(names); err != nil {
		return found, err
	}
	for i, name := range names {
		if i+1 < len(names) && names[i+1].first <= after+1 { // it is drained
			continue
		}
		path := fs.PathJoin(dir, name.String())
		content, err := readLog(fs, path, false)
		if err != nil {
			return found, err
		}
		found.Synced = max(found.Synced, name.first-1)
		last, end := name.first-1, 0 // the file's last write up to Last, and where its record ends
		for r := range records(content, name.salt) {
			found.Synced = max(found.Synced, r.synced)
			if r.number == found.Last+1 {
				found.Last++
				add(r.number, r.write)
			}
			if r.number <= found.Last {
				last, end = r.number, r.end
			} else {
				found.Torn = path
			}
		}
		if last == found.Last && hasTraceOfRecord(content[end:], name.salt) {
			found.Torn = path
		}
	}
	return found, nil
}

// findRivals returns an error if two logs begin with the same write. Nothing tells which one the tables belong to.
func findRivals(names []logName) error {
	for i := 1; i < len(names); i++ {
		if names[i-1].first == names[i].first {
			return fmt.Errorf("%s and %s begin with the same write, as after copying one data directory over another",
				names[i-1], names[i])
		}
	}
	return nil
}

// CheckNames returns an error if the logs of a directory cannot be listed, or cannot all be its own.
func CheckNames(fs vfs.FS, dir string) error {
	names, err := listLogs(fs, dir)
	if err != nil {
		return err
	}
	return findRivals(names)
}

// listLogs returns the log files, oldest first.
func listLogs(fs vfs.FS, dir string) (logs []logName, err error) {
	names, err := fs.List(dir)
	slices.Sort(names)
	for _, name := range names {
		if n, ok := parseName(name); ok {
			logs = append(logs, n)
		}
	}
	return logs, err
}

// readBytes is how much of a log is read at once, and so the most that a bad block costs a salvage.
const readBytes = 32 << 10

// readLog returns the content of a file. With skipBadBlocks, it has zeros where the disk cannot read.
func readLog(fs vfs.FS, path string, skipBadBlocks bool) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	content := make([]byte, info.Size())
	for at := 0; at < len(content); at += readBytes {
		_, err := f.ReadAt(content[at:min(at+readBytes, len(content))], int64(at))
		skipped := skipBadBlocks && filestore.IsBadBlock(err)
		if err != nil && !errors.Is(err, io.EOF) && !skipped {
			return nil, err
		}
	}
	return content, nil
}
