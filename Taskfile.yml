version: "3"

silent: true

vars:
  COMMIT:
    sh: git rev-parse --short=12 HEAD 2>/dev/null || echo unknown
  LDFLAGS: -X github.com/fitzwire/fitz/internal/version.Commit={{.COMMIT}}
  BINARIES: ./broker/cmd/fitzd ./codegen/cmd/fitzgen ./tools/cmd/fitz ./tools/cmd/fitz-up ./sdk-templates/go/examples/shop ./conformance/cmd/fitz-conformance
  CONFORMANCE: .task/conformance/fitz-conformance run --programs .task/conformance
  PARTS: go run ./tools/cmd/parts -task {{.TASK_EXE}}
  QUICK_CHECKS: check:format check:shell check:spec check:drift
  # With CI=true the task test runs these before any test. The other checks of test:ci wait for the cache that .ci/run fills.
  SLOW_CHECKS: check:lint check:selftest conformance:coverage check:reference check:compat docs
  # gotest reports skips, and selects tests by the tier that they declare: see go doc ./tools/cmd/gotest.
  GOTEST: go run ./tools/cmd/gotest
  # check:lint vets every package. The vet run that go test adds would analyse all dependencies again, once per build mode.
  TEST_FLAGS: -vet=off -timeout 20m
  GO_TEST: '{{.GOTEST}} -- {{.TEST_FLAGS}}'
  REPORTS: --json bin/conformance/run.json --junit bin/conformance/junit.xml --html bin/conformance/report.html

tasks:
  build:
    desc: Build fitzd, fitz, fitzgen, fitz-conformance and the others into bin/
    cmds:
      - mkdir -p bin
      - go build -ldflags "{{.LDFLAGS}}" -o bin/ {{.BINARIES}}
      - go build -ldflags "{{.LDFLAGS}}" -tags testclock -o bin/ ./broker/cmd/fitzd-test

  build:connect:
    desc: Build fitz-connect into bin/
    cmds:
      - go -C tools/connect build -ldflags "{{.LDFLAGS}}" -o "{{.ROOT_DIR}}/bin/" ./cmd/fitz-connect

  build:demo:
    internal: true
    cmds:
      - echo "building the broker, the CLI and the example shop, which takes a few minutes the first time"
      - go build -ldflags "{{.LDFLAGS}}" -o bin/ ./broker/cmd/fitzd ./tools/cmd/fitz ./tools/cmd/fitz-up ./sdk-templates/go/examples/shop

  build:staticcheck:
    internal: true
    cmds:
      - go -C tools/deps build -o "{{.ROOT_DIR}}/.task/bin/staticcheck" honnef.co/go/tools/cmd/staticcheck

  up:
    desc: Run the broker with the example shop and a demo worker fleet; arguments after -- go to fitzd
    env: {FITZ_LANGUAGES: all}
    deps: [build:demo]
    interactive: true
    cmds:
      - bin/fitz-up {{.CLI_ARGS}}

  up:cluster:
    desc: Run the same on a cluster of three nodes, and show how to kill the leader; arguments after -- go to every fitzd
    env: {FITZ_LANGUAGES: all}
    deps: [build:demo]
    interactive: true
    cmds:
      - bin/fitz-up --cluster .task/cluster {{.CLI_ARGS}}

  gen:
    desc: Regenerate generated/ from spec/, and bundle the live page
    cmds:
      - go run ./codegen/cmd/fitzgen gen {{.CLI_ARGS}}
      - task: page:npm
        vars: {SCRIPT: gen, WHAT: the script of the live page}

  gen:notices:
    desc: Write THIRD_PARTY_NOTICES.md from the modules in use
    cmds:
      - go run ./tools/cmd/fitz-release notices --write

  gen:commands:
    desc: Write the reference pages of fitz and fitzd from their command lines
    cmds:
      - go test -vet=off -count 1 -run '^TestReferencePage$' ./tools/cmd/fitz ./broker/config -update

  docs:
    desc: Build the manual as a site in bin/site; needs Python 3.11.5 or newer; -- --serve localhost:8000 also serves it
    cmds:
      - go run ./tools/cmd/docsite {{.CLI_ARGS}}

  release:
    desc: Build archives, Debian and SDK packages and checksums into dist/; arguments after -- go to fitz-release make (--no-sdks needs only Go)
    cmds:
      - go run ./tools/cmd/fitz-release make {{.CLI_ARGS}}

  release:record:
    desc: Record the surface, spec and data fixtures of a release, which later changes are checked against (-- [--version V] [COMMIT])
    cmds:
      - go run ./tools/cmd/sdkparity release {{.CLI_ARGS}}

  check:
    desc: Run the static checks (format, spec rules, generated code, and lint for every language whose toolchain is installed)
    cmds:
      - '{{.PARTS}} {{.QUICK_CHECKS}} check:lint check:connectors check:peers check:page check:sdks'

  check:shell:
    desc: Run shellcheck on every shell script
    cmds:
      - |
        if ! command -v shellcheck >/dev/null; then echo "left out: shell scripts: shellcheck is not installed"; exit 0; fi
        { git grep --untracked -l '' -- '*.sh'; git grep --untracked -nIE '^#!.*[/ ](ba)?sh( |$)' | sed -n 's/:1:#!.*//p'; } |
          sort -u | xargs shellcheck

  check:connectors:
    desc: Run go vet and staticcheck on fitz-connect
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - cd tools/connect && go vet ./... && ../../.task/bin/staticcheck ./...

  check:peers:
    desc: Run go vet and staticcheck on tools/peers
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - cd tools/peers && go vet ./... && ../../.task/bin/staticcheck ./...

  check:page:
    desc: Type-check and lint the live page
    cmds:
      - task: page:npm
        vars: {SCRIPT: pretest, WHAT: lint of the live page}

  check:sdks:
    desc: Build and lint each SDK whose toolchain is installed; select with -- python rust
    cmds:
      - go run ./tools/cmd/sdktest --lint {{.CLI_ARGS | default "all"}}

  check:format:
    desc: Check that Go files are formatted
    cmds:
      - |
        unformatted=$(git ls-files --cached --others --exclude-standard '*.go' | xargs gofmt -l)
        if [ -n "$unformatted" ]; then echo "not formatted (gofmt -w):"; echo "$unformatted"; exit 1; fi

  check:lint:
    desc: Run go vet and staticcheck, also with the testclock tag
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - go vet ./... && .task/bin/staticcheck ./...
      - go vet -tags testclock ./broker/... ./conformance/... && .task/bin/staticcheck -tags testclock ./broker/... ./conformance/...

  check:platforms:
    desc: Run go vet for the other release platforms
    env: {GOGC: 400}
    cmds:
      - for: [windows, darwin]
        cmd: CGO_ENABLED=0 GOOS={{.ITEM}} go vet -gcflags 'all=-N -l -dwarf=false' ./... # it needs the types of what is imported, not good code

  check:platforms:connectors:
    desc: Run go vet on fitz-connect for the other release platforms
    cmds:
      - for: [windows, darwin]
        cmd: CGO_ENABLED=0 GOOS={{.ITEM}} go -C tools/connect vet -gcflags 'all=-N -l -dwarf=false' ./...

  check:spec:
    desc: Validate the spec, and check that no change breaks a released client or broker
    cmds:
      - go run ./codegen/cmd/fitzgen check
      - go run ./codegen/cmd/fitzgen breaking

  check:drift:
    desc: Check that generated/ and the live page bundle are up to date
    cmds:
      - go run ./codegen/cmd/fitzgen drift
      - task: page:npm
        vars: {SCRIPT: drift, WHAT: drift of the script of the live page}

  check:compat:
    desc: Check that the SDKs and programs keep everything that a release offered (includes sdk:parity); select parts with -- --only go,programs
    cmds:
      - go run ./tools/cmd/sdkparity --quiet {{.CLI_ARGS}}

  check:selftest:
    desc: Verify that each check fails on a deliberately broken copy
    cmds:
      - go run ./codegen/cmd/fitzgen selftest

  test:
    desc: Run the checks for every commit (format, spec, generated code, build, unit and conformance tests, a small fleet, the live page) for Go and each changed SDK
    cmds:
      - >-
        {{.PARTS}} {{.QUICK_CHECKS}} {{if eq (env "CI") "true"}}{{.SLOW_CHECKS}}{{end}}
        build test:unit 'sdk:*' conformance:sparse conformance:bodies conformance:ledger fleet:small page:test

  test:ci:
    desc: Run what CI adds to the task test (lint, other platforms, race detector, self-tests, program tests, a sample of mutants)
    cmds:
      - >-
        {{.PARTS}} {{.SLOW_CHECKS}} check:connectors check:peers check:platforms
        test:programs test:race test:simulation conformance:follower conformance:browser
        test:connectors:ci test:peers:ci conformance:mutants:sample

  test:stress:
    desc: Repeat the tests and scenarios that the latest change added or edited, COUNT times (default 20) with every core busy; arguments after -- go to go test
    cmds:
      - go run ./tools/cmd/stress -count {{.COUNT | default "20"}} -- {{.CLI_ARGS}}

  test:full:
    desc: Run the remaining tests, which take hours on two cores (all mutants, long randomized and real-time runs, more seeds, benchmarks)
    cmds:
      - >-
        {{.PARTS}} check:platforms:connectors conformance:mutants sdk:one-edit conformance:ginkgo
        test:race:full test:crate test:unshortened test:long test:disk test:models 'test:simulation -- -seeds 3000'
        test:cluster test:faults 'conformance:follower -- --language all' fleet conformance:repeat conformance:local
        'test:fuzz FUZZTIME=5m' bench:smoke 'bench:connectors -- -scale 0.01' test:peers test:connectors
        'conformance:bodies -- --language all' 'conformance:ledger -- --language all --rounds 50' test:install test:release soak

  test:crate:
    desc: Run the ignored Rust tests, which use the crate from an empty project
    cmds:
      - go run ./tools/cmd/sdktest --build rust
      - cd sdk-templates/rust && cargo test --locked --all-features --tests -- --ignored

  test:disk:
    desc: Run 30 minutes of power cuts, deletes on a full disk, and a 2 GB attachment
    cmds:
      - go test -count 1 -timeout 60m -run '^TestPowerCut$' -v ./broker/store -seed-time 30m
      - '{{.GO_TEST}} -count 1 -run ^TestDeletesOnAFullDisk$ ./broker/cmd/fitzd -full-disk'
      - '{{.GO_TEST}} -count 1 -run ^TestAttachmentOutlivesTheBroker$ ./tools/cmd/fitz -attachment-bytes 2000000000'

  test:cluster:
    desc: Run the cluster's mutants, its demo and the operator's long procedures
    cmds:
      - '{{.GO_TEST}} -count 1 -run ^TestEachRuleIsNeeded$ ./broker/cluster -mutants'
      - '{{.GO_TEST}} -count 1 -run ^TestUpCluster$ ./tools/cmd/fitz-up -cluster'
      - '{{.GO_TEST}} ./tools/internal/e2e/clustertest -full'

  test:simulation:
    desc: Simulate clusters under random faults (-- -seeds N -seed FIRST -logs)
    cmds:
      - 'go test -vet=off -count 1 -timeout 120m -run ^TestSimulation$ ./broker/cluster {{.CLI_ARGS | default "-seeds 60"}}'

  test:models:
    desc: Verify the Spin models of the cluster, and check that each fails without any one of its rules; needs spin and gcc
    cmds:
      - spec/models/check.sh {{.CLI_ARGS}}

  test:faults:
    desc: Inject FAULTS random faults (default 100) into each of two clusters of real processes, of three and five nodes; needs root and nftables
    cmds:
      - for: [3, 5]
        cmd: go test -count 1 -timeout 120m -run '^TestRandomFaults$' -v ./tools/internal/e2e/clustertest -kinds {{.KINDS | default "all"}} -nodes {{.ITEM}} -faults {{.FAULTS | default "100"}} -seed {{.SEED | default "0"}}

  test:install:
    desc: Install the programs and each SDK from a git URL of the last commit as the manual says, and run the quick starts
    cmds:
      - go test -count 1 -timeout 60m -run '^TestInstallFromGit$' -v ./internal/dev/doctest -install

  test:release:
    desc: Build a release for this Linux platform into .task/release, install its packages and run the quick starts; -- -dist DIR tests an existing release
    cmds:
      - go test -vet=off -count 1 -timeout 90m -run '^TestRelease$' -v ./internal/dev/doctest -release {{.CLI_ARGS}}

  test:peers:
    desc: Vet and test tools/peers, and run each benchmark row briefly
    cmds:
      - task: check:peers
      - task: test:peers:ci
      - task: bench:peers
        vars: {CLI_ARGS: "--rows '*' --round 20ms --rounds 2 --largest 10000 --gigabytes 0.01 --out .task/peers"}
      - .task/python/bin/python -m pyright --project tools/peers/jobs # after the run, which installs nats-py
      - cargo clippy --quiet --locked --target-dir .task/peers-rust --manifest-path tools/peers/jobs/rust/Cargo.toml -- -D warnings

  test:peers:ci:
    desc: Run the unit tests of tools/peers
    cmds:
      - '{{.GOTEST}} -C tools/peers -- {{.TEST_FLAGS}} ./...'

  test:connectors:
    desc: Test fitz-connect against real servers on loopback, and list those that are missing; arguments after -- go to go test
    cmds:
      - task: connectors:run
        vars: {PACKAGES: ./..., FLAGS: '{{.CLI_ARGS}}'}

  test:connectors:ci:
    desc: Test fitz-connect against webhooks, MQTT, NATS and Redis
    cmds:
      - 'echo "left out: the AMQP, Kafka and ZeroMQ connectors: ./task test:connectors runs them"'
      - task: connectors:run
        vars:
          PACKAGES: $(go -C tools/connect list ./... | grep -vE '/(amqp|kafka|zeromq)$' | sed 's|.*/tools/connect/|./|')
          FLAGS: -short

  connectors:run:
    internal: true
    cmds:
      - |
        {{.GOTEST}} -C tools/connect -show acknowledged, -- {{.TEST_FLAGS}} -count 1 -parallel 4 {{.FLAGS}} {{.PACKAGES}}

  test:unit:
    desc: Run the unit tests and short property tests
    cmds:
      - '{{.GOTEST}} -suite {{.UNIT_SUITE | default "unit"}} -- {{.TEST_FLAGS}}'

  test:*:
    desc: Test one SDK, including its conformance cases (for example test:typescript)
    cmds:
      - task: sdk:{{index .MATCH 0}}
      - task: conformance
        vars: {CLI_ARGS: '--language {{index .MATCH 0}} --subject client'}

  sdk:*:
    desc: Build one SDK and run its unit tests (for example sdk:typescript)
    cmds:
      - go run ./tools/cmd/sdktest {{index .MATCH 0}}
      - FITZ_LANGUAGES={{index .MATCH 0}} {{.GO_TEST}} -count 1 -run '^TestGuideExamples$' ./internal/dev/doctest

  sdk:parity:
    desc: Print the matrix of names and defaults in all SDKs, with the checks of check:compat
    cmds:
      - go run ./tools/cmd/sdkparity {{.CLI_ARGS}}

  pack:*:
    desc: Package one SDK into bin/ (for example pack:typescript)
    cmds:
      - go run ./tools/cmd/sdktest --pack bin {{index .MATCH 0}}

  page:test:
    desc: Type-check and lint the live page, and test it in headless Chromium
    deps: [build:demo]
    cmds:
      - task: page:npm
        vars: {SCRIPT: test, WHAT: the tests of the live page, NEEDS: chromium}

  page:trace:
    desc: Benchmark the live page in Chromium with 10,000 rows and 100 changes per second
    deps: [build:demo]
    cmds:
      - task: page:npm
        vars: {SCRIPT: trace, WHAT: the trace of the live page, NEEDS: chromium}

  # Runs a script of the package of the page. Where a program is missing that is left out, and with CI=true a failure.
  page:npm:
    internal: true
    dir: broker/page
    cmds:
      - |
        for program in node npm {{.NEEDS}}; do
          if ! command -v "$program" >/dev/null; then
            echo "left out: {{.WHAT}}: $program not found"
            if [ "$CI" = true ]; then exit 1; fi
            exit 0
          fi
        done
        if [ ! -f node_modules/.package-lock.json ] || [ package-lock.json -nt node_modules/.package-lock.json ]; then
          npm ci --loglevel error --no-audit --no-fund --ignore-scripts >/dev/null
        fi
        npm run --silent {{.SCRIPT}}

  check:reference:
    desc: Check that the TypeScript API reference builds without warnings
    cmds:
      - go run ./tools/cmd/sdktest --build typescript
      - cd sdk-templates/typescript/reference && npm ci --silent && npm run --silent build

  test:programs:
    desc: Run the tests that test:unit omits because they start whole programs or are skipped with -short
    cmds:
      - |
        status=0
        {{.GOTEST}} -suite programs -- {{.TEST_FLAGS}} || status=$?
        {{.GO_TEST}} ./conformance -ginkgo.label-filter "lease || vectors" || status=$? # conformance:sparse runs every scenario
        exit $status

  test:unshortened:
    desc: Run at full size the tests that -short reduces
    cmds:
      - '{{.GOTEST}} -suite unshortened -- {{.TEST_FLAGS}}'

  test:race:
    desc: Test the broker, the Go SDK and fitztest with the race detector
    cmds:
      - '{{.GOTEST}} -suite race -- {{.TEST_FLAGS}}'

  test:race:full:
    desc: Run the tools' tests and the bulky tests with the race detector
    cmds:
      - '{{.GO_TEST}} -race -short ./tools/...'
      - '{{.GOTEST}} -suite bulky -- {{.TEST_FLAGS}}'

  build:race:
    desc: Compile the tests of test:race into Go's build cache, without running them
    env: {GOGC: 400}
    cmds:
      - go list -race -test -export $({{.GOTEST}} -suite race -list) >/dev/null

  build:modules:
    desc: Fill Go's build cache for test:connectors:ci and test:peers:ci, without running tests
    env: {GOGC: 400}
    cmds:
      - task: check:connectors
      - go -C tools/connect tool -n nats-server >/dev/null
      - task: check:peers

  test:long:
    desc: Run longer randomized tests and all real-time tests
    cmds:
      - go test -v -count 1 -timeout 60m -run '^TestLinearizable$' ./broker/lease -histories {{.HISTORIES | default "100000"}}
      - go test -v -count 1 -timeout 60m -run '^TestModel$' ./broker/rpc -histories {{.HISTORIES | default "100000"}}
      - go test -count 1 -timeout 60m -run '^(TestLinearizable|TestVersionsAreLinearizable|TestModelInMemory|TestFlippedBit)$' -v ./broker/store -seeds {{.SEEDS | default "20000"}}
      - go test -v -count 1 -timeout 60m -run 'PowerCuts?During' ./broker/store -seeds 1000
      - go test -v -count 1 -timeout 60m -run '^TestScanWhileOthersWrite$' ./broker/kv -keys 1000000
      - go test -count 1 -timeout 120m -run '^(TestKilled|TestBankUnderKills)$' -v ./broker/cmd/fitzd -kills {{.KILLS | default "1000"}}
      - go test -count 1 -timeout 120m -run '^(TestModel|TestLongFilteredRead)$' -v ./broker/stream -crashes {{.CRASHES | default "100000"}} -records 10000000
      - go test -v -count 1 -timeout 60m -run '^TestVerdictAgreesWithCodecs$' ./codegen/internal/breaking -edits {{.EDITS | default "450"}}
      - go test -v -count 1 -timeout 60m ./broker/queue ./broker/schedule ./internal/cron -full
      - FITZ_SCHEDULES={{.SCHEDULES | default "10000"}} go test -v -count 1 -timeout 60m ./sdk-templates/go/fitz
      - FITZ_SCHEDULES={{.SCHEDULES | default "10000"}} FITZ_REQUESTS=100000 FITZ_FUZZ_SECONDS=600 go run ./tools/cmd/sdktest all
      - FITZ_REQUESTS={{.REQUESTS | default "1000000"}} go test -v -count 1 -timeout 60m -run '^TestNoCrosstalk' ./sdk-templates/go/package/tests
      - go test -v -count 1 -timeout 60m ./tools/internal/e2e/realtime ./tools/internal/demo/fleet
      - FITZ_LATENCY=1 go test -count 1 -timeout 60m -run '^TestLatencyUnderSiege$' -v ./broker
      - |
        packages=$(git grep -l pgregory.net/rapid -- '*_test.go' | xargs -n 1 dirname | sort -u | sed 's|^|./|')
        go test -v -count 1 -timeout 120m $packages -rapid.checks {{.CHECKS | default "2000"}}

  test:fuzz:
    desc: Run every fuzz target for FUZZTIME, a duration or an execution count (default 2000x), two at a time
    vars:
      FUZZTIME: '{{.FUZZTIME | default "2000x"}}'
    cmds:
      - go run ./tools/cmd/fuzzall -fuzztime {{.FUZZTIME}}

  bench:
    desc: Run the benchmarks, each with its baseline; arguments after -- go to go test
    cmds:
      - go test -run '^$' -bench . -benchmem -timeout 60m {{.CLI_ARGS}} ./codegen/... ./sdk-templates/go/runtime/... ./generated/go/... ./broker/... ./fitztest/... ./tools/...

  bench:smoke:
    desc: Run every benchmark once, as a smoke test
    cmds:
      - task: bench
        vars: {CLI_ARGS: -benchtime 1x}

  bench:peers:
    desc: Benchmark the broker against Redis, NATS, etcd and its last release (about 45 minutes); arguments after -- go to tools/peers
    env: {CGO_ENABLED: 0} # as a release, in which the engine of the store has its cache on the heap of Go
    preconditions:
      - {sh: 'test {{OS}} = linux', msg: "bench:peers pins processes to cores, for which it needs Linux"}
    cmds:
      - go -C tools/peers build -ldflags "{{.LDFLAGS}}" -o "{{.ROOT_DIR}}/.task/bin/peers" .
      - .task/bin/peers {{.CLI_ARGS}}

  bench:connectors:
    desc: Benchmark each connector beside its two ends alone (about 3 minutes); -- -scale 0.1 shortens it
    dir: tools/connect
    set: [pipefail]
    cmds:
      - |
        echo '| connector                    | messages | foreign alone/s | Fitz alone/s | connector/s | ratio | MiB at 1/5 | MiB at all |'
        echo '|------------------------------|---------:|----------------:|-------------:|------------:|------:|-----------:|-----------:|'
        for kind in webhook mqtt nats amqp kafka redis zeromq; do
          go test {{.TEST_FLAGS}} -v -run '^$' -bench . -benchtime 1x ./internal/$kind {{.CLI_ARGS}} |
            sed -E '/^($|goos:|goarch:|pkg:|cpu:|PASS|ok |Benchmark)/d'
        done

  bench:*:
    desc: Run one SDK's benchmarks (for example bench:typescript)
    cmds:
      - go run ./tools/cmd/sdktest --bench {{index .MATCH 0}}

  fleet:
    desc: Check that 2,000 real clients survive broker restarts, proxies, key rotation and dead links; arguments after -- go to tools/cmd/fleet
    env: {FITZ_LANGUAGES: all}
    cmds:
      - mkdir -p .task/fleet
      - go build -o .task/fleet/ ./broker/cmd/fitzd ./tools/cmd/fleet
      - .task/fleet/fleet {{.CLI_ARGS}}

  fleet:small:
    desc: Run the fleet test with a few clients
    cmds:
      - task: fleet
        vars: {CLI_ARGS: --clients 80 calm log pause kill-1s}

  soak:
    desc: Run a 30-minute soak test with kills and other faults, checking fitzd for leaks and data loss; arguments after -- go to tools/cmd/soak
    cmds:
      - mkdir -p .task/soak
      - go build -o .task/soak/ ./broker/cmd/fitzd ./broker/cmd/fitzd-slow ./tools/cmd/soak
      - .task/soak/soak {{.CLI_ARGS}}

  conformance:
    desc: Run the conformance suite on fitzd and every SDK whose toolchain is installed; arguments after -- go to fitz-conformance run
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - GOGC=400 {{.CONFORMANCE}} {{.REPORTS}} {{.CLI_ARGS}}

  conformance:sparse:
    desc: Run the conformance suite with half of the SDKs' cases, which still have every scenario, transport and authentication mode
    cmds:
      - task: conformance
        vars: {CLI_ARGS: --sparse}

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
      - '{{.GO_TEST}} ./conformance'

  conformance:run:
    desc: Deprecated name of the task conformance
    cmds:
      - task: conformance

  sdk:one-edit:
    desc: Check that an operation added to a copy of the spec becomes a documented, conforming method of every SDK
    env: {FITZ_LANGUAGES: all}
    cmds:
      - go run ./tools/cmd/sdktest --build all
      - go build -o .task/conformance/ ./codegen/cmd/fitzgen ./conformance/cmd/fitz-conformance
      - sh codegen/testdata/one-edit/run.sh

  conformance:browser:
    desc: Test the TypeScript SDK's leases, observers and transfers in headless Chromium (must be on PATH)
    vars:
      ORIGIN: env FITZ_WEBSOCKET_ORIGINS=http://localhost
    cmds:
      - task: conformance:build
      - go run ./tools/cmd/sdktest --build typescript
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
    desc: Run the conformance suite with five other seeds
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - for: [1, 2, 3, 4, 5]
        cmd: '{{.CONFORMANCE}} --quiet --seed $(( $(date +%s) * 10 + {{.ITEM}} ))'

  conformance:local:
    desc: Run the conformance suite over Unix sockets and against the embedded broker, with every SDK; arguments after -- go to fitz-conformance run
    env: {FITZ_LANGUAGES: all}
    cmds:
      - task: conformance:build
      - for: [unix, embedded]
        cmd: GOGC=400 {{.CONFORMANCE}} --over {{.ITEM}} --quiet {{.CLI_ARGS}}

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
