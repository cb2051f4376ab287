# Tests, apart from the conformance suite. Taskfile.yml includes these tasks and defines their variables.
version: "3"

tasks:
  test:
    desc: Test the spec, the generator, the broker and the Go SDK, with every conformance scenario; needs only Go and git
    env: {FITZ_LANGUAGES: go, FITZ_TEST_SEED: 1, RAPID_SEED: 1, GOGC: 400}
    cmds:
      - >-
        {{.PARTS}} -skips .task/skips.txt -closing './task test:all tests all five languages'
        check:format check:spec check:drift:generated build test:quick conformance:sample conformance:ledger

  test:changed:
    desc: Run the drift check, the quick Go tests that a change affects, and the unit tests of a changed SDK; SINCE=HEAD counts only uncommitted files
    cmds:
      - '{{.PARTS}} -changed -since {{.SINCE | default "auto" | shellQuote}}'

  test:all:
    desc: Run all unit tests, and every conformance scenario, in each of the five languages whose toolchain is installed
    cmds:
      - '{{.PARTS}} check:format check:spec check:drift build test:unit sdk:all conformance:sample conformance:ledger'

  test:ci:
    desc: Run what CI adds to the task test, reusing passes with the same inputs; REUSE=false runs every part
    cmds:
      - '{{.PARTS}} -ci -reuse={{.REUSE | default "true"}} -minutes {{.MINUTES | default "0"}}'

  test:stress:
    desc: Repeat Go tests COUNT times (default 20), a package's under load (-- ./broker/lease -run Renew) or else those that the latest change edited
    cmds:
      - go run ./internal/dev/cmd/stress -count {{.COUNT | default "20"}} -- {{.CLI_ARGS}}

  test:full:
    desc: Run the remaining tests, which take hours on two cores (all mutants, long randomized and real-time runs, more seeds, benchmarks)
    cmds:
      - >-
        {{.PARTS}} check:platforms check:platforms:connectors test:programs test:upgrade test:race conformance:mutants sdk:one-edit
        conformance:ginkgo test:race:full test:crate test:unshortened {{.LONG_PARTS}} test:disk test:models 'test:simulation -- -seeds 3000'
        test:names test:names:contracts test:invariants test:cluster test:faults 'conformance:follower -- --language all' fleet fleet:sdk:all conformance:repeat
        conformance:local conformance:quic 'test:fuzz FUZZTIME=5m' bench:smoke 'bench:connectors -- -scale 0.01' test:peers
        test:connectors test:zmq:full 'conformance:bodies -- --language all' 'conformance:ledger -- --language all --rounds 50' test:install
        test:packages test:release test:tutorial test:celery test:celery:older test:adapters:full test:windows
        test:kubernetes:full 'flows:all -- -run Random -seeds 10 -timeout 2h' soak

  test:windows:
    desc: Test the store, the transports, the CLI and the Go SDK as Windows programs, under Wine
    cmds:
      - task: windows:run
        vars:
          PACKAGES: >-
            ./broker/store ./broker/store/filestore ./broker/store/storetest ./broker/transport/... ./tools/cmd/fitz
            ./tools/internal/cli ./tools/internal/cli/arg ./tools/internal/cli/commit ./tools/internal/cli/demo
            ./tools/internal/cli/kv ./tools/internal/cli/lease ./tools/internal/cli/output ./tools/internal/cli/payload
            ./tools/internal/cli/queue ./tools/internal/cli/schedule ./tools/internal/cli/supervise
          PIPE_PACKAGES: ./broker ./broker/config ./broker/embedded

  test:windows:short:
    desc: Test the code for Windows, fitzd.exe with fitz.exe, and a few conformance cases, under Wine
    cmds:
      - 'echo "left out: the other tests and conformance cases under Wine: ./task test:windows runs them, as does test:full"'
      - task: windows:run
        vars: {PACKAGES: ./broker/transport, CASES: "--scenario '*-SDK-PLAIN'"}

  windows:run:
    internal: true
    env: {GOGC: 400}
    vars:
      WINE: '{{.ROOT_DIR}}/tools/tasks/wine.sh'
      TEST: go run -exec "'{{.WINE}}' --with" ./internal/dev/cmd/gotest -- {{.TEST_FLAGS}} -count 1 -short
      BUILT: .task/programs/windows
    cmds:
      - |
        if ! "{{.WINE}}" --check; then
          if [ "$CI" = true ]; then exit 1; fi
          exit 0
        fi
        trap '"{{.WINE}}" --stop' EXIT
        "{{.WINE}}" --build ./broker/cmd/fitzd ./broker/cmd/fitzd-test ./tools/cmd/fitz \
          ./conformance/cmd/fitz-conformance ./generated/go/fitz/cmd/fitz-driver
        status=0
        {{.TEST}} ./internal/namedpipe ./internal/osfile ./broker/store/disk ./internal/job \
          ./internal/dev/e2e/windowstest {{.PACKAGES}} || status=1
        {{if .PIPE_PACKAGES}}{{.TEST}} -run Pipe {{.PIPE_PACKAGES}} || status=1{{end}}
        for transport in --transport=tcp --over=pipe; do
          "{{.WINE}}" {{.BUILT}}/fitz-conformance.exe run $transport --quiet --subject client --labels on --auth anonymous \
            --broker "'Z:$PWD/{{.BUILT}}/fitzd.exe'" --broker-virtual "'Z:$PWD/{{.BUILT}}/fitzd-test.exe'" \
            --driver "'Z:$PWD/{{.BUILT}}/fitz-driver.exe'" --budget-factor 4 {{.CASES}} || status=1
        done
        exit $status

  test:http:schemathesis:
    desc: Check the HTTP API against its OpenAPI document with Schemathesis; needs Python (-- -examples 200)
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -tags openapitools -run ^TestSchemathesis$ ./internal/dev/e2e/httpapitest {{.CLI_ARGS}}'

  test:http:java:
    desc: Run the Java worker on clients generated from the current OpenAPI document and that of the last release; needs Java 25 and Maven 3.10
    cmds:
      - go run ./internal/dev/cmd/sdktest --build python
      - '{{.GO_TEST_LONG}} -count 1 -tags openapitools -run ^TestJava ./internal/dev/e2e/httpapitest'

  test:kubernetes:
    desc: Lint the Helm chart, and install, upgrade, roll back and reinstall it against a real API server; needs Linux and micromamba
    cmds:
      - '{{.GO_TEST}} -count 1 -short -parallel 2 ./internal/dev/e2e/kubetest {{.CLI_ARGS}}'

  test:kubernetes:full:
    desc: Run the same with resizing, a node that is down, a newer data format, Argo CD's order and the chart's optional parts
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -parallel 2 ./internal/dev/e2e/kubetest {{.CLI_ARGS}}'

  test:crate:
    desc: Run the ignored Rust tests, which use the crate from an empty project, and lint the target for cargo-fuzz
    cmds:
      - go run ./internal/dev/cmd/sdktest --build rust
      - cd sdk-templates/rust && cargo test --locked --all-features --tests -- --ignored
      # Clippy links nothing, so libFuzzer need not be built.
      - cd sdk-templates/rust/fuzz && CUSTOM_LIBFUZZER_PATH=/dev/null cargo clippy --quiet --locked -- -D warnings

  test:celery:
    desc: Test Celery on Fitz through kills, restarts and failovers, and with kombu's and Celery's own tests; needs redis-server
    cmds:
      - go run ./internal/dev/cmd/sdktest --build python
      - |
        status=0
        (cd sdk-templates/python && "{{.ROOT_DIR}}/.task/python/bin/python" -m pytest -ra --long -m long) || status=1
        .task/python/bin/python sdk-templates/python/test/celery_suites.py {{.CLI_ARGS}} || status=1
        exit $status

  test:celery:older:
    desc: Run all of Fitz's Celery tests, including the long ones, with Celery 5.5 and 5.6
    cmds:
      - task: celery:with
        vars: {CELERY: 5.5.0, KOMBU: 5.5.2, TESTS: 'test/test_celery_*.py --long'}
      - task: celery:with
        vars: {CELERY: 5.6.3, KOMBU: 5.6.2, TESTS: 'test/test_celery_*.py --long'}

  celery:with:
    internal: true
    dir: sdk-templates/python
    vars: {PYTHON: '"{{.ROOT_DIR}}/.task/python/bin/python"', PACKAGES: '{{.ROOT_DIR}}/.task/celery-{{.CELERY}}-kombu-{{.KOMBU}}'}
    cmds:
      - go -C ../.. run ./internal/dev/cmd/sdktest --build python
      - >-
        test -d "{{.PACKAGES}}/celery" ||
        {{.PYTHON}} -m pip install --quiet --disable-pip-version-check --no-deps --target "{{.PACKAGES}}" celery=={{.CELERY}} kombu=={{.KOMBU}}
      - PYTHONPATH="{{.PACKAGES}}" {{.PYTHON}} -m pytest -ra {{.TESTS}}

  test:disk:
    desc: Run 30 minutes of power cuts, deletes on a full disk, and a 2 GB attachment
    cmds:
      - |
        status=0
        go test {{.LONG_FLAGS}} -count 1 -run '^TestPowerCut$' -v ./broker/store -seed-time 30m || status=1
        {{.GO_TEST}} -count 1 -run ^TestDeletesOnAFullDisk$ ./broker/cmd/fitzd -full-disk || status=1
        {{.GO_TEST}} -count 1 -run ^TestAttachmentOutlivesTheBroker$ ./tools/cmd/fitz -attachment-bytes 2000000000 || status=1
        exit $status

  test:cluster:
    desc: Run the cluster's mutants, its demo and the operator's long procedures
    cmds:
      - |
        status=0
        {{.GO_TEST_LONG}} -count 1 -run ^TestEachRuleIsNeeded$ ./broker/cluster -mutants || status=1
        {{.GO_TEST}} -count 1 -run ^TestUpCluster$ ./tools/cmd/fitz-up -cluster || status=1
        {{.GO_TEST_LONG}} ./internal/dev/e2e/clustertest -full || status=1
        exit $status

  test:names:
    desc: Use every keyword and generated identifier as a name in the spec, and compile all SDKs (-- -languages rust -keep DIR)
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 ./codegen/internal/nametest -languages all {{.CLI_ARGS}}'

  test:names:contracts:
    desc: Use every keyword and generated identifier as a name in a contract, and compile and lint it in all languages
    cmds:
      - FITZ_LANGUAGES=all {{.GO_TEST_LONG}} -count 1 -run ^TestContracts$ ./conformance/contracts -names all

  test:invariants:
    desc: Check that the tests of each invariant catch its mutants
    cmds:
      - '{{.GO_TEST_LONG}} -count 1 -run ^TestInvariantMutantsAreKilled$ ./conformance/mutants -invariants'

  test:simulation:
    desc: Simulate clusters under random faults (-- -seeds N -seed FIRST -logs)
    cmds:
      - 'go test {{.LONG_FLAGS}} -count 1 -run ^TestSimulation ./broker/cluster {{.CLI_ARGS | default "-seeds 20"}}'

  test:models:
    desc: Verify the Spin models of the cluster, and check that each fails without any one of its rules; needs spin and gcc
    cmds:
      - spec/models/check.sh {{.CLI_ARGS}}

  test:faults:
    desc: Inject FAULTS random faults (default 100) into each of two clusters of real processes, of three and five nodes; needs root and nftables
    cmds:
      - |
        status=0
        for nodes in 3 5; do
          go test {{.LONG_FLAGS}} -count 1 -run '^TestRandomFaults$' -v ./internal/dev/e2e/clustertest -nodes $nodes \
            -kinds {{.KINDS | default "all"}} -faults {{.FAULTS | default "100"}} -seed {{.SEED | default "0"}} || status=1
        done
        exit $status

  test:install:
    desc: Install the programs and each SDK from a git URL of the last commit as the manual says, and run the quick starts; install the SDKs with a user's domain from their folders
    cmds:
      - go test {{.LONG_FLAGS}} -count 1 -run '^(TestInstallFromGit|TestOwnSDKsInstallFromTheirFolders)$' -v ./internal/dev/doctest -install

  test:tutorial:
    desc: Follow both tutorials on domains outside the checkout, with all their commands in order
    cmds:
      - go test {{.LONG_FLAGS}} -count 1 -run '^TestDomainTutorial$' -v ./internal/dev/doctest -tutorial

  test:release:
    desc: Build a release for this Linux platform into .task/release, install its packages and run the quick starts; -- -dist DIR tests an existing release
    cmds:
      - go test {{.LONG_FLAGS}} -count 1 -run '^TestRelease$' -v ./internal/dev/doctest -release {{.CLI_ARGS}}
      - go test {{.LONG_FLAGS}} -count 1 -run '^TestPackages' -v ./internal/dev/cmd/fitz-release -release

  test:packages:
    desc: Publish to npm and Python registries on loopback, install from them without Go, and run a broker and a unit test
    cmds:
      - '{{.GO_TEST}} -count 1 -run ^TestPackages$ ./internal/dev/cmd/fitz-release -packages'

  test:peers:
    desc: Vet and test internal/dev/peers, and run each benchmark row briefly
    cmds:
      - task: check:peers
      - task: test:peers:ci
      - task: bench:peers
        vars: {CLI_ARGS: "--rows '*' --round 20ms --rounds 2 --largest 10000 --gigabytes 0.01 --allow-slower --out .task/peers"}
      - .task/python/bin/python -m pyright --project internal/dev/peers/jobs # after the run, which installs nats-py
      - cargo clippy --quiet --locked --target-dir .task/peers-rust --manifest-path internal/dev/peers/jobs/rust/Cargo.toml -- -D warnings

  test:peers:ci:
    desc: Run the unit tests of internal/dev/peers
    cmds:
      - '{{.GOTEST}} -C internal/dev/peers -- {{.TEST_FLAGS}} ./...'

  test:django:
    desc: Test and type-check the backend of Django's tasks API; arguments after -- go to pytest
    dir: sdk-templates/python
    vars: {VENV: '"{{.ROOT_DIR}}/.task/django"', PROJECT: test/django_project}
    cmds:
      - go -C ../.. run ./internal/dev/cmd/sdktest --build python
      - |
        wanted=$(python3 --version; cat requirements.txt {{.PROJECT}}/requirements.txt)
        if [ "$wanted" != "$(cat {{.VENV}}/installed 2>/dev/null)" ]; then
          python3 -m venv --clear {{.VENV}}
          {{.VENV}}/bin/python -m pip install --quiet --no-compile --disable-pip-version-check --requirement {{.PROJECT}}/requirements.txt
          echo "$wanted" >{{.VENV}}/installed
        fi
        {{.VENV}}/bin/python -m pyright --pythonpath {{.VENV}}/bin/python --project {{.PROJECT}}
        PYTHONPATH=src {{.VENV}}/bin/python -m pytest -ra test/test_django.py {{.CLI_ARGS}}

  test:frameworks:
    desc: Build and run the Express and Next.js programs of the guide to web frameworks
    cmds:
      - |
        for program in node npm; do
          if ! command -v "$program" >/dev/null; then
            echo "left out: the Express and Next.js programs: $program not found"
            if [ "$CI" = true ]; then exit 1; fi
            exit 0
          fi
        done
        go run ./internal/dev/cmd/sdktest --build typescript
        node --test --test-timeout=600000 sdk-templates/typescript/dist/test/frameworks.js

  test:adapters:
    desc: Test the Go adapters for Watermill and OpenTelemetry, with the short form of Watermill's suite
    cmds:
      - '{{.GOTEST}} -C sdk-templates/go/adapters -- {{.TEST_FLAGS}} -count 1 -short ./...'

  test:adapters:full:
    desc: Run Watermill's suite at full size, and the Go adapters' own tests with the race detector
    cmds:
      - |
        status=0
        {{.GOTEST}} -C sdk-templates/go/adapters -- {{.TEST_FLAGS}} -count 1 -run ^TestPubSub ./fitzwatermill || status=1
        {{.GOTEST}} -C sdk-templates/go/adapters -- {{.TEST_FLAGS}} -count 1 -race -skip ^TestPubSub ./... || status=1
        exit $status

  test:connectors:
    desc: Test fitz-connect against real servers on loopback, and list those that are missing; arguments after -- go to go test
    cmds:
      - task: connectors:run
        vars: {PACKAGES: ./..., FLAGS: '{{.CLI_ARGS}}'}

  test:connectors:ci:
    desc: Test fitz-connect against webhooks, MQTT, NATS, Redis and ZeroMQ
    cmds:
      - 'echo "left out: the AMQP and Kafka connectors, and the kills of ZeroMQ: ./task test:connectors runs them"'
      - task: connectors:run
        vars:
          PACKAGES: $(go -C tools/connect list ./... | grep -vE '/(amqp|kafka|zeromq)$' | sed 's|.*/tools/connect/|./|')
          FLAGS: -short
      - task: connectors:run
        vars: {PACKAGES: ./internal/kafka, FLAGS: -run Released}
      - task: connectors:run
        vars: {PACKAGES: ./internal/zeromq, FLAGS: "-skip '^Test(ZeroMQSource|ZeroMQSink|Troubles)$'"}

  connectors:run:
    internal: true
    cmds:
      - |
        {{.GOTEST}} -C tools/connect -show acknowledged, -- {{.TEST_FLAGS}} -count 1 -parallel 4 {{.FLAGS}} {{.PACKAGES}}

  test:zmq:
    desc: Test the ZeroMQ library against libzmq, with the race detector; arguments after -- go to go test
    cmds:
      - '{{.GOTEST}} -C tools/zmq -- {{.TEST_FLAGS}} -count 1 -race {{.CLI_ARGS}} ./...'

  test:zmq:full:
    desc: Repeat the ZeroMQ library's tests, install it from a git URL, and run each fuzz target for FUZZTIME (default 5m)
    cmds:
      - task: test:zmq
        vars: {CLI_ARGS: -count 10}
      - '{{.GOTEST}} -C tools/zmq -- {{.TEST_FLAGS}} -count 1 -run ^TestProgramOutsideTheCheckout$ ./examples/bounded -git'
      - go run ./internal/dev/cmd/fuzzall -C tools/zmq -fuzztime {{.FUZZTIME | default "5m"}}
      - task: bench:zmq
        vars: {CLI_ARGS: -benchtime 1x}

  test:unit:
    desc: Run the unit tests and short property tests
    cmds:
      - '{{.GO_SUITE}} unit -- {{.TEST_FLAGS}}'

  test:quick:
    desc: Run the unit tests that tools/tasks/budget.yaml does not list as slow
    cmds:
      - '{{.GO_SUITE}} quick -times .task/times.json -- {{.TEST_FLAGS}}'

  test:affected:
    desc: Run the quick tests of the Go packages that link or read a changed file, as test:changed does
    env: {FITZ_TEST_SEED: 1, RAPID_SEED: 1, GOGC: 400}
    cmds:
      - '{{.GO_SUITE}} affected -since {{.SINCE | default "auto" | shellQuote}} -- {{.TEST_FLAGS}}'

  test:slow:
    desc: Run the unit tests that tools/tasks/budget.yaml lists as slow
    cmds:
      - '{{.GO_SUITE}} slow -- {{.TEST_FLAGS}}'

  test:upgrade:
    desc: Upgrade a cluster of the last release node by node, under writes
    cmds:
      - '{{.GO_SUITE}} upgrade -- {{.TEST_FLAGS}} -count 1'

  test:*:
    desc: Test one SDK, including its conformance cases (for example test:typescript)
    cmds:
      - task: sdk:{{index .MATCH 0}}
      - task: conformance
        vars: {CLI_ARGS: '--language {{index .MATCH 0}} --subject client'}

  sdk:*:
    desc: Build one SDK, and run its unit tests and the guides' examples (for example sdk:typescript)
    cmds:
      - task: unit:{{index .MATCH 0}}
      - task: guides:{{index .MATCH 0}}

  unit:*:
    desc: Build one SDK and run its unit tests (for example unit:typescript)
    cmds:
      - go run ./internal/dev/cmd/sdktest {{index .MATCH 0}}

  guides:*:
    desc: Check that one SDK's examples print what the guides show (for example guides:typescript)
    cmds:
      - FITZ_LANGUAGES={{index .MATCH 0}} {{.GO_TEST}} -count 1 -run '^TestGuideExamples$' ./internal/dev/doctest

  page:test:
    desc: Type-check and lint the console, and test it in headless Chromium
    deps: [build:demo]
    cmds:
      - task: page:npm
        vars: {SCRIPT: test, WHAT: the tests of the console, NEEDS: chromium}

  test:programs:
    desc: Run the tests that test:unit omits because they start whole programs or are skipped with -short
    cmds:
      - '{{.GO_SUITE}} programs -- {{.TEST_FLAGS}}'

  test:unshortened:
    desc: Run at full size the tests that -short reduces
    cmds:
      - '{{.GOTEST}} -suite unshortened -- {{.LONG_FLAGS}}'

  test:race:
    desc: Test the broker, the Go SDK and fitztest with the race detector
    cmds:
      - '{{.GO_SUITE}} race -- {{.TEST_FLAGS}}'

  test:race:full:
    desc: Run the tools' tests and the bulky tests with the race detector
    cmds:
      - |
        status=0
        {{.GO_TEST_LONG}} -race -short ./tools/... ./internal/job ./internal/dev/cmd/... ./internal/dev/e2e/... || status=1
        {{.GOTEST}} -suite bulky -- {{.LONG_FLAGS}} || status=1
        exit $status

  build:race:
    desc: Compile the tests of test:race into Go's build cache, without running them
    env: {GOGC: 400}
    cmds:
      - CGO_ENABLED=1 go list -tags=pebblegozstd -race -test -export $({{.GO_SUITE}} race -list) >/dev/null

  build:modules:
    desc: Fill Go's build cache for test:connectors:ci, test:peers:ci and test:adapters, without running tests
    env: {GOGC: 400}
    cmds:
      - task: check:connectors
      - go -C tools/connect tool -n nats-server >/dev/null
      - task: check:peers
      - task: check:adapters

  test:fuzz:
    desc: Run every fuzz target for FUZZTIME, a duration or a number of inputs beyond the seeds (default 2000x)
    vars:
      FUZZTIME: '{{.FUZZTIME | default "2000x"}}'
    cmds:
      - go run ./internal/dev/cmd/fuzzall -fuzztime {{.FUZZTIME}}

  fleet:
    desc: Check that 2,000 real clients survive broker restarts, proxies, key rotation and dead links; arguments after -- go to internal/dev/cmd/fleet
    env: {FITZ_LANGUAGES: '{{.LANGUAGES | default "all"}}'}
    cmds:
      - mkdir -p .task/fleet
      - go build -o .task/fleet/ ./broker/cmd/fitzd ./internal/dev/cmd/fleet
      - .task/fleet/fleet {{.CLI_ARGS}}

  fleet:small:
    desc: Run the fleet test with a few clients
    cmds:
      - task: fleet
        vars: {CLI_ARGS: --clients 80 calm log pause kill-1s, LANGUAGES: '{{.LANGUAGES}}'}

  fleet:sdk:*:
    desc: Run the small fleet test and the demo of the task up with workers in Go and one other SDK (for example fleet:sdk:rust)
    cmds:
      - task: fleet:small
        vars: {LANGUAGES: 'go,{{index .MATCH 0}}'}
      - FITZ_LANGUAGES={{index .MATCH 0}} {{.GO_TEST}} -count 1 -run '^TestUpLanguages$' ./tools/cmd/fitz-up

  soak:
    desc: Run a 30-minute soak test with kills and other faults, checking fitzd for leaks and data loss; arguments after -- go to internal/dev/cmd/soak
    cmds:
      - mkdir -p .task/soak
      - go build -o .task/soak/ ./broker/cmd/fitzd ./broker/cmd/fitzd-slow ./internal/dev/cmd/soak
      - .task/soak/soak {{.CLI_ARGS}}
