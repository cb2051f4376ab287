package replica

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A log entry is one of: empty (it begins a term), a descriptor, the number of a data format that
// it switches on, or a membership change.

// formatSize is the length of an entry that switches a format on.
const formatSize = 8

func descriptorOf(e *pb.Entry) (d descriptor, ok bool) {
	if e.GetType() != pb.EntryNormal || len(e.Data) != len(d) {
		return d, false
	}
	return descriptor(e.Data), true
}

// payloadSize is 0 for an entry without a payload.
func payloadSize(e *pb.Entry) int64 {
	d, _ := descriptorOf(e)
	return d.size()
}

func formatOf(e *pb.Entry) (format uint64, ok bool) {
	if e.GetType() != pb.EntryNormal || len(e.Data) != formatSize {
		return 0, false
	}
	return binary.BigEndian.Uint64(e.Data), true
}

// changeOf decodes a membership change, and the names of the nodes that it adds.
func changeOf(e *pb.Entry) (change *pb.ConfChangeV2, added map[uint64]string, err error) {
	change = &pb.ConfChangeV2{}
	err = proto.Unmarshal(e.Data, change)
	if err == nil && len(change.GetContext()) > 0 {
		err = json.Unmarshal(change.GetContext(), &added)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("malformed membership change: %w", err)
	}
	return change, added, nil
}

// checkEntry rejects an entry that no leader makes.
func checkEntry(e *pb.Entry) error {
	if e.GetType() == pb.EntryConfChangeV2 {
		_, _, err := changeOf(e)
		return err
	}
	if d, ok := descriptorOf(e); ok {
		if d.term() != e.GetTerm() || d.size() == 0 || d.size() > bounds.ClusterBatchBytesMax {
			return errors.New("a descriptor has the wrong term, or its size is outside cluster_batch_bytes_max")
		}
		return nil
	}
	if _, ok := formatOf(e); ok || e.GetType() == pb.EntryNormal && len(e.Data) == 0 {
		return nil
	}
	return errors.New("unknown kind of log entry")
}

// recordOp stores an entry with its payload.
func recordOp(e *pb.Entry, payload []byte) store.Op {
	value := make([]byte, 0, 3*binary.MaxVarintLen64+len(e.Data)+len(payload))
	value = store.AppendNumbers(value, e.GetTerm(), uint64(e.GetType()), uint64(len(e.Data)))
	return store.Op{Verb: store.Set, Key: logKey(e.GetIndex()), Value: append(append(value, e.Data...), payload...)}
}

// decodeRecord returns an entry and a payload that share the value's bytes.
func decodeRecord(key, value []byte) (e *pb.Entry, payload []byte, err error) {
	var term, kind, size uint64
	rest, ok := store.ReadNumbers(value, &term, &kind, &size)
	if !ok || size > uint64(len(rest)) || len(key) != len(logPrefix)+8 {
		return nil, nil, store.Damage(key)
	}
	index := binary.BigEndian.Uint64(key[len(logPrefix):])
	e, payload = &pb.Entry{Index: &index, Term: &term, Type: pb.EntryType(kind).Enum(), Data: rest[:size]}, rest[size:]
	if d, ok := descriptorOf(e); checkEntry(e) != nil || ok && !d.matches(payload) {
		return nil, nil, store.Damage(key)
	}
	return e, payload, nil
}

// readPayload returns the stored payload of an entry, or nil if the log has been cut or overwritten
// there. The index alone could name another leader's entry, so the descriptors must be equal (CL-02).
func readPayload(from store.Source, e *pb.Entry) ([]byte, error) {
	key := logKey(e.GetIndex())
	value, found, err := from.Get(key)
	if err != nil || !found {
		return nil, err
	}
	stored, payload, err := decodeRecord(key, value)
	if err != nil || !bytes.Equal(stored.Data, e.Data) {
		return nil, err
	}
	return payload, nil
}
