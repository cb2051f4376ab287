package engine

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/fitzwire/fitz/conformance/oracle"
	"github.com/fitzwire/fitz/conformance/scenario"
	"github.com/fitzwire/fitz/conformance/trace"
)

// doItems matches the items of all batches or commits that reached a link, in order, whether inline or uploaded.
func (x *exec) doItems(_ context.Context, s *scenario.Step) error {
	log, since, err := x.trace(s)
	if err != nil {
		return err
	}
	message := s.Text("message")
	requests, err1 := log.Find(trace.Filter{Dir: oracle.Up, Message: message, At: trace.Read, Since: since})
	created, err2 := log.Find(trace.Filter{Dir: oracle.Down, Message: "attachment.create", Form: oracle.Reply, Since: since})
	written, err3 := log.Find(trace.Filter{Dir: oracle.Up, Message: "attachment.write", Since: since})
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	all := []any{}
	for _, request := range requests {
		items, err := x.spec.Items(message, request.Value(), func(id []byte) []byte { return uploaded(id, created, written) })
		if err != nil {
			return failed(ReasonExpectation, "%v", err)
		}
		all = append(all, items...)
	}
	return x.match("items of "+message, s.Value("is"), plain(all))
}

// uploaded joins the blocks that were written to a file.
func uploaded(id []byte, created, written []trace.Entry) []byte {
	octets := func(v oracle.Value, name string) []byte {
		b, _ := v[name].([]byte)
		return b
	}
	var key []byte
	for _, e := range created {
		if v := e.Value(); bytes.Equal(octets(v, "id"), id) {
			key = octets(v, "key")
		}
	}
	blocks := map[uint64][]byte{}
	for _, e := range written {
		v := e.Value()
		if n, ok := v["block"].(uint64); ok && bytes.Equal(octets(v, "key"), key) {
			blocks[n] = octets(v, "data")
		}
	}
	var file []byte
	for _, n := range slices.Sorted(maps.Keys(blocks)) {
		file = append(file, blocks[n]...)
	}
	return file
}
