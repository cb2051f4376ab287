package stream

import (
	"cmp"
	"context"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// Holdings is part of domain.Inspected.
func (d *Domain) Holdings(s peer.Session, h *domain.Holdings) {
	d.Look(s.Family(), func(f *family) {
		for _, a := range f.sessions[s.Number()] {
			h.AppendSessions++
			h.Add(adminapi.HoldingKindAppendSession, a.resource.route.Canonical(), "")
		}
		f.ListSubscriptions(s, h)
	})
}

// Usage is part of domain.Inspected.
func (d *Domain) Usage(number uint32, use domain.Use) {
	d.Look(number, func(f *family) {
		use("streams_per_family_max", f.usage[occupied].count, d.Limits.StreamsPerFamilyMax)
		use("stream_family_bytes_max", f.usage[occupied].bytes, d.Limits.StreamFamilyBytesMax)
		use("stream_retention_family_bytes_max", f.settings.bytes.Load(), d.Limits.StreamRetentionFamilyBytesMax)
		use("stream_sessions_per_family_max", int64(f.idle.Len()), d.Limits.StreamSessionsPerFamilyMax)
		f.Registrations.Usage(use)
	})
}

func settingsOf(f *family) domain.Ordered[setting] { return f.settings.byPath }

// Settings lists the retention that clients have set, also for streams without records.
func (d *Domain) Settings(ctx context.Context, number uint32, sel pattern.Selector, yield func(adminapi.RetentionSetting) bool) error {
	return domain.ListTable(ctx, d.Durable, number, yield, settingsOf, func(s setting) (adminapi.RetentionSetting, bool) {
		return adminapi.RetentionSetting{Route: s.route.Text(), MaxAgeSeconds: s.age.Seconds(), MaxBytes: s.bytes}, sel.Matches(s.route)
	})
}

// Records lists the synced records of a stream before an offset, newest first, with the first maxBytes of each body and metadata.
func (d *Domain) Records(ctx context.Context, number uint32, r pattern.Route, before uint64, maxBytes int, yield func(adminapi.StreamRecord) bool) error {
	err := d.Available(store.Reading)
	if err != nil {
		return err
	}
	var low, high []byte
	var horizon horizon
	d.Look(number, func(f *family) {
		if found, known := f.resources.Get(r.Path()); known {
			low, high = found.key(f, found.start()), found.key(f, min(before, found.readable))
		}
		horizon = f.horizon(r)
	})
	for key, value := range d.Store.Scan(low, high, true, &err) {
		rec := record(value)
		if !rec.whole() {
			return d.Store.Corrupt(key)
		}
		discriminator, metadata, body := rec.parts()
		files := rec.files()
		item := adminapi.StreamRecord{
			Offset: rec.offsets(key)[inResource], CreatedAt: domain.FormatMs(int64(rec.createdMs())), Discriminator: string(discriminator),
			Metadata: domain.Excerpt(metadata, maxBytes), Body: domain.Excerpt(body, maxBytes), Size: uint64(len(body)) + files.Body.Size,
			LargeBody: files.Body.Present(), HasAttachment: files.Attachment.Present(), AttachmentSize: files.Attachment.Size,
		}
		for _, h := range rec.appendHeaders(nil) { // the scan reuses the record's memory
			item.Headers = append(item.Headers, adminapi.MessageHeader{Name: strings.Clone(h.Key), Value: strings.Clone(h.Value)})
		}
		if ctx.Err() != nil || horizon.hides(rec) || !yield(item) {
			break
		}
	}
	return cmp.Or(err, ctx.Err())
}
