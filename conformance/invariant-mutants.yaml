# Mutants that violate the invariants of spec/invariants.yaml in code. Each names a test of its invariant, and a text that
# the test must fail with, so that a failure for another reason does not count. The edits are as in mutants.yaml.
# The mutants of the spec are in codegen/selftest/invariants.go. `./task test:invariants` runs this list.

- id: stream.source-is-buffered
  invariant: 2
  what: The SDK reads a source to its end before it sends more than one block
  killed_by: broker/cluster TestPayloadIsReadBeforeItIsWrittenToItsEnd
  fails_with: the second block has not come back
  edits:
    - file: generated/go/fitz/transfer_upload.go
      find: var reply wire.AttachmentWriteReply
      put: |-
        var reply wire.AttachmentWriteReply
        if fault("stream.source-is-buffered") {
          from := source
          r, w := io.Pipe()
          go func() { all, err := io.ReadAll(from); w.Write(all); w.CloseWithError(err) }()
          defer r.Close()
          source = r
        }

- id: stream.sink-is-buffered
  invariant: 2
  what: The SDK writes a download to its sink only when it is complete
  killed_by: broker/cluster TestPayloadIsReadBeforeItIsWrittenToItsEnd
  fails_with: the first block has not come back
  edits:
    - file: generated/go/fitz/transfer_download.go
      find: var reply wire.AttachmentReadReplyView
      put: |-
        var reply wire.AttachmentReadReplyView
        if fault("stream.sink-is-buffered") {
          to, done := sink, make(chan struct{})
          r, w := io.Pipe()
          go func() { all, _ := io.ReadAll(r); to.Write(all); close(done) }()
          defer func() { w.Close(); <-done }()
          sink = w
        }

- id: memory.upload-is-kept
  invariant: 3
  what: The broker keeps every block of an upload in memory until the file is complete
  killed_by: broker/internal/e2e TestMemoryDoesNotFollowThePayload
  fails_with: "upload: the heap has grown"
  edits:
    - file: broker/attachment/upload.go
      find: u.stored++
      put: |-
        u.stored++
        if fault("memory.upload-is-kept") {
          kept := append([]byte(nil), block.Data()...)
          context.AfterFunc(u.ctx, func() { clear(kept) })
        }

- id: flow.sinks-take-turns
  invariant: 4
  what: Downloads write to their sinks one at a time, so a stalled sink holds up the others
  killed_by: broker/cluster TestStalledTransfersHoldUpNothingElse
  fails_with: a download waits for the stalled transfers
  edits:
    - file: generated/go/fitz/transfer_download.go
      find: if err := writeBlock(sink, reply.Data); err != nil {
      put: |-
        write := writeBlock
        if fault("flow.sinks-take-turns") {
          write = func(sink io.Writer, data []byte) error { return writeInTurn(ctx, sink, data) }
        }
        if err := write(sink, reply.Data); err != nil {
    - file: generated/go/fitz/transfer_slots.go
      find: func (p *slots) release() { <-p.held }
      put: |-
        func (p *slots) release() { <-p.held }
        var sinkTurn atomic.Pointer[chan struct{}] // for fault("flow.sinks-take-turns")
        func writeInTurn(ctx context.Context, sink interface{ Write([]byte) (int, error) }, data []byte) error {
          sinkTurn.CompareAndSwap(nil, new(make(chan struct{}, 1)))
          select {
          case *sinkTurn.Load() <- struct{}{}:
            defer func() { <-*sinkTurn.Load() }()
            return writeBlock(sink, data)
          case <-ctx.Done():
            return ctx.Err()
          }
        }

- id: control.drop-in-first-session
  invariant: 6
  what: The SDK cancels a transfer in another session than the one that carries its blocks
  killed_by: broker/cluster TestTransferIsControlledInItsOwnSessionWhichDoesNotLast
  fails_with: the first session has carried
  edits:
    - file: generated/go/fitz/transfer_flow.go
      find: s.drop(t.id)
      put: |-
        if fault("control.drop-in-first-session") {
          s = t.engine.latestSession()
        }
        s.drop(t.id)

- id: control.session-is-permanent
  invariant: 6
  what: The SDK keeps the session of a transfer open after the transfer has ended
  killed_by: broker/cluster TestTransferIsControlledInItsOwnSessionWhichDoesNotLast
  fails_with: the second session has carried
  edits:
    - file: generated/go/fitz/transfer_link.go
      find: "if own.users > 0 {\n\t\treturn never, false"
      put: "if own.users > 0 || fault(\"control.session-is-permanent\") {\n\t\treturn never, false"

- id: topology.embedded-is-apart
  invariant: 8
  what: A client inside the broker's process does not share routes with the clients that connect to it
  killed_by: internal/dev/e2e/clustertest TestOneServiceRunsInEveryTopology
  fails_with: rpc://acme/tickets/next
  edits:
    - file: broker/embedded/embedded.go
      find: return fitz.Connect(ctx, "fitz://embedded",
      put: |-
        if fault("topology.embedded-is-apart") {
          h, _ = Start(ctx, Options{})
        }
        return fitz.Connect(ctx, "fitz://embedded",

- id: consensus.entry-has-payload
  invariant: 10
  what: Each Raft entry carries its payload after its descriptor
  killed_by: broker/cluster/replica TestRaftCarriesOnlyDescriptors
  fails_with: a Raft message had
  edits:
    - file: broker/cluster/replica/term.go
      find: if r.raft.Propose(d[:]) != nil {
      put: |-
        data := d[:]
        if fault("consensus.entry-has-payload") {
          data = append(data, payload...)
        }
        if r.raft.Propose(data) != nil {
    - file: broker/cluster/replica/entry.go
      find: len(e.Data) != len(d) {
      put: len(e.Data) < len(d) || len(e.Data) > len(d) && !fault("consensus.entry-has-payload") {
    - file: broker/cluster/replica/message.go
      find: if size > bounds.ClusterMessageBytesMax {
      put: if size > bounds.ClusterMessageBytesMax && !fault("consensus.entry-has-payload") {

- id: replication.sender-buffers
  invariant: 11
  what: The leader holds a whole snapshot in memory before it sends it
  killed_by: broker/cluster/replica TestSnapshotIsStreamed
  fails_with: were read and not yet stored
  edits:
    - file: broker/cluster/replica/snapshot.go
      find: out := bufio.NewWriter(w)
      put: |-
        out := bufio.NewWriter(w)
        if fault("replication.sender-buffers") {
          out = bufio.NewWriterSize(w, 64<<20)
        }

- id: replication.receiver-buffers
  invariant: 11
  what: A node holds a whole snapshot in memory before it stores it
  killed_by: broker/cluster/replica TestSnapshotIsStreamed
  fails_with: were read and not yet stored
  edits:
    - file: broker/cluster/replica/snapshot.go
      find: func (r *Replica) stage(rows io.Reader) error {
      put: |-
        func (r *Replica) stage(rows io.Reader) error {
        if fault("replication.receiver-buffers") {
          whole := bufio.NewReaderSize(rows, 64<<20)
          whole.Peek(64 << 20)
          rows = whole
        }

- id: replication.file-after-upload
  invariant: 11
  what: The leader copies a file to the other nodes only when its upload is complete
  killed_by: broker/cluster TestFileIsCopiedWhileItIsUploaded
  fails_with: the first blocks on a follower
  edits:
    - file: broker/store/upload.go
      find: if u.blocks == 0 {
      put: |-
        if fault("replication.file-after-upload") && !block.Last() {
          u.blocks++
          return nil
        }
        if u.replication == nil {

- id: cost.unset-option-is-sent
  invariant: 12
  what: A message without options still carries a presence byte
  killed_by: codegen/golang/wiretest TestUnsetOptionsAreNotSent
  fails_with: a message without options has
  edits:
    - file: generated/go/wire/queue.go
      find: w.Bytes(&fieldQueueEnqueueRequest_Body, m.Body, bounds.QueueBodyMax-len(m.Route))
      put: |-
        w.Bytes(&fieldQueueEnqueueRequest_Body, m.Body, bounds.QueueBodyMax-len(m.Route))
        if fault("cost.unset-option-is-sent") && !m.HasDelay {
          w.Bool(false)
        }

- id: limit.subscriptions-are-unlimited
  invariant: 13
  what: The broker accepts notice subscriptions whatever memory they take
  killed_by: broker/notice TestRegistrationBounds
  fails_with: bytes exceed the limit
  edits:
    - file: broker/notice/family.go
      find: <= x.limits.NoticeFamilyBytesMax
      put: <= x.limits.NoticeFamilyBytesMax || fault("limit.subscriptions-are-unlimited")

- id: limit.zmq-queue-ignores-bytes
  invariant: 13
  what: A ZeroMQ socket limits its queues by the number of messages alone
  killed_by: tools/zmq TestOutgoingQueueIsLimited
  fails_with: want context deadline exceeded
  edits:
    - file: tools/zmq/queue.go
      find: l.bytes >= limit.bytes
      put: l.bytes >= limit.bytes && !fault("limit.zmq-queue-ignores-bytes")

- id: connector.claims-the-queue
  invariant: 14
  what: A connector claims the delivery guarantee of its queue, although its other part is weaker
  killed_by: tools/connect/internal/config TestGuaranteeIsTheWeakestPart
  fails_with: "source of "
  edits:
    - file: tools/connect/internal/config/guarantee.go
      find: if foreign.Assumes != "" && foreign.Assumes != d.Claim().Assumes {
      put: |-
        if fault("connector.claims-the-queue") {
          g.Delivery = queue.Delivery
        }
        if foreign.Assumes != "" && foreign.Assumes != d.Claim().Assumes {
