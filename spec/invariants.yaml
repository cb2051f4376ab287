# yaml-language-server: $schema=schema/invariants.schema.json
# The fourteen rules that every change keeps, each with its reason in front. One that is wrong is amended here first, and only then is code changed.
# Each has a mutant that violates it and that one of its checks catches: for a rule in codegen/selftest/invariants.go, and for a test in
# conformance/invariant-mutants.yaml. left_to_review names the violations that no check detects.
invariants:
  # A broker that reads meaning out of a path gives two layers the chance to read it differently.
  - number: 1
    name: opaque_endpoints
    doc: "Endpoint paths are opaque identifiers: dispatch is an exact map. Only the route types inside a message have a grammar, and there is one grammar."
    state: enforced
    left_to_review: "The rules see only the spec, and dispatch_exact only finds the switch over message numbers. A handler could still parse a field of type string."
    checks:
      - rule: ENDPOINT_OPAQUE
      - rule: ROUTE_GRAMMAR
      - rule: MESSAGE_NUMBER
      - generated: dispatch_exact
  # A size that fits today is a limit tomorrow.
  - number: 2
    name: payload_may_stream
    doc: "A user payload may remain a stream from one end to the other."
    state: enforced
    checks:
      - test: broker/cluster TestPayloadIsReadBeforeItIsWrittenToItsEnd
  # The memory of the broker must follow the number of flows, not the size of what they carry. Storage in memory is an engine, not the core.
  - number: 3
    name: no_whole_payload
    doc: "The core never has to hold a whole payload."
    state: enforced
    checks:
      - test: broker/internal/e2e TestMemoryDoesNotFollowThePayload
  # A flow that is not read must not hold up another.
  - number: 4
    name: one_flow_one_stream
    doc: "One flow of data is one stream where the transport has streams; elsewhere it is one flow id. A stalled flow holds up no other."
    state: enforced
    checks:
      - test: broker/cluster TestStalledTransfersHoldUpNothingElse
      - test: broker/transport/quic TestEachTransferHasItsOwnStream
      - test: broker/transport/quic TestStalledStreamsHoldUpNoOther
  # A reply reports what the broker did. Read as an acknowledgement it would promise something about a third party.
  - number: 5
    name: reply_is_no_acknowledgement
    doc: "A reply and an acknowledgement are different things and never share a message."
    state: enforced
    left_to_review: "The rules trust the class of a message and the role of a field. They do not see an acknowledgement that is not declared as one."
    checks:
      - rule: MESSAGE_CLASS
      - rule: ANSWERED_BY
  # A channel of its own is one more thing that stalls, and loses its order against the transfer.
  - number: 6
    name: control_rides_along
    doc: "Control messages about a transfer travel with it; there is no permanent control stream."
    state: enforced
    checks:
      - test: broker/cluster TestTransferIsControlledInItsOwnSessionWhichDoesNotLast
  # A promise about a hop that its issuer does not see is worth nothing.
  - number: 7
    name: next_hop_only
    doc: "Every guarantee is about the next hop and names who issues it."
    state: enforced
    left_to_review: "Only a word list guards it: WORD_PROMISE looks for four phrases in the spec's docs. It sees no promise in other words, in a method's doc or in the manual, and not whether a guarantee names its issuer."
    checks:
      - rule: WORD_PROMISE
  # A program must not be rewritten because its topology changes.
  - number: 8
    name: same_concepts
    doc: "Use with and without a broker shares the concepts and the client types."
    state: enforced
    checks:
      - test: conformance/cmd/fitz-conformance TestSuiteOverUnixSocketsAndEmbedded
      - test: internal/dev/e2e/clustertest TestOneServiceRunsInEveryTopology
      - test: broker/embedded TestSDKLinksNoBrokerAndEmbeddedLinksNoRaft
  # A client that knows the parts depends on them.
  - number: 9
    name: one_logical_broker
    doc: "A cluster looks like one broker: no client-visible message reveals its nodes."
    state: enforced
    left_to_review: "Only a word list guards it: WORD_TOPOLOGY looks for node, shard, leader, replica and follower in the names of the spec. It sees no field with another name, and no value or error text."
    checks:
      - rule: WORD_TOPOLOGY
  # A log on which all parts agree is the slowest path there is. Raft orders every write, but its entries are descriptors of a fixed size:
  # a write waits for a majority, and its payload never enters the consensus library.
  - number: 10
    name: consensus_carries_control
    doc: "Consensus carries control state, never bulk payload."
    state: enforced
    checks:
      - test: broker/cluster/replica TestRaftCarriesOnlyDescriptors
      - test: internal/dev/doctest TestOnlyTheReplicaImportsRaft
  # As 3, for the way between parts of a broker. Payloads flow alongside Raft's messages, and no node holds a whole snapshot in memory.
  - number: 11
    name: replication_streams
    doc: "Replication of payloads is a stream."
    state: enforced
    checks:
      - test: broker/cluster/replica TestSnapshotIsStreamed
      - test: broker/cluster TestFileIsCopiedWhileItIsUploaded
  # Otherwise every feature is paid for by those who do not use it.
  - number: 12
    name: off_costs_nothing
    doc: "A guarantee that is off costs nothing on the hot path: no state, no allocation, no bytes."
    state: enforced
    left_to_review: "The tests cover the codecs, the matching of routes and a job without options or steps. No check finds state that a domain keeps for a guarantee that is off."
    checks:
      - rule: CAPABILITY_NEEDED
      - rule: TAIL_DEFAULT
      - test: codegen/golang/wiretest TestAllocations
      - test: codegen/golang/wiretest TestUnsetOptionsAreNotSent
      - test: broker/subscription TestMatchAllocatesNothing
      - test: broker/queue TestPlainMessageAllocations
  # One peer must not be able to end the work of all others.
  - number: 13
    name: bounded_memory
    doc: "A peer cannot make memory grow without limit: every variable-size field and every table keyed by peer input has a named limit."
    state: enforced
    left_to_review: "The rules cover every field. A new table in the broker has no check until someone writes its test."
    checks:
      - rule: BOUND_MISSING
      - rule: BOUND_UNKNOWN
      - rule: BOUND_REACTION
      - rule: BOUND_SHARE
      - rule: SIZE_SENT
      - test: codegen/load FuzzLoad
      - test: codegen/golang/wiretest TestBounds
      - test: codegen/golang/wiretest TestListBounds
      - test: codegen/golang/wiretest TestCountIsNoAllocation
      - test: codegen/golang/wiretest TestBoundsTable
      - test: broker/lease TestRegistrationBounds
      - test: broker/notice TestRegistrationBounds
      - test: broker/notice TestJobsAreBounded
      - test: broker/rpc TestWaitingCallsAreBounded
      - test: broker/rpc TestRunningCallsAreBounded
      - test: broker/queue TestStepsOfAJobAreLimited
      - test: broker/queue TestJobOfAFullQueueHasLimitedRoomForCheckpoints
      - test: broker/queue TestFlowThatSendsChildrenWithoutEndIsStopped
      - test: broker/queue TestFamiliesShareTheBudgetOfTheIndex
      - test: broker/internal/e2e TestFamilyWorksWhileAnotherFillsALimit
      - test: tools/zmq TestOutgoingQueueIsLimited
      - test: tools/zmq TestIncomingQueueIsLimited
      - test: tools/zmq TestPeerThatFloodsFillsOneQueue
      - test: tools/zmq TestPeerThatNeverReadsFillsOneQueue
      - test: tools/zmq TestMaxMsgSize
      - test: tools/zmq TestMaxMsgSizeIsFiniteByDefault
      - test: tools/zmq TestMaxPeersCountsHandshakesAndUnreadQueues
      - test: tools/zmq TestSubscriptionsOfAPeerAreLimited
      - test: tools/zmq TestOwnSubscriptionsAreLimited
      - test: tools/zmq TestSubscriptionTurnoverFillsNothing
      - test: tools/zmq TestStalledHandshakeEndsAtHandshakeIvl
      - test: tools/zmq TestBacklogReachesTheKernel
      - test: tools/zmq TestLingerIsFiniteByDefault
      - test: tools/zmq TestMaxSockets
      - test: tools/zmq/zmtp TestDeclaredSizeIsNotAllocated
      - test: tools/zmq/zmtp TestPingsWithoutReadingFillNothing
  # The weakest of the three decides.
  - number: 14
    name: connector_honesty
    doc: "A connector claims only what its concrete source, queue and sink can prove."
    state: enforced
    checks:
      - test: tools/connect/internal/config TestGuaranteeIsTheWeakestPart
      - test: tools/connect/cmd/fitz-connect TestCheckRefusesWhatMQTTCannotProve
      - test: tools/connect/cmd/fitz-connect TestEveryClaimHasItsKillTest
      - test: tools/connect/internal/mqtt TestWeakerServerStopsTheConnector
      - test: tools/connect/internal/webhook TestWeakerBrokerIsRefused
