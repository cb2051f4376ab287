// Package backup is the format of a backup: a heading, pairs of key and value, each behind its length as a varint, an empty key,
// and the SHA-256 of all that. This framing is the same for every data format, so that any release of fitz can verify a backup of
// a later broker. From data format 2 on, the first pair names the format.
package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"iter"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const heading = "fitz backup 1\n"

const gzipMagic = "\x1f\x8b"

// formatKey is the key of the pair that names the format; its value is empty. Release 0.1.0 does not know this pair and would
// restore it as a row. So it looks like a malformed row of the queue's id table, which that release quotes in its error message
// instead of serving data that it cannot read.
const formatKey = "i\x00\x00\x00\x00this backup has format %d and needs a newer fitzd"

// failureKey is the key of the pair with which a backup breaks off if its broker has failed. The
// value says why. No checksum follows, so a reader that does not know the pair finds the backup
// incomplete.
const failureKey = "i\x00\x00\x00\x00this backup has failed"

// Failure is the error of a backup that its broker could not complete, with the broker's reason.
type Failure string

func (f Failure) Error() string { return "the broker could not complete the backup: " + string(f) }

// WriteFailure ends what a failed Write has written with the reason, of which it keeps as much as a
// pair holds.
func WriteFailure(w io.Writer, reason string) error {
	_, err := w.Write(appendPart(appendPart(nil, []byte(failureKey)), []byte(reason[:min(len(reason), partMax)])))
	return err
}

// partMax bounds a key or a value, which has at most the bytes of a request and of its route.
const partMax = 2 * bounds.RecordValueMax

// ErrDamaged is the error of a backup that is not as it was written.
var ErrDamaged = errors.New("the backup is corrupt or incomplete")

func appendPart(dst, part []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}

// Write writes a backup of pairs that have a data format.
func Write(w io.Writer, format int, pairs iter.Seq2[[]byte, []byte]) error {
	sum, buffer := sha256.New(), []byte(heading)
	if format > 1 {
		buffer = appendPart(appendPart(buffer, fmt.Appendf(nil, formatKey, format)), nil)
	}
	for key, value := range pairs {
		if buffer = appendPart(appendPart(buffer, key), value); len(buffer) >= partMax {
			sum.Write(buffer)
			if _, err := w.Write(buffer); err != nil {
				return err
			}
			buffer = buffer[:0]
		}
	}
	buffer = appendPart(buffer, nil)
	sum.Write(buffer)
	_, err := w.Write(sum.Sum(buffer))
	return err
}

// Reader reads one backup.
type Reader struct {
	Format int     // of the data, from 1 on
	Export *Export // nil in a backup of all families

	from       *bufio.Reader
	sum        hash.Hash
	key, value []byte // the next pair; the key is empty at the end
}

// NewReader reads a backup as far as its format.
func NewReader(from io.Reader) (*Reader, error) {
	r := &Reader{Format: 1, from: bufio.NewReader(from), sum: sha256.New()}
	switch line, _ := r.from.ReadSlice('\n'); {
	case len(line) == 0:
		return nil, errors.New("this is not a backup: it is empty")
	case bytes.HasPrefix(line, []byte(gzipMagic)):
		return nil, errors.New("this is not a backup: it is compressed with gzip")
	case string(line) != heading:
		return nil, errors.New("this is not a backup, or it comes from a newer fitzd")
	}
	r.sum.Write([]byte(heading))
	if err := r.advance(); err != nil {
		return nil, err
	}
	var format int
	if _, err := fmt.Sscanf(string(r.key), formatKey, &format); err != nil {
		return r, nil // the pair is a row of format 1
	}
	if format < 2 {
		return nil, ErrDamaged
	}
	r.Format = format
	if err := r.advance(); err != nil {
		return nil, err
	}
	return r, r.readExport()
}

func (r *Reader) advance() (err error) {
	r.key, err = readPart(r.from, r.sum)
	if err == nil && len(r.key) > 0 {
		r.value, err = readPart(r.from, r.sum)
	}
	if err == nil && string(r.key) == failureKey {
		return Failure(r.value)
	}
	return err
}

// Read is Reader.Each for a backup of any format.
func Read(from io.Reader, take func(key, value []byte) error) error {
	r, err := NewReader(from)
	if err != nil {
		return err
	}
	return r.Each(take)
}

// Each calls take for each pair, which it may keep. The pairs are right only if Each returns nil.
func (r *Reader) Each(take func(key, value []byte) error) error {
	for len(r.key) > 0 {
		if err := take(r.key, r.value); err != nil {
			return err
		}
		if err := r.advance(); err != nil {
			return err
		}
	}
	end, err := io.ReadAll(io.LimitReader(r.from, sha256.Size+1))
	if err == nil && !bytes.Equal(end, r.sum.Sum(nil)) {
		return ErrDamaged
	}
	return err
}

func readPart(r *bufio.Reader, sum io.Writer) ([]byte, error) {
	size, err := binary.ReadUvarint(r)
	if size > partMax {
		return nil, ErrDamaged
	}
	part := make([]byte, size)
	if err == nil {
		_, err = io.ReadFull(r, part)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	_, err = sum.Write(appendPart(nil, part))
	return part, err
}
