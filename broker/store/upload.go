package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/fitzwire/fitz/broker/store/filestore"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Upload writes a client's file within the limits of its family. One goroutine at a time uses it, and calls Abort unless the last
// block was stored.
type Upload struct {
	tenant      Tenant
	name        filestore.Name
	writer      *filestore.Writer
	replication Replication // nil in a single broker, and before the first block
	blocks      uint32
	isValue     bool
}

// MarkValue gives the file the room of ValueRoom.
func (u *Upload) MarkValue() { u.isValue = true }

// Upload begins a file with a new ID. It does not wait.
func (t Tenant) Upload(id [16]byte) (*Upload, error) {
	writer, err := t.files.Create(t.nameOf(id))
	if err != nil {
		return nil, err
	}
	return &Upload{tenant: t, name: t.nameOf(id), writer: writer}, nil
}

// FileRoom returns why the family's files cannot grow by that many bytes, or 0 (T-14). It may read the disk.
func (t Tenant) FileRoom(bytes int64) (wire.Code, string) { return t.fileRoom(bytes, false) }

// ValueRoom is FileRoom for the large value of a step or a job. Its work is done, and its flow frees room only by
// finishing, so it may exceed the family's own limits, and use a part of the reserve.
func (t Tenant) ValueRoom(bytes int64) (wire.Code, string) { return t.fileRoom(bytes, true) }

func (t Tenant) fileRoom(bytes int64, isValue bool) (wire.Code, string) {
	var beyondLimits, ofReserve int64
	if isValue {
		beyondLimits, ofReserve = t.valueAllowance(), t.flowReserve()
	}
	if reason := t.Store.Refusal(Reading); reason != "" {
		return wire.CodeAttachmentBusy, reason
	}
	if reason := t.beyondFamilyBytes(bytes - beyondLimits); reason != "" {
		return wire.CodeAttachmentFull, reason
	}
	t.refreshSpace()
	if t.aboveReserve()+ofReserve < max(t.pending.Load(), bytes) || t.engine.Exhausted() {
		return wire.CodeAttachmentFull, textReserve
	}
	if reason := t.fullWith(bytes, beyondLimits); reason != "" {
		return wire.CodeAttachmentFull, reason
	}
	return 0, ""
}

// beyondFamilyBytes returns a reason if that many more bytes exceed attachment_family_bytes_max.
func (t Tenant) beyondFamilyBytes(bytes int64) string {
	most := t.limits.AttachmentFamilyBytesMax
	if bytes <= most-t.files.Usage(t.family).CountedBytes() {
		return ""
	}
	return fmt.Sprintf("storage full: the tenant's files have reached attachment_family_bytes_max (%d)", most)
}

// Append stores the next block. After the last one the file is durable, and a row may name it. It waits for the disk, and in a cluster
// for other nodes. No error ends the process (T-15).
func (u *Upload) Append(ctx context.Context, block filestore.Block) (wire.Code, string) {
	t, bytes := u.tenant, int64(len(block.Data()))
	appending := &t.tenants.roomOf(t.family).appending
	withOthers := appending.Add(bytes) // the family's concurrent uploads must not count on the same room
	if code, text := t.fileRoom(withOthers, u.isValue); code != 0 {
		appending.Add(-bytes)
		return code, text
	}
	ceiling := t.fileCeiling.Load() - int64(t.reserve.Load()) - t.pending.Load()
	if u.isValue {
		ceiling += t.flowReserve()
	}
	err := u.writer.AppendWithin(block, ceiling)
	appending.Add(-bytes)
	if err == nil {
		t.accountFile(bytes)
		err = u.replicate(ctx, block)
	}
	if err == nil && block.Last() {
		err = u.finish(ctx)
	}
	switch {
	case err == nil:
		return 0, ""
	case errors.Is(err, filestore.ErrReserve):
		return wire.CodeAttachmentFull, textReserve
	case filestore.IsFull(err):
		return wire.CodeAttachmentFull, "storage full: there is no space for the file"
	case ctx.Err() == nil:
		t.Log.Error("an attachment cannot be stored", "family", t.family, "error", filestore.Redact(err.Error()))
	}
	return wire.CodeAttachmentBackendError, "the file cannot be stored; the broker's log has the cause"
}

func (u *Upload) replicate(ctx context.Context, block filestore.Block) error {
	if u.tenant.replicator == nil {
		return nil
	}
	if u.blocks == 0 {
		u.replication = u.tenant.replicator.Replicate(u.name)
	}
	u.blocks++
	return u.replication.Written(ctx, u.blocks-1, block)
}

func (u *Upload) finish(ctx context.Context) error {
	if err := u.writer.Finish(); err != nil {
		return err
	}
	if u.tenant.aboveReserve() < spaceBytes { // the last measurement may have counted the file and also its booking
		u.tenant.measure()
	}
	if u.replication != nil {
		if err := u.replication.Finish(ctx); err != nil {
			return err
		}
	}
	u.tenant.files.Confirm(u.name)
	return nil
}

// Abort removes the file. It waits for the disk.
func (u *Upload) Abort() {
	if u.replication != nil {
		u.replication.Abort()
	}
	err := u.writer.Abort()
	if err == nil {
		err = u.tenant.files.Discard(u.name) // only its replication has failed
	}
	u.tenant.fileFreed(err)
}

// accountFile notes bytes as written to a file of the family.
func (t Tenant) accountFile(bytes int64) {
	t.tenants.written.Add(bytes)
	t.tenants.roomOf(t.family).added.Add(bytes)
	if t.unmeasuredFiles.Add(bytes) >= spaceBytes || t.aboveReserve() < spaceBytes {
		t.unmeasuredFiles.Store(0)
		t.measure()
	}
}
