package queue

import (
	"fmt"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the large values of requests and replies, which are files.

// parseValue validates the three fields of a request that carry a value. The value aliases the request.
func parseValue(inline []byte, named wire.QueueValueFile, hasFile bool) (rows.Value, *domain.Rejection) {
	switch file := store.File(named); {
	case !hasFile:
		return rows.Value{Inline: inline}, nil
	case len(inline) > 0:
		return rows.Value{}, reject(wire.CodeAttachmentBadRequest, "a value cannot be both inline and a file")
	case !rows.ValidFile(file):
		return rows.Value{}, reject(wire.CodeAttachmentBadRequest, fmt.Sprintf(
			"the file of a value needs an ID, and a size above queue_result_bytes_max (%d) and up to queue_value_bytes_max (%d)",
			bounds.QueueResultBytesMax, bounds.QueueValueBytesMax))
	default:
		return rows.Value{File: file}, nil
	}
}

// holdValue keeps the file of a large value until the caller releases the hold, after it has submitted the value's row.
// The hold of any other value is nil.
func (f *family) holdValue(v rows.Value) (*store.Hold, *domain.Rejection) {
	if !v.File.Present() {
		return nil, nil
	}
	hold, code, text := f.Store.Hold(v.File)
	if code != 0 {
		return nil, reject(code, text)
	}
	return hold, nil
}

// readsFiles reports whether a session can fetch a large value.
func readsFiles(s peer.Session) bool { return s.Wants(wire.CapJobHistory) && s.Wants(wire.CapTransfer) }

// offerOrReject keeps the file of a value readable, so that a reply may name it. The file may be absent. If the client
// cannot fetch it, and would take the value for an empty one, it answers the request and returns false.
func (f *family) offerOrReject(s peer.Session, call peer.Call, file store.File) bool {
	if !file.Present() {
		return true
	}
	if !readsFiles(s) {
		f.ReplyError(s, call, wire.CodeAttachmentUnsupported, fmt.Sprintf(
			"a step's value or a completed job's result has %d bytes, and this client reads at most %d; upgrade its SDK",
			file.Size, bounds.QueueResultBytesMax))
		return false
	}
	f.Store.Keep(store.Files{Body: file})
	return true
}

// resultOf returns the result of a completion whose file, if any, is valid.
func resultOf(x *wire.QueueSettlementView) rows.Result {
	if x.ResultDropped {
		return rows.Result{Dropped: true}
	}
	r := rows.Result{Value: rows.Value{Inline: x.Result}}
	if x.HasResultFile {
		r.File = store.File(x.ResultFile.Owned())
	}
	return r
}

// resultFileOf returns the file that a completion names, which may be absent, or why that is invalid.
func resultFileOf(x *wire.QueueSettlementView) (store.File, *domain.Rejection) {
	if !x.HasResultFile || x.Outcome != wire.QueueOutcomeComplete {
		return store.File{}, nil
	}
	v, rejection := parseValue(x.Result, x.ResultFile.Owned(), true)
	return v.File, rejection
}

// holdResult keeps the file of a completion, as holdValue does, but whatever the family's limits. If the file has a
// copy, it changes the completion to name that.
func (f *family) holdResult(x *wire.QueueSettlementView, copies resultCopies) (*store.Hold, *domain.Rejection) {
	file, rejection := resultFileOf(x)
	if !file.Present() {
		return nil, rejection
	}
	if copied, found := copies[file]; found {
		file, x.ResultFile.ID = copied, copied.ID
	}
	hold, code, text := f.Store.HoldBeyondLimits(file)
	if code != 0 {
		return nil, reject(code, text)
	}
	return hold, nil
}

// withoutFile changes a completion whose file is invalid or lost. Its job runs again, because a client could not tell
// which result of a batch to upload again. If the job has left its queue, only the result is lost.
func withoutFile(x *wire.QueueSettlementView, jobRemains bool, why *domain.Rejection) {
	x.Result, x.HasResultFile, x.ResultDropped = nil, false, true
	if jobRemains {
		x.Outcome, x.Reason = wire.QueueOutcomeRetry, []byte("the result cannot be stored: "+why.Text)
	}
}
