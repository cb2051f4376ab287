# Static checks. Taskfile.yml includes these tasks and defines their variables.
version: "3"

tasks:
  check:
    desc: Run the static checks (format, spec rules, generated code, imports, and lint for every language whose toolchain is installed)
    cmds:
      - '{{.PARTS}} check:format check:shell check:spec check:drift check:imports check:lint check:connectors check:zmq check:peers check:adapters check:page check:sdks'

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

  check:zmq:
    desc: Run go vet and staticcheck on the ZeroMQ library
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - cd tools/zmq && go vet ./... && ../../.task/bin/staticcheck ./...
      - GOOS=windows go -C tools/zmq vet -gcflags 'all=-N -l -dwarf=false' . ./zmtp

  check:peers:
    desc: Run go vet and staticcheck on internal/dev/peers
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - cd internal/dev/peers && go vet ./... && ../../../.task/bin/staticcheck ./...

  check:adapters:
    desc: Run go vet and staticcheck on the Go adapters for Watermill and OpenTelemetry
    env: {GOGC: 400}
    cmds:
      - task: build:staticcheck
      - cd sdk-templates/go/adapters && go vet ./... && ../../../.task/bin/staticcheck ./...

  check:page:
    desc: Type-check and lint the console
    cmds:
      - task: page:npm
        vars: {SCRIPT: pretest, WHAT: lint of the console}

  check:sdks:
    desc: Build and lint each SDK whose toolchain is installed; select with -- python rust
    cmds:
      - go run ./internal/dev/cmd/sdktest --lint {{.CLI_ARGS | default "all"}}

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
    cmds:
      - for: [windows, darwin]
        task: vet:platform
        vars: {SYSTEM: '{{.ITEM}}', PACKAGES: ./...}

  vet:platform:
    internal: true
    env: {GOGC: 400}
    cmds:
      - CGO_ENABLED=0 GOOS={{.SYSTEM}} go vet -gcflags 'all=-N -l -dwarf=false' {{.PACKAGES}} # it needs the types of what is imported, not good code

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
    desc: Check that generated/, the example shop's generated code and the console bundle are up to date
    cmds:
      - task: check:drift:generated
      - '{{.SHOP_CONTRACT}} --check'
      - task: page:npm
        vars: {SCRIPT: drift, WHAT: drift of the script of the console}

  check:drift:generated:
    desc: Check that generated/ and the generated files among the Go SDK's source are up to date
    cmds:
      - go run ./codegen/cmd/fitzgen drift

  check:budget:
    desc: Check that compiling, the quick tests and CI's listed minutes cost no more than tools/tasks/budget.yaml allows
    cmds:
      - |
        tests=$(git ls-files --cached --others --exclude-standard '*_test.go' tools/tasks/budget.yaml)
        if [ ! -f .task/times.json ] || [ -n "$(find $tests -newer .task/times.json 2>/dev/null)" ]; then {{.TASK_EXE}} test:quick; fi
      - go run ./internal/dev/cmd/budget -times .task/times.json

  check:imports:
    desc: Check that each Go package, and each file of the Go SDK, uses only what its layer allows, and that no shipped program links test code
    cmds:
      - '{{.GO_TEST}} -count 1 -run ^TestImports$ ./internal/dev/doctest'
      - '{{.GO_TEST}} -count 1 -run ^TestLayers ./sdk-templates/go/fitz'

  check:compat:
    desc: Check that the SDKs and programs keep what the last release documented, or that the changelog has the upgrade step (includes sdk:parity); select parts with -- --only go,programs
    cmds:
      - go run ./internal/dev/cmd/sdkparity --quiet {{.CLI_ARGS}}

  check:compat:behaviour:
    desc: Compare default limits, capacities, Python and TypeScript programs and Go client scenarios with those of the last release; select with -- --only PART --scenario 'ID*'
    env: {GOGC: 400}
    cmds:
      - go run ./internal/dev/cmd/sdkbehaviour {{.CLI_ARGS}}

  check:selftest:
    desc: Verify that each check fails on a deliberately broken copy
    cmds:
      - task: check:selftest:spec
      - go run ./internal/dev/cmd/sdktest --selftest all

  check:selftest:spec:
    desc: Verify that each rule of the spec fails on a deliberately broken copy
    cmds:
      - go run ./codegen/cmd/fitzgen selftest

  check:sdk:*:
    desc: Lint one SDK, and verify that its import rule can fail (for example check:sdk:rust)
    cmds:
      - go run ./internal/dev/cmd/sdktest --lint {{index .MATCH 0}}
      - go run ./internal/dev/cmd/sdktest --selftest {{index .MATCH 0}}

  sdk:parity:
    desc: Print the matrix of names and defaults in all SDKs, with the checks of check:compat
    cmds:
      - go run ./internal/dev/cmd/sdkparity {{.CLI_ARGS}}

  check:reference:
    desc: Check that the TypeScript API reference builds without warnings
    cmds:
      - go run ./internal/dev/cmd/sdktest --build typescript
      - cd sdk-templates/typescript/reference && npm ci --silent && npm run --silent build

  build:staticcheck:
    internal: true
    cmds:
      - go -C tools/deps build -o "{{.ROOT_DIR}}/.task/bin/staticcheck" honnef.co/go/tools/cmd/staticcheck
