package endpoint

import (
	"context"
	"math"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/cursor"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// appendRecords is the plain flow with advice for records that exceed one request, which has no upload.
func appendRecords(ctx context.Context, x *exchange) (any, error) {
	request, reply := &wire.StreamAppendBatchRequest{}, &wire.StreamAppendBatchReply{}
	if err := x.parse(ctx, request); err != nil {
		return nil, err
	}
	value, err := x.encode(request)
	if err != nil && strings.Contains(err.Error(), "(record_value_max)") {
		const advice = "send fewer at once, or use commit.apply or body_file"
		return nil, Invalid("records", "must fit %d bytes together (record_value_max); %s", bounds.RecordValueMax, advice)
	}
	if err != nil {
		return nil, err
	}
	return reply, x.callEncoded(ctx, wire.TypeStreamAppendBatch, value, reply)
}

// readRequest has the SDKs' filter options in place of the encoded filter.
type readRequest struct {
	wire.StreamFetchRequest
	Types, ExceptTypes []string
	TypePrefix         string
	Cursor             string
	SkipRemoved        bool
}

// readReply has the cursor from which the next page continues.
type readReply struct {
	wire.StreamFetchReply
	Cursor string
}

// readStream rejects a position beyond the end unless the request has its own known_end, because reading on from
// there would skip every record up to that position.
func readStream(ctx context.Context, x *exchange) (any, error) {
	const absent = math.MaxUint64 // no stream gets that long
	var request readRequest
	request.KnownEnd = absent
	if err := x.parse(ctx, &request); err != nil {
		return nil, err
	}
	if clauses := request.clauses(); len(clauses) > 0 {
		filter, err := (&wire.StreamConditions{Clauses: clauses}).AppendValue(nil)
		if err != nil {
			return nil, Invalid("", "types, except_types and type_prefix do not fit a filter: %v", err)
		}
		request.Filter, request.HasFilter = filter, true
	}
	at, err := request.start()
	if err != nil {
		return nil, err
	}
	request.Position, request.DataID, request.HasDataID = at.Position, at.DataID, at.DataID != 0
	request.FailOnRemoved = request.FailOnRemoved || at != cursor.Cursor{} && !request.SkipRemoved
	checksPosition := request.KnownEnd == absent
	if checksPosition {
		request.KnownEnd = request.Position
	}
	reply := &readReply{}
	err = x.call(ctx, wire.TypeStreamFetch, &request, reply)
	if p, ok := err.(*Problem); ok && checksPosition && !request.HasDataID && p.Code == beyondEnd().Code {
		return nil, beyondEnd()
	}
	reply.Cursor = cursor.Cursor{DataID: reply.DataID, Position: reply.Next}.Text(request.Selector)
	return reply, err
}

// start returns the place that the request names, with its cursor or with from and data_id.
func (r *readRequest) start() (cursor.Cursor, error) {
	switch {
	case r.FailOnRemoved && r.SkipRemoved:
		return cursor.Cursor{}, Invalid("skip_removed", "excludes fail_on_removed")
	case r.Cursor == "":
		return cursor.Cursor{DataID: r.DataID, Position: r.Position}, nil
	case r.Position > 0 || r.HasDataID:
		return cursor.Cursor{}, Invalid("cursor", "excludes from and data_id")
	}
	at, err := cursor.Parse(r.Cursor, r.Selector)
	if err != nil {
		return at, Invalid("cursor", "is invalid: %v", err)
	}
	return at, nil
}

func beyondEnd() *Problem {
	const text = "is beyond the end, which stream.locate returns; it may belong to another selector, or predate a restore"
	return FromCode(wire.CodeStreamLogReplaced, text).at("from")
}

func (r *readRequest) clauses() (clauses []wire.StreamCondition) {
	if len(r.Types) > 0 {
		clause := wire.StreamCondition{Kind: wire.StreamConditionKindAnyOf}
		for _, name := range r.Types {
			clause.AnyOf.Choices = append(clause.AnyOf.Choices, wire.StreamChoice{Text: name})
		}
		clauses = append(clauses, clause)
	}
	for _, name := range r.ExceptTypes {
		clause := wire.StreamCondition{Kind: wire.StreamConditionKindDifferent}
		clause.Different.Text = name
		clauses = append(clauses, clause)
	}
	if r.TypePrefix != "" {
		clause := wire.StreamCondition{Kind: wire.StreamConditionKindStartsWith}
		clause.StartsWith.Text = r.TypePrefix
		clauses = append(clauses, clause)
	}
	return clauses
}
