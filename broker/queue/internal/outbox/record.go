package outbox

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// body is the JSON of an ending. The id is a string, because JavaScript would round it.
type body struct {
	Queue         string `json:"queue"`
	ID            uint64 `json:"id,string"`
	State         string `json:"state"`
	Attempts      uint64 `json:"attempts"`
	FinishedAt    string `json:"finished_at"`
	Group         string `json:"group,omitempty"`
	Unique        string `json:"unique,omitempty"`
	Cause         string `json:"cause,omitempty"`
	Error         string `json:"error,omitempty"`
	Result        string `json:"result,omitempty"`
	ResultBase64  []byte `json:"result_base64,omitempty"`
	ResultDropped bool   `json:"result_dropped,omitempty"`
	ResultSize    uint64 `json:"result_size,omitempty"`
}

// textBodyMax is the longest body with a result as text. It leaves a record room for both routes.
// Only escapes can exceed it, which take up to six bytes for one.
const textBodyMax = 48 << 10

func recordOf(queue string, e *rows.Ending) domain.OwnRecord {
	b := body{
		Queue: queue, ID: e.ID, State: e.State.String(), Attempts: e.Attempts,
		FinishedAt: domain.FormatMs(int64(e.FinishedMs)), Group: e.Group, Unique: e.Unique,
		Cause: e.DeadOf, Error: e.Error, Result: string(e.Result), ResultDropped: e.ResultDropped, ResultSize: e.ResultSize,
	}
	var encoded []byte
	if utf8.Valid(e.Result) {
		encoded = b.encode()
	}
	if encoded == nil || len(encoded) > textBodyMax {
		b.Result, b.ResultBase64 = "", e.Result
		encoded = b.encode()
	}
	return domain.OwnRecord{Type: b.State, Body: encoded}
}

func (b *body) encode() []byte {
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(b) // strings and numbers cannot fail
	return bytes.TrimSuffix(out.Bytes(), []byte("\n"))
}

// MayBeEnding reports whether a record's body begins as that of an ending does.
func MayBeEnding(record []byte) bool { return bytes.HasPrefix(record, []byte(`{"queue":"`)) }

// QueueOf returns the queue that the body of an ending names, or the empty string for another record.
func QueueOf(record []byte) string {
	var b body
	if json.Unmarshal(record, &b) != nil || b.ID == 0 || b.FinishedAt == "" {
		return ""
	}
	return b.Queue
}
