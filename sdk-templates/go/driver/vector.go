package driver

import (
	"context"
	"encoding/hex"
	"slices"

	"github.com/fitzwire/fitz/generated/go/codec"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// readVector reads a record that a client gets (dir down) or sends (up), and writes again what it has read.
func readVector(_ context.Context, c *call) (result, error) {
	record, rest, err := codec.NextRecord(c.Args.Bytes)
	if err != nil || len(rest) > 0 {
		return result{"verdict": "reject"}, nil
	}
	typ := wire.MessageType(record.Type)
	info, _ := wire.LookupMessage(typ)
	if refusal, ok := wire.DecodeRefusal(record.Value); ok && c.Args.Dir == "down" && info.Class == wire.Request &&
		typ != wire.TypeRPCInvoke {
		return result{"verdict": "accept", "code": refusal.Code, "text": refusal.Message}, nil
	}
	at := slices.IndexFunc(wire.Messages, func(m wire.MessageLayout) bool {
		return m.Type == typ && (m.ToClient && c.Args.Dir == "down" || m.ToBroker && c.Args.Dir == "up")
	})
	if at < 0 && info.Class == wire.Request { // only a refusal answers this request
		return result{"verdict": "reject", "offset": codec.RecordHeaderSize(record.Type)}, nil
	}
	if at < 0 {
		return result{"verdict": "ignore"}, nil
	}
	value := wire.Messages[at].New()
	if bad := codec.AsError(value.DecodeValue(record.Value)); bad != nil {
		return result{"verdict": "reject", "offset": codec.RecordHeaderSize(record.Type) + bad.Offset}, nil
	}
	again, err := value.AppendValue(nil)
	if err != nil {
		return nil, err
	}
	return result{"verdict": "accept", "bytes": hex.EncodeToString(codec.AppendRecord(nil, record.Type, again))}, nil
}
