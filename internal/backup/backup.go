// Package backup is the format of a backup: a line with its version, pairs of key and value, each behind its length as a varint, an empty key,
// and the SHA-256 of all that.
package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

const heading = "fitz backup 1\n"

// partMax bounds a key or a value, which has at most the bytes of a request and of its route.
const partMax = 2 * bounds.RecordValueMax

// ErrDamaged is the error of a backup that is not as it was written.
var ErrDamaged = errors.New("the backup is damaged or incomplete")

func appendPart(dst, part []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(part))), part...)
}

// Write writes a backup of the pairs.
func Write(w io.Writer, pairs iter.Seq2[[]byte, []byte]) error {
	sum, buffer := sha256.New(), []byte(heading)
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

// Read calls take for each pair, which it may keep. The pairs are right only if Read returns nil.
func Read(from io.Reader, take func(key, value []byte) error) error {
	r, sum := bufio.NewReader(from), sha256.New()
	if line, _ := r.ReadSlice('\n'); string(line) != heading {
		return errors.New("this is no backup, or one of a newer fitzd")
	}
	sum.Write([]byte(heading))
	for {
		key, err := readPart(r, sum)
		if err != nil {
			return err
		}
		if len(key) == 0 {
			break
		}
		value, err := readPart(r, sum)
		if err == nil {
			err = take(key, value)
		}
		if err != nil {
			return err
		}
	}
	end, err := io.ReadAll(io.LimitReader(r, sha256.Size+1))
	if err == nil && !bytes.Equal(end, sum.Sum(nil)) {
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
