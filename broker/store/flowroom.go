package store

import "github.com/fitzwire/fitz/generated/go/bounds"

// This file has the room that only flows get. A flow frees space only by ending, and needs some to get there. So
// it can continue even after other writes have filled a quota or the disk.

// flowReserveShare is the part of the reserve that flows may use. Deletes and replication need the lower half.
const flowReserveShare = 4

// FlowRoom is how many bytes a family's flows can write. The first three may be negative.
type FlowRoom struct {
	InQuota, InShare, OnDisk int64
	Exclusive                int64 // the part of the reserve that OnDisk includes
	BeyondShare              int64 // by how much the family has exceeded its share of the disk; InShare leaves that out
}

// FlowRoom returns that room as Refusal(Adding) last measured it.
func (t Tenant) FlowRoom() FlowRoom {
	inQuota, inShare := t.measuredRoom()
	onDisk := min(t.aboveReserve()-t.pending.Load(), plenty/2) + t.flowReserve()
	room := FlowRoom{InQuota: inQuota, InShare: min(inShare, plenty/2), OnDisk: onDisk, Exclusive: t.flowReserve()}
	if d := t.tenants.division.Load(); d != nil && int64(t.family) < int64(len(d.beyond)) {
		room.BeyondShare = d.beyond[t.family]
	}
	return room
}

// FlowReserve returns the part of a reserve that flows may use.
func FlowReserve(reserve uint64) uint64 { return reserve / flowReserveShare }

func (s *Store) flowReserve() int64 { return int64(FlowReserve(s.reserve.Load())) }

// ReclaimForFlows frees the space that ended flows still take, because others wait for it.
func (s *Store) ReclaimForFlows() {
	s.files.Hurry()
	s.files.Reclaim()
}

// ReportFlows sets how many bytes the family's started flows hold.
func (t Tenant) ReportFlows(bytes int64) { t.tenants.roomOf(t.family).flows.Store(bytes) }

// valueAllowance returns how far the upload of a large value may exceed the family's own limits. The queue has admitted
// what flows hold, so only the files that no row names yet need a limit here.
func (t Tenant) valueAllowance() int64 {
	return t.tenants.roomOf(t.family).flows.Load() + bounds.QueueFlowGraceFileBytes
}
