// Package replica keeps one node's copy of a cluster's data (docs/protocol/cluster.md).
//
// Raft elects the leader and orders descriptors of 24 bytes. The payload that a descriptor names, a
// group of write batches, travels beside the Raft message and never enters the library. Log,
// payloads, vote and data share the node's one engine, so one atomic write changes all of them.
//
// One mutex guards Raft, and no code waits for the disk or the network while holding it. The writer
// goroutine performs all log writes and applies committed entries. While the node leads, a [Term] is
// the engine of one broker lifetime.
package replica
