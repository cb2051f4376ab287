package domain

import (
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// OwnRecord is a stream record that the broker writes itself.
type OwnRecord struct {
	Type string
	Body []byte
}

// AppendFailure is why an Appender has changed nothing.
type AppendFailure struct {
	Text      string
	Transient bool // it ends without an operator's help, as another writer's append session does
	NoRoom    bool // storage is full or behind, and the stream is not at fault
}

// Appender lets a domain append to streams without importing theirs.
type Appender interface {
	// AppendOwn submits at least one record as one commit, atomically with the caller's batch. It may
	// read the store, so the caller holds no lock. The caller has asked whether the store accepts data,
	// and decides about the quota.
	AppendOwn(family uint32, stream pattern.Route, records []OwnRecord, with store.Batch) *AppendFailure
}
