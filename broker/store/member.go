package store

import (
	"bytes"
	"errors"
)

// This file is what a cluster's replica needs to know about the store.

// MemberKey returns the key that marks a directory as part of a cluster.
func MemberKey() []byte { return []byte{0, 'n'} }

// ErrMember is the error of a single broker on a cluster's directory, whose writes the other nodes
// would never see.
var ErrMember = errors.New("the directory belongs to a cluster; start it with --cluster-nodes and --node, " +
	"or restore a backup for a single broker")

// IsMember reports whether data is marked with MemberKey.
func IsMember(data Source) (bool, error) {
	_, found, err := data.Get(MemberKey())
	return found, err
}

// IdentityKey returns the only key outside the tables that all nodes of a cluster share.
func IdentityKey() []byte { return bytes.Clone(identityKey) }

// IsIdentityKey reports whether a key is IdentityKey.
func IsIdentityKey(key []byte) bool { return bytes.Equal(key, identityKey) }

// Upgrader is an engine whose directory is marked with a format. A member's directory is not migrated
// when it is opened, because all nodes must migrate at the same log entry.
type Upgrader interface {
	// Upgrade marks the directory with the latest format, and completes the migration that MigrateFrom
	// has begun, if any.
	Upgrade() error
}

// MigrateFrom returns the change that begins the migration of data that has a format.
func MigrateFrom(format uint64) Op {
	return Op{Verb: Set, Key: positionKey, Value: position{format: format}.encode()}
}
