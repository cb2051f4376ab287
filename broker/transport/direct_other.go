//go:build !unix

package transport

// direct has no use where a socket cannot be asked without waiting.
type direct struct{}

func openDirect(*stream) *direct                      { return nil }
func (*direct) read(s *stream, p []byte) (int, error) { return s.readBlocking(p) }
func (*direct) write([]byte) (int, error)             { return 0, nil }
