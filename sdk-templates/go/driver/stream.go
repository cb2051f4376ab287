package driver

import (
	"context"
	"encoding/hex"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func openWriter(_ context.Context, c *call, x *fitz.Client) (result, error) {
	c.keep(x.Stream().Writer(c.Args.Route, uint64(c.Args.Offset), c.Args.writing()))
	return nil, nil
}

func (a *args) streamEntry() fitz.StreamEntry {
	return fitz.StreamEntry{Body: a.Bytes, Metadata: a.Metadata, Type: a.Type, Headers: a.Headers}
}

// shownHeaders returns a map that JSON does not write as null.
func shownHeaders(headers map[string]string) map[string]string {
	if headers == nil {
		return map[string]string{}
	}
	return headers
}

func consumeStream(ctx context.Context, c *call, x *fitz.Client) (_ result, err error) {
	k, a, o := &consumer{}, &c.Args, c.options.(*fitz.StreamConsumeOptions)
	c.keep(k) // a handler may begin at once
	k.QueueConsumer, err = x.Stream().Consume(ctx, a.Selector, a.Queue.route, k.handler(c, x), o)
	return nil, err
}

func appendRecords(ctx context.Context, c *call, handle any) (result, error) {
	var entries []fitz.StreamEntry
	for _, e := range c.Args.Entries {
		entries = append(entries, e.streamEntry())
	}
	switch handle := handle.(type) {
	case *fitz.Client:
		offset, err := handle.Stream().Append(ctx, c.Args.Route, c.Args.writing(), entries...)
		return result{"offset": offset}, err
	case *fitz.StreamWriter:
		offset, err := handle.Append(ctx, entries...)
		return result{"offset": offset, "next": handle.Offset()}, err
	}
	return nil, mistake("neither a client nor a writer: %q", c.Of)
}

func record(r fitz.StreamRecord) result {
	return attached(result{
		"route": r.Route, "offset": r.Offset, "area_offset": r.AreaOffset, "realm_offset": r.RealmOffset,
		"global_offset": r.GlobalOffset, "position": r.Position, "created_at_ms": r.CreatedAt.UnixMilli(),
		"bytes": hex.EncodeToString(r.Body), "metadata": hex.EncodeToString(r.Metadata),
		"type": r.Type, "headers": shownHeaders(r.Headers), "cursor": r.Cursor(),
	}, r.Attachment)
}

func openReader(_ context.Context, c *call, x *fitz.Client) (result, error) {
	a, open := &c.Args, x.Stream().Read
	if a.Follow {
		open = x.Stream().Follow
	}
	reader := open(a.Selector, c.options.(*fitz.ReadOptions))
	readSubscription(c, reader.All, record).reader = reader
	return nil, nil
}

func position(_ context.Context, c *call, s *stream) (result, error) {
	if s.reader == nil {
		return nil, mistake("no reader of records: %q", c.Of)
	}
	out := result{"position": s.reader.Position(), "cursor": s.reader.Cursor()}
	if id := s.reader.DataID(); id != 0 {
		out["data_id"] = id
	}
	return out, nil
}

func lastRecord(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	r, found, err := x.Stream().Last(ctx, c.Args.Route)
	if !found {
		return nil, err
	}
	return record(r), err
}

func streamInfo(ctx context.Context, c *call, x *fitz.Client) (result, error) {
	info, err := x.Stream().Info(ctx, c.Args.Route)
	out := fields(info)
	delete(out, "max_age")
	out["max_age_ms"] = info.MaxAge.Milliseconds()
	return out, err
}
