package endpoint

import (
	"context"
	"slices"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file stores the bodies that do not fit a wire request as files, as the SDKs do (T-44). A body that fits stays
// inline, so that its readers need no option.

// smallBody is the size up to which a body is never moved.
const smallBody = 32 << 10

// item is a job, value, record or call of a request.
type item struct {
	route string
	body  *[]byte // the request's field; nil if the item has none
	room  int     // what its domain allows for an inline body
	// record is a wire request that holds the body and must fit record_value_max.
	record wire.Value
}

func jobItem(route string, body *[]byte, record wire.Value) item {
	return item{route, body, bounds.QueueBodyMax - len(route), record}
}

func valueItem(route string, key []byte, value *[]byte, record wire.Value) item {
	return item{route, value, bounds.KVValueBytesMax - len(route) - len(key), record}
}

func recordItem[H wire.StreamHeader | wire.CommitHeader](route string, body *[]byte, metadata []byte, headers []H, record wire.Value) item {
	room := bounds.StreamRecordBytesMax - len(route) - len(metadata)
	for _, entry := range headers {
		h := wire.StreamHeader(entry)
		room -= wire.StreamHeaderMinSize + len(h.Key) + len(h.Value)
	}
	return item{route, body, room, record}
}

// itemsOf returns the items of a request that can name files. The items of a batch need only fit one record each,
// because encodeBatch uploads the rest.
func itemsOf(request any) (items []item) {
	switch r := request.(type) {
	case *wire.QueueEnqueueRequest:
		return []item{jobItem(r.Route, &r.Body, r)}
	case *wire.KVWriteRequest:
		return []item{valueItem(r.Route, r.Key, &r.Value, r)}
	case *wire.RPCCallRequest:
		return []item{{r.Route, &r.Body, bounds.RPCRequestBodyMax - len(r.Route), r}}
	case *wire.QueueEnqueueBatchRequest:
		for i := range r.Entries {
			items = append(items, jobItem(r.Route, &r.Entries[i].Body, &wire.QueueEnqueueBatchRequest{Entries: r.Entries[i : i+1]}))
		}
	case *wire.StreamAppendBatchRequest:
		for i := range r.Records {
			record := &r.Records[i]
			items = append(items, recordItem(r.Route, &record.Body, record.Metadata, record.Headers, r))
		}
	case *wire.CommitApplyRequest:
		for i := range r.Parts {
			items = append(items, partItem(&r.Parts[i], &wire.CommitApplyRequest{Parts: r.Parts[i : i+1]}))
		}
	}
	return items
}

func partItem(p *wire.CommitPart, record wire.Value) item {
	switch p.Kind {
	case wire.CommitPartKindPut:
		return valueItem(p.Put.Route, p.Put.Key, &p.Put.Value, record)
	case wire.CommitPartKindInsert:
		return valueItem(p.Insert.Route, p.Insert.Key, &p.Insert.Value, record)
	case wire.CommitPartKindAppend:
		return recordItem(p.Append.Route, &p.Append.Body, p.Append.Metadata, p.Append.Headers, record)
	case wire.CommitPartKindSend:
		return jobItem(p.Send.Route, &p.Send.Body, record)
	}
	return item{}
}

func (it item) size() int {
	if it.body == nil {
		return 0
	}
	return len(*it.body)
}

// moveLargeBodies uploads the bodies of a parsed request that do not fit it, the largest first.
func (x *exchange) moveLargeBodies(ctx context.Context, p *parser, request any) error {
	if len(x.Body) <= smallBody {
		return nil
	}
	items := itemsOf(request)
	var large []int
	for i, it := range items {
		if it.size() > smallBody {
			large = append(large, i)
		}
	}
	slices.SortStableFunc(large, func(a, b int) int { return items[b].size() - items[a].size() })
	for _, i := range large {
		it := items[i]
		if findFile(filesOf(p.root), i, false) != nil {
			it.room -= bounds.AttachmentListBytes // T-20
		}
		if it.size() <= it.room && x.fits(it.record) {
			continue
		}
		id, err := x.upload(ctx, &wire.AttachmentCreateRequest{Route: it.route}, *it.body)
		if err != nil {
			return err
		}
		p.addFile(file{Index: uint32(i), IsBody: true, ID: id, Size: uint64(it.size())})
		*it.body = nil
	}
	return nil
}

func (x *exchange) fits(record wire.Value) bool {
	_, err := x.encode(record)
	return err == nil
}
