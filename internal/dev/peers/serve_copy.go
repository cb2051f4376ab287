package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// The copy server is the least that stores a file from a socket. A request is a size of 8 bytes. The
// file follows, and the answer is a newline after its fsync. The size 0 asks for the last file instead.

// copyBlocks reads and writes one block at a time. The wrappers hide the methods with which io.Copy
// would leave the work to the kernel.
func copyBlocks(to io.Writer, from io.Reader) error {
	_, err := io.CopyBuffer(struct{ io.Writer }{to}, struct{ io.Reader }{from}, make([]byte, bounds.AttachmentBlockBytes))
	return err
}

// serveCopies gives each upload a new file, as a broker does. It removes the older ones before a
// download, so that no upload pays for that.
func serveCopies(dir string) func(net.Conn) {
	return func(c net.Conn) {
		defer c.Close()
		var older []string
		path := ""
		for count, err := 0, error(nil); err == nil; count++ {
			var size int64
			if err = binary.Read(c, binary.BigEndian, &size); err != nil {
				return
			}
			if size == 0 {
				err, older = errors.Join(removeAll(older), sendCopy(c, path)), nil
				continue
			}
			if path != "" {
				older = append(older, path)
			}
			path = filepath.Join(dir, fmt.Sprint(count))
			err = storeCopy(c, path, size)
		}
	}
}

func removeAll(paths []string) (err error) {
	for _, path := range paths {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

func storeCopy(c net.Conn, path string, size int64) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := errors.Join(copyBlocks(f, io.LimitReader(c, size)), f.Sync(), f.Close()); err != nil {
		return err
	}
	_, err = io.WriteString(c, "\n")
	return err
}

func sendCopy(c net.Conn, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(copyBlocks(c, f), f.Close())
}

func copyShelf(b *bench, s *server) (shelf, error) {
	c, err := b.dial(s)
	var stored int64
	ask := func(size int64) error { return binary.Write(c.socket, binary.BigEndian, size) }
	return shelf{
		put: func(from io.Reader, size int64) error {
			stored = size
			return errors.Join(ask(size), copyBlocks(c.socket, from), c.expectLine("\n"))
		},
		get: func(to io.Writer) error { return errors.Join(ask(0), copyBlocks(to, io.LimitReader(c.socket, stored))) },
	}, err
}
