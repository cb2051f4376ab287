# The parts of test:long. Taskfile.yml includes these tasks and defines their variables.
version: "3"

tasks:
  test:long:
    desc: Run longer randomized tests and all real-time tests, which are the tasks long:*
    # Each part is a process of its own, which gets the sizes from its environment.
    env:
      HISTORIES: '{{.HISTORIES}}'
      SEEDS: '{{.SEEDS}}'
      KILLS: '{{.KILLS}}'
      CRASHES: '{{.CRASHES}}'
      WORKLOADS: '{{.WORKLOADS}}'
      EDITS: '{{.EDITS}}'
      SCHEDULES: '{{.SCHEDULES}}'
      REQUESTS: '{{.REQUESTS}}'
      CHECKS: '{{.CHECKS}}'
      FUZZ_SECONDS: '{{.FUZZ_SECONDS}}'
    cmds:
      - '{{.PARTS}} {{.LONG_PARTS}}'

  long:histories:
    desc: Check HISTORIES random histories (default 100000) of leases and of calls against their models
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run "^Test(Linearizable|Model)$" ./broker/lease ./broker/rpc -histories {{.HISTORIES | default "100000"}}'

  long:store:
    desc: Run SEEDS seeds (default 20000) of the store's model, linearizability and corruption tests
    cmds:
      - >-
        {{.GO_TEST_LONG}} -count 1 -run '^Test(Linearizable|VersionsAreLinearizable|ModelInMemory|FlippedBit)$' ./broker/store
        -seeds {{.SEEDS | default "20000"}}

  long:power-cuts:
    desc: Cut the power during the store's longer operations, with 1,000 seeds each
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run "PowerCuts?During|FlowsEndAfterASalvage|OverlayReadsLike" ./broker/store -seeds 1000'
      - '{{.GO_TEST_LONG}} -count 1 -run DuringRecovery ./broker/cluster -seeds 1000'

  long:scan:
    desc: Scan a million keys while others write
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run ^TestScanWhileOthersWrite$ ./broker/kv -keys 1000000'

  long:kills:
    desc: Kill fitzd KILLS times (default 1000) under writers, and as often under transactions
    cmds:
      - '{{.GOTEST}} -show kills -- {{.LONG_FLAGS}} -count 1 -run "^Test(Killed|BankUnderKills)$" ./broker/cmd/fitzd -kills {{.KILLS | default "1000"}}'

  long:vault:
    desc: Test fitzd against a real Vault; needs micromamba
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run "^Test(AgentRecipe$|RealVault)" ./broker/cmd/fitzd -agent'

  long:streams:
    desc: Check streams against their model through CRASHES power cuts (default 100000), and filter ten million records
    cmds:
      - >-
        {{.GO_TEST_LONG}} -count 1 -run '^Test(Model|LongFilteredRead)$' ./broker/stream
        -crashes {{.CRASHES | default "100000"}} -records 10000000

  long:spec-edits:
    desc: Check the verdicts of fitzgen breaking against the codecs, for EDITS random edits of the spec (default 450)
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run ^TestVerdictAgreesWithCodecs$ ./codegen/internal/breaking -edits {{.EDITS | default "450"}}'

  long:roaming:
    desc: Keep a lease over QUIC for a minute while the client's address changes
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run ^TestLeaseIsKeptWhile ./internal/dev/e2e/quictest -roam-seconds 60'

  long:scale:
    desc: Test queues, schedules, stream consumers and cron expressions at full size
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 ./broker/queue ./broker/schedule ./broker/consumer ./internal/cron -full'
      - '{{.GO_TEST_LONG}} -count 1 -v ./internal/dev/e2e/backlogtest -full'

  long:jobs:
    desc: Check what users expect of job control in WORKLOADS random histories (default 5000) for each model
    cmds:
      - >-
        {{.GO_TEST_LONG}} -count 1 ./broker/queue -workloads {{.WORKLOADS | default "5000"}}
        -run '^Test(EveryJobRunsInItsTurn|OptionsMeanTheSameEverywhere|WhateverDoesNotMoveIsReported)$'

  long:sdk:go:
    desc: Run the Go SDK's randomized tests with SCHEDULES seeds each (default 10000)
    cmds:
      - FITZ_SCHEDULES={{.SCHEDULES | default "10000"}} {{.GO_TEST_LONG}} -count 1 ./sdk-templates/go/fitz

  long:sdks:
    desc: Run the other SDKs' tests with SCHEDULES seeds each (default 500), and fuzz each codec property for FUZZ_SECONDS (default 600)
    cmds:
      - >-
        FITZ_SCHEDULES={{.SCHEDULES | default "500"}} FITZ_REQUESTS=100000 FITZ_FUZZ_SECONDS={{.FUZZ_SECONDS | default "600"}}
        go run ./internal/dev/cmd/sdktest {{.CLI_ARGS | default "all"}}

  long:crosstalk:
    desc: Check that each of REQUESTS requests (default 1000000) of one Go client gets its own reply
    cmds:
      - FITZ_REQUESTS={{.REQUESTS | default "1000000"}} {{.GO_TEST_LONG}} -count 1 -run ^TestNoCrosstalk ./sdk-templates/go/package/tests

  long:realtime:
    desc: Run the tests that wait in real time
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 ./internal/dev/e2e/realtime ./tools/internal/demo/fleet'

  long:latency:
    desc: Compare a client's latency with and without misbehaving peers; needs an idle machine
    cmds:
      - FITZ_LATENCY=1 go test {{.LONG_FLAGS}} -count 1 -run '^TestLatencyUnderSiege$' -v ./broker/internal/e2e

  long:properties:
    desc: Run the Go property tests with CHECKS cases each (default 2000)
    set: [pipefail]
    cmds:
      - |
        packages=$(echo pgregory.net/rapid | {{.TEST_PACKAGES}})
        {{.GO_TEST_LONG}} -count 1 $packages -rapid.checks {{.CHECKS | default "2000"}}
