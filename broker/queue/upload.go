package queue

import (
	"errors"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// sendUploaded executes an ENQUEUE_BATCH whose entries are in an upload.
func sendUploaded(
	d *Domain, s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueBatchRequestView, key dedup.Use,
	parent *parentStep,
) {
	if req.Entries.Len() > 0 {
		d.ReplyDispatchError(s, call, wire.CodeAttachmentBadRequest, "a batch with an upload must have no entries of its own")
		return
	}
	if reason := d.Store.Refusal(store.Reading); reason != "" {
		d.ReplyDispatchError(s, call, wire.CodeQueueFull, reason)
		return
	}
	end := d.BeginUpload(s.Family())
	defer end()
	jobs, code, text := uploadedJobs(d, s.Family(), r, req.Upload)
	within := syncWithin(d.Limits, req.Buffered)
	if code == 0 {
		d.send(s, call, r, jobs, req.Files, key, parent, within)
		return
	}
	// An idempotency key or a step outlasts the upload of its original, and a resend must still succeed.
	d.Execute(s, call, store.Removing, len(r.Text()), func(f *family, _ clock.Instant) {
		if v := f.checkIdempotency(r, key); v.Resent {
			f.answerResend(f.Hold(s, call), v.Receipt, within)
		} else if parent != nil && parent.check(f, 0) == nil && parent.existing != nil {
			f.answerResend(f.Hold(s, call), parent.receipt(0), within)
		} else {
			f.ReplyError(s, call, code, text)
		}
	})
}

func uploadedJobs(d *Domain, family uint32, r pattern.Route, id [16]byte) (jobs []Job, code wire.Code, text string) {
	code, text = d.ReadUpload(family, id, wire.CodeQueueBadRequest, func(value []byte) error {
		var piece wire.QueueEnqueueBatchRequestView
		err := piece.DecodeValueWithin(value, d.Limits)
		switch {
		case err != nil:
			return err
		case piece.HasKey || piece.HasKeyLifetime || piece.HasFiles || piece.HasUpload:
			return errors.New("only the request itself can have a key, files or an upload")
		}
		jobs, err = appendJobs(jobs, r, piece.Entries)
		return err
	})
	if code == 0 && len(jobs) == 0 {
		return nil, wire.CodeQueueBadRequest, "the upload is empty"
	}
	return jobs, code, text
}
