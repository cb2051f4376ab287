# The conformance suite. Taskfile.yml includes these tasks and defines their variables.
version: "3"

tasks:
  conformance:
    desc: Run the conformance suite on fitzd and every SDK whose toolchain is installed; arguments after -- go to fitz-conformance run
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - GOGC=400 {{.CONFORMANCE}} {{.REPORTS}} {{.CLI_ARGS}}
      - '{{if not .CLI_ARGS}}{{.TASK_EXE}} contracts:all{{end}}'

  flows:*:
    desc: Test the scope of flows in one language or all, with killed workers and brokers (for example flows:rust -- -run Random -seeds 20)
    cmds:
      - FITZ_LANGUAGES={{index .MATCH 0}} {{.GO_TEST}} -count 1 ./conformance/flows {{.CLI_ARGS}}

  contracts:*:
    desc: Test the code that fitz contract generates in one language or all, against a broker (for example contracts:rust)
    cmds:
      - FITZ_LANGUAGES={{index .MATCH 0}} {{.GO_TEST}} -count 1 ./conformance/contracts

  conformance:sparse:
    desc: Run the conformance suite with half of the SDKs' cases, which still have every scenario, transport and authentication mode
    cmds:
      - task: conformance
        vars: {CLI_ARGS: --sparse}

  conformance:sample:
    desc: Run every broker case, and every client scenario once per language, always in the same cell
    cmds:
      - 'echo "left out: the other cells of each client scenario: ./task conformance runs them, as does test:full"'
      - task: conformance
        vars: {CLI_ARGS: --sample all}

  conformance:sdk:*:
    desc: Run every client scenario once with one SDK, and its naive workers (for example conformance:sdk:rust)
    cmds:
      - 'echo "left out: the other cells of each client scenario: ./task conformance runs them, as does test:full"'
      - task: conformance
        vars: {CLI_ARGS: '--language {{index .MATCH 0}} --subject client --sample {{index .MATCH 0}}'}
      - task: conformance:ledger
        vars: {CLI_ARGS: '--language {{index .MATCH 0}} --seed 1'}

  conformance:bodies:
    desc: Run the scenarios for jobs, KV and streams with bodies of 100 kB, with the Go SDK; arguments after -- go to fitz-conformance run
    cmds:
      - task: conformance:build
      - GOGC=400 {{.CONFORMANCE}} --bodies 100kB --quiet {{.CLI_ARGS | default "--language go --sparse"}}

  conformance:ledger:
    desc: Check that naive workers and producers lose no job under faults; arguments after -- go to fitz-conformance ledger
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - .task/conformance/fitz-conformance ledger --programs .task/conformance {{.CLI_ARGS | default "--seed 1"}}

  conformance:ginkgo:
    desc: Run the conformance suite under Ginkgo, with the Go SDK
    cmds:
      - '{{.GO_TEST_LONG}} ./conformance'

  conformance:ginkgo:short:
    desc: Run the lease scenarios and the golden vectors under Ginkgo
    cmds:
      - '{{.GO_TEST}} ./conformance -ginkgo.label-filter "lease || vectors"'

  conformance:browser:
    desc: Test the TypeScript SDK's leases, observers and transfers in headless Chromium (must be on PATH)
    vars:
      ORIGIN: env FITZ_WEBSOCKET_ORIGINS=http://localhost
    cmds:
      - task: conformance:build
      - go run ./internal/dev/cmd/sdktest --build typescript
      - go build -ldflags=-X=github.com/fitzwire/fitz/internal/poison.linked=on -o .task/conformance/ ./broker/cmd/fitzd
      - go build -tags testclock -o .task/conformance/ ./broker/cmd/fitzd-test
      - >-
        .task/conformance/fitz-conformance run --driver 'node sdk-templates/typescript/dist/driver/browser.js'
        --broker '{{.ORIGIN}} .task/conformance/fitzd' --broker-virtual '{{.ORIGIN}} .task/conformance/fitzd-test'
        --scenario 'PLAIN-*,OBS-*-REAL,TRANSFER-SDK-REAL' --transport ws --slots 2 --hello-timeout 1m --answer-timeout 10s {{.CLI_ARGS}}

  conformance:follower:
    desc: Run the conformance suite through a follower of a three-node cluster, with the Go SDK; arguments after -- go to fitz-conformance run
    cmds:
      - task: conformance:build
      - GOGC=400 {{.CONFORMANCE}} --follower --quiet {{.CLI_ARGS | default "--language go --sparse"}}

  conformance:repeat:
    desc: Run the conformance suite with five other seeds; arguments after -- go to fitz-conformance run
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - |
        status=0
        for run in 1 2 3 4 5; do
          GOGC=400 {{.CONFORMANCE}} --quiet --seed $(( $(date +%s) * 10 + run )) {{.CLI_ARGS}} || status=1
        done
        exit $status

  conformance:local:
    desc: Run the conformance suite over Unix sockets and against the embedded broker, with every SDK; arguments after -- go to fitz-conformance run
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - |
        status=0
        for over in unix embedded; do
          GOGC=400 {{.CONFORMANCE}} --over $over --quiet {{.CLI_ARGS}} || status=1
        done
        exit $status

  conformance:quic:
    desc: Run the conformance suite over QUIC, with the Go and Rust SDKs; arguments after -- go to fitz-conformance run
    cmds:
      - task: conformance:build
      - GOGC=400 {{.CONFORMANCE}} --over quic --quiet {{.CLI_ARGS | default "--language go,rust"}}

  conformance:coverage:
    desc: Check that every rule and error code has an accepting and a rejecting case, or a stated reason
    cmds:
      - go run ./conformance/cmd/fitz-conformance coverage {{.CLI_ARGS}}

  conformance:mutants:
    desc: Run mutation tests, checking that the suite catches every mutant; arguments after -- go to fitz-conformance mutants
    cmds:
      - task: conformance:build
      - .task/conformance/fitz-conformance mutants --programs .task/conformance/mutants {{.CLI_ARGS}}

  conformance:mutants:changed:
    desc: Run the mutation tests that the latest change can affect
    cmds:
      - task: conformance:mutants
        vars: {CLI_ARGS: --changed-since auto}

  conformance:mutants:quick:
    desc: Run one mutation test of each package, always the same
    cmds:
      - 'echo "left out: the other mutants of each package: ./task conformance:mutants runs them, as does test:full"'
      - task: conformance:mutants
        vars: {CLI_ARGS: --quick}

  conformance:mutants:sample:
    desc: Run about three minutes of mutation tests, picked by the commit's hash, affected mutants first
    cmds:
      - task: conformance:mutants
        vars: {CLI_ARGS: '--sample 3m {{.CLI_ARGS}}'}

  conformance:build:
    desc: Build the conformance runner into .task/conformance/
    cmds:
      - mkdir -p .task/conformance
      - go build -o .task/conformance/ ./conformance/cmd/fitz-conformance

  conformance:list:
    desc: Check the scenario files and list the cases
    cmds:
      - go run ./conformance/cmd/fitz-conformance list {{.CLI_ARGS}}

  sdk:one-edit:
    desc: Check that operations, options and domains added to a copy of the spec reach every SDK without an edit of it
    env: {FITZ_LANGUAGES: all}
    cmds:
      - go run ./internal/dev/cmd/sdktest --build all
      - go build -o .task/conformance/ ./codegen/cmd/fitzgen ./conformance/cmd/fitz-conformance ./broker/cmd/fitzd
      - sh codegen/testdata/one-edit/run.sh

  sdk:one-edit:short:
    desc: Check that options and domains added to a copy of the spec reach the Go SDK without an edit of it
    cmds:
      - go build -o .task/conformance/ ./codegen/cmd/fitzgen ./conformance/cmd/fitz-conformance ./broker/cmd/fitzd
      - sh codegen/testdata/one-edit/run.sh short
