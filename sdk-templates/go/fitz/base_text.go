package fitz

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"unicode/utf16"
)

// textFileMax limits the size of a file with a token, certificates or a key.
const textFileMax = 4 << 20

// readTextFile returns a file as UTF-8 without a byte order mark. Windows tools save text with one, or as UTF-16.
func readTextFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	content, err := io.ReadAll(io.LimitReader(file, textFileMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(content) > textFileMax:
		return nil, fmt.Errorf("read %s: larger than %d bytes", name, textFileMax)
	case bytes.HasPrefix(content, []byte("\xff\xfe")):
		content = fromUTF16(content, binary.LittleEndian)
	case bytes.HasPrefix(content, []byte("\xfe\xff")):
		content = fromUTF16(content, binary.BigEndian)
	}
	return bytes.ReplaceAll(content, []byte("\ufeff"), nil), nil // concatenated files have several marks
}

// readPEMFile is readTextFile without the indentation of lines, because encoding/pem skips an indented block.
func readPEMFile(name string) ([]byte, error) {
	text, err := readTextFile(name)
	var plain []byte
	for line := range bytes.Lines(text) {
		plain = append(plain, bytes.TrimLeft(line, " \t")...)
	}
	return plain, err
}

func fromUTF16(content []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}
	return []byte(string(utf16.Decode(units)))
}
