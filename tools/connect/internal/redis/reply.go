package redis

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/tools/connect/internal/remote"
)

const (
	// stringBytesMax is the most that Redis stores in one entry.
	stringBytesMax = 1 << 30
	// nameBytesMax is the longest string that do returns. Longer ones are the contents of entries.
	nameBytesMax = 4096
	// replyDepthMax is more than the nesting of XINFO STREAM FULL.
	replyDepthMax = 16
)

var errMalformed = errors.New("malformed reply from Redis")

// replyError is an error reply, after which the connection is still usable.
type replyError string

func (e replyError) Error() string { return string(e) }

// RedisError implements the library's interface for error replies.
func (replyError) RedisError() {}

// replyReader runs commands on a socket that the library has logged in, and reads their replies (RESP2) piece by
// piece. XREADGROUP has no limit in bytes, and the library would hold all its entries at once.
type replyReader struct {
	socket net.Conn
	in     *bufio.Reader
}

func newReplyReader(socket net.Conn) *replyReader {
	return &replyReader{socket, bufio.NewReaderSize(patientReader{socket}, 32<<10)}
}

// patientReader gives each read its own timeout, because a reply can wait for a full queue.
type patientReader struct{ net.Conn }

func (r patientReader) Read(p []byte) (int, error) {
	_ = r.SetReadDeadline(time.Now().Add(answerTimeout)) // a closed socket fails the read too
	return r.Conn.Read(p)
}

func (r *replyReader) send(args []string) error {
	command := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		command = fmt.Appendf(command, "$%d\r\n%s\r\n", len(arg), arg)
	}
	_ = r.socket.SetWriteDeadline(time.Now().Add(answerTimeout)) // a closed socket fails the write too
	_, err := r.socket.Write(command)
	return err
}

// head reads the first line of a value: its type, and its number or length. Nil has the length -1.
func (r *replyReader) head() (sort byte, n int64, err error) {
	line, err := r.in.ReadSlice('\n')
	if err != nil {
		return 0, 0, err
	}
	if len(line) < 3 {
		return 0, 0, errMalformed
	}
	sort, text := line[0], line[1:len(line)-2]
	switch sort {
	case '-':
		return 0, 0, withoutEcho(replyError(text))
	case '+':
		return sort, 0, nil
	}
	if n, err = strconv.ParseInt(string(text), 10, 64); err != nil || sort != ':' && n > stringBytesMax {
		return 0, 0, errMalformed
	}
	return sort, n, nil
}

// array reads the length of an array.
func (r *replyReader) array() (int, error) {
	sort, n, err := r.head()
	if err == nil && sort != '*' {
		err = errMalformed
	}
	return int(n), err
}

// bytes reads a string.
func (r *replyReader) bytes() ([]byte, error) {
	sort, n, err := r.head()
	if err != nil {
		return nil, err
	}
	if sort != '$' || n < 0 {
		return nil, errMalformed
	}
	return r.content(n)
}

func (r *replyReader) content(n int64) ([]byte, error) {
	content := make([]byte, n+2) // with the line's end
	_, err := io.ReadFull(r.in, content)
	return content[:n], err
}

// do runs a command, and returns its reply as an int64, a string, a []any or nil.
func (r *replyReader) do(args ...string) (any, error) {
	if err := r.send(args); err != nil {
		return nil, err
	}
	return r.value(replyDepthMax)
}

func (r *replyReader) value(depth int) (any, error) {
	sort, n, err := r.head()
	switch {
	case err != nil:
		return nil, err
	case sort == ':':
		return n, nil
	case sort == '+' || n < 0:
		return nil, nil
	case sort == '$' && n > nameBytesMax:
		_, err := r.in.Discard(int(n) + 2)
		return nil, err
	case sort == '$':
		content, err := r.content(n)
		return string(content), err
	case sort != '*' || depth == 0:
		return nil, errMalformed
	}
	var list []any
	for range n {
		item, err := r.value(depth - 1)
		if err != nil {
			return nil, err
		}
		list = append(list, item)
	}
	return list, nil
}

// startEntries runs an XREADGROUP of one stream, and returns how many calls of entry must follow.
func (r *replyReader) startEntries(args ...string) (int, error) {
	if err := r.send(args); err != nil {
		return 0, err
	}
	if streams, err := r.array(); err != nil || streams <= 0 { // no entry arrived in time
		return 0, err
	}
	if _, err := r.array(); err != nil {
		return 0, err
	}
	if _, err := r.bytes(); err != nil { // the stream's key
		return 0, err
	}
	return r.array()
}

// entry is an entry of a stream.
type entry struct {
	id      string
	deleted bool              // while it was pending
	body    []byte            // nil if it lacks the body's field
	others  map[string]string // its other fields
}

// entry reads the next entry. If the body's field is repeated, the last one is the body.
func (r *replyReader) entry(bodyField string) (e entry, err error) {
	if _, err := r.array(); err != nil {
		return e, err
	}
	id, err := r.bytes()
	if err != nil {
		return e, err
	}
	n, err := r.array()
	if err != nil {
		return e, err
	}
	e = entry{id: string(id), deleted: n < 0, others: map[string]string{}}
	for range n / 2 {
		name, err := r.bytes()
		if err != nil {
			return e, err
		}
		value, err := r.bytes()
		if err != nil {
			return e, err
		}
		if string(name) == bodyField {
			e.body, value = value, e.body
		}
		if value != nil {
			remote.AddHeader(e.others, string(name), string(value))
		}
	}
	return e, nil
}

// object converts a reply that alternates between names and values.
func object(reply any) map[string]any {
	pairs, _ := reply.([]any)
	values := map[string]any{}
	for i := 1; i < len(pairs); i += 2 {
		values[fmt.Sprint(pairs[i-1])] = pairs[i]
	}
	return values
}

// objects converts a list of such replies.
func objects(reply any) (all []map[string]any) {
	list, _ := reply.([]any)
	for _, item := range list {
		all = append(all, object(item))
	}
	return all
}
