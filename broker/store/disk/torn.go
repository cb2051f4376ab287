package disk

import (
	"encoding/binary"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/wal"
)

// warnOfTornRecords names each file whose end a start discards (ST-18). The directory is verified, so nothing shows that
// such a record was acknowledged. But one that was corrupted just after its fsync looks the same.
func (e *engine) warnOfTornRecords() {
	for _, file := range []string{e.tornLog, e.tornPebbleLog(), e.tornManifest()} {
		if file != "" {
			e.Log.Warn("a torn record is discarded", "file", file, "last_write", e.writes)
		}
	}
}

// tornManifest returns the path of the manifest if it ends in a torn record, which Pebble passes over in silence.
func (e *engine) tornManifest() string {
	found, err := pebble.Peek(e.dbDir(), e.FS)
	if err == nil && found.Exists && record.IsInvalidRecord(checkManifest(e)) {
		return found.ManifestFilename
	}
	return ""
}

// Pebble's log consists of blocks. Each part of a record has a header, which never crosses the end of a block.
const (
	pebbleBlockBytes   = 32 << 10
	pebbleHeaderBytes  = 19
	pebbleNumberOffset = 7 // of the log's number in a header
)

// tornPebbleLog returns the path of the last of Pebble's own logs if it ends in a torn record. An intact one can end in
// zeros or in the records of the file's earlier use, but neither has the log's number.
func (e *engine) tornPebbleLog() string {
	logs, err := wal.Scan(wal.Dir{FS: e.FS, Dirname: e.dbDir()})
	if err != nil || len(logs) == 0 { // Pebble has just made the same scan
		return ""
	}
	last := logs[len(logs)-1]
	records := last.OpenForRead()
	defer records.Close()
	var end wal.Offset
	for err == nil {
		_, end, err = records.NextRecord()
	}
	if err == io.EOF {
		return ""
	}
	if left := pebbleBlockBytes - end.Physical%pebbleBlockBytes; left < pebbleHeaderBytes {
		end.Physical += left
	}
	f, err := e.FS.Open(end.PhysicalFile)
	if err != nil {
		return ""
	}
	defer f.Close()
	var number [4]byte
	_, _ = f.ReadAt(number[:], end.Physical+pebbleNumberOffset) // zeros beyond the end are no log's number
	if binary.LittleEndian.Uint32(number[:]) != uint32(last.Num) {
		return ""
	}
	return end.PhysicalFile
}
