package input

import (
	"fmt"
	"io"
	"io/fs"
	"os"
)

// TooLargeError reports input that exceeds its size limit.
type TooLargeError struct{ Limit int64 }

func (e *TooLargeError) Error() string { return fmt.Sprintf("larger than %d bytes", e.Limit) }

// ReadAll returns the bytes of r unchanged, or a *TooLargeError if there are more than limit.
func ReadAll(r io.Reader, limit int64) ([]byte, error) {
	content, err := io.ReadAll(io.LimitReader(r, limit))
	if err != nil || int64(len(content)) < limit {
		return content, err
	}
	switch _, err := io.ReadFull(r, make([]byte, 1)); err {
	case nil:
		return nil, &TooLargeError{limit}
	case io.EOF:
		return content, nil
	default:
		return nil, err
	}
}

// ReadFile returns the bytes of a file of at most limit bytes unchanged. The error is a *fs.PathError.
func ReadFile(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	content, err := ReadAll(file, limit)
	if tooLarge, ok := err.(*TooLargeError); ok {
		return nil, &fs.PathError{Op: "read", Path: path, Err: tooLarge}
	}
	return content, err
}

// ReadText returns the Text of a file of at most limit bytes. The error is a *fs.PathError.
func ReadText(path string, limit int64) ([]byte, error) {
	content, err := ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := Text(content)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, nil
}

// ReadAllText returns the Text of r, which may have at most limit bytes.
func ReadAllText(r io.Reader, limit int64) ([]byte, error) {
	content, err := ReadAll(r, limit)
	if err != nil {
		return nil, err
	}
	return Text(content)
}

// TextDir is os.DirFS for a tree of text files: fs.ReadFile reads them as ReadText does.
func TextDir(dir string, limit int64) fs.FS { return textDir{os.DirFS(dir), limit} }

type textDir struct {
	fs.FS
	limit int64
}

func (d textDir) ReadFile(name string) ([]byte, error) {
	file, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	text, err := ReadAllText(file, d.limit)
	if err != nil {
		return nil, &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return text, nil
}
