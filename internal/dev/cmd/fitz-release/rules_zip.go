package main

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
)

// The fixed sizes of a ZIP archive's records.
const (
	zipDirectoryEntryBytes = 46
	zipEndBytes            = 22
)

// zipLocalHeader precedes an entry's name, extra fields and content.
type zipLocalHeader struct {
	Signature             [4]byte
	_, Flags, Method      uint16
	_, _                  uint32 // time and checksum
	CompressedSize, Size  uint32
	NameBytes, ExtraBytes uint16
}

// checkZipLayout applies PyPI's rule that a reader of the local headers and a reader of the central directory must find
// the same files (https://docs.pypi.org/archives). Unlike PyPI it also rejects ZIP64, and a directory in another order
// than the entries, which no wheel of a release has.
func checkZipLayout(content []byte) error {
	archive, err := zip.NewReader(bytes.NewReader(content), int64(len(content)))
	if err != nil {
		return err
	}
	rest, directoryBytes, seen := content, 0, map[string]bool{}
	for _, entry := range archive.File {
		if seen[entry.Name] {
			return fmt.Errorf("the ZIP entry %q occurs twice", entry.Name)
		}
		seen[entry.Name] = true
		if rest, err = skipZipEntry(rest, entry); err != nil {
			return fmt.Errorf("the ZIP entry %q %w", entry.Name, err)
		}
		directoryBytes += zipDirectoryEntryBytes + len(entry.Name) + len(entry.Extra)
	}
	if len(rest) != directoryBytes+zipEndBytes+len(archive.Comment) {
		return errors.New("the ZIP archive has data outside its entries and its directory")
	}
	return nil
}

// skipZipEntry checks that rest starts with the entry that the directory describes, and returns what follows it.
func skipZipEntry(rest []byte, entry *zip.File) ([]byte, error) {
	var local zipLocalHeader
	fixed, err := binary.Decode(rest, binary.LittleEndian, &local)
	nameEnd := fixed + int(local.NameBytes)
	end := uint64(nameEnd) + uint64(local.ExtraBytes) + uint64(local.CompressedSize)
	switch {
	case err != nil || string(local.Signature[:]) != "PK\x03\x04" || end > uint64(len(rest)):
		return nil, errors.New("does not follow the previous entry")
	case local.Flags&zipDataDescriptor != 0:
		return nil, errors.New("has a data descriptor")
	case string(rest[fixed:nameEnd]) != entry.Name || local.Method != entry.Method ||
		uint64(local.CompressedSize) != entry.CompressedSize64 || uint64(local.Size) != entry.UncompressedSize64:
		return nil, errors.New("has a local header that differs from the directory")
	case entry.Method != zip.Store && entry.Method != zip.Deflate:
		return nil, errors.New("is neither stored nor deflated")
	case entry.Comment != "":
		return nil, errors.New("has a comment")
	case strings.ContainsFunc(entry.Name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return nil, errors.New("has a control character in its name")
	}
	return rest[end:], nil
}
