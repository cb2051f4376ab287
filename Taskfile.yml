version: "3"

silent: true

# The included tasks keep their own names, and run in this folder.
includes:
  check: {taskfile: tools/tasks/check.yml, flatten: true}
  test: {taskfile: tools/tasks/test.yml, flatten: true}
  long: {taskfile: tools/tasks/long.yml, flatten: true}
  conformance: {taskfile: tools/tasks/conformance.yml, flatten: true}
  bench: {taskfile: tools/tasks/bench.yml, flatten: true}

vars:
  COMMIT:
    sh: git rev-parse --short=12 HEAD 2>/dev/null || echo unknown
  LDFLAGS: -w -X github.com/fitzwire/fitz/internal/version.Commit={{.COMMIT}}
  # The tasks that ./task lists.
  MAIN_TASKS: up|up:cluster|build|gen|check|test|test:changed|test:all|test:ci|conformance|docs|bench|release
  BINARIES: ./broker/cmd/fitzd ./codegen/cmd/fitzgen ./tools/cmd/fitz ./tools/cmd/fitz-up ./sdk-templates/go/examples/shop ./conformance/cmd/fitz-conformance
  CONFORMANCE: .task/conformance/fitz-conformance run --programs .task/conformance
  SHOP_CONTRACT: >-
    go run ./tools/cmd/fitz contract gen --language go --file sdk-templates/go/examples/shop/fitz.contract.yaml
    --out sdk-templates/go/examples/shop/internal/shop
  PARTS: go run ./internal/dev/cmd/parts -task {{.TASK_EXE}}
  # gotest reports skips, and selects tests by the tier that they declare: see go doc ./internal/dev/cmd/gotest.
  GOTEST: go run ./internal/dev/cmd/gotest
  GO_SUITE: '{{.GOTEST}} -suite'
  # check:lint vets every package. The vet run that go test adds would analyse all dependencies again, once per build mode.
  TEST_FLAGS: -vet=off -timeout 20m
  GO_TEST: '{{.GOTEST}} -- {{.TEST_FLAGS}}'
  # For the parts of test:full, in which one package can take over 20 minutes on a busy machine.
  LONG_FLAGS: -vet=off -timeout 120m
  GO_TEST_LONG: '{{.GOTEST}} -- {{.LONG_FLAGS}}'
  # Lists the packages of the files on stdin.
  PACKAGES_OF_FILES: xargs -n 1 dirname | sort -u | sed 's|^|./|'
  # Lists the packages whose tests match the pattern on stdin. tools/connect and tools/zmq are other modules.
  TEST_PACKAGES: >-
    git grep --no-index --exclude-standard -l -f - -- '*_test.go' ':!tools/connect' ':!tools/zmq' | {{.PACKAGES_OF_FILES}}
  LONG_PARTS: >-
    long:histories long:store long:power-cuts long:scan long:kills long:vault long:streams long:spec-edits long:roaming
    long:scale long:jobs long:sdk:go long:sdks long:crosstalk long:realtime long:latency long:properties
  REPORTS: --json bin/conformance/run.json --junit bin/conformance/junit.xml --html bin/conformance/report.html

tasks:
  default:
    cmds:
      - |
        {{.TASK_EXE}} --list --color=false | sed -nE 's/^\* ({{.MAIN_TASKS}}): +/\1 /p' |
          while read -r name text; do printf '%-12s %s\n' "$name" "$text"; done
        printf '\n./task --list-all lists the other tasks.\n'

  build:
    desc: Build fitzd, fitz, fitzgen, fitz-conformance and the others into bin/
    env: {GOGC: 400}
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
      - tools/tasks/up.sh --build

  up:
    desc: Run the broker with the example shop and a demo worker fleet; arguments after -- go to fitzd, except --verbose; FITZ_LANGUAGES=all adds workers in the other SDKs
    interactive: true
    cmds:
      - tools/tasks/up.sh {{.CLI_ARGS}}

  up:cluster:
    desc: Run the same on a cluster of three nodes, and show how to kill the leader; arguments after -- go to every fitzd
    interactive: true
    cmds:
      - tools/tasks/up.sh --cluster .task/cluster {{.CLI_ARGS}}

  gen:
    desc: Regenerate generated/ from spec/ and the example shop's code from its contract, copy the chart's files, and bundle the console
    cmds:
      - go run ./codegen/cmd/fitzgen gen {{.CLI_ARGS}}
      - go run ./internal/dev/cmd/fitz-release version --write
      - '{{.SHOP_CONTRACT}}'
      - cp deploy/prometheus/alerts.yml deploy/grafana/fitz-dashboard.json deploy/helm/files/
      - task: page:npm
        vars: {SCRIPT: gen, WHAT: the script of the console}

  gen:notices:
    desc: Write THIRD_PARTY_NOTICES.md from the modules in use
    cmds:
      - go run ./internal/dev/cmd/fitz-release notices --write

  gen:commands:
    desc: Write the reference pages of fitz and fitzd from their command lines
    cmds:
      - go test -vet=off -count 1 -run '^TestReferencePage$' ./tools/cmd/fitz ./broker/config -update

  gen:reference:
    desc: Write the reference of methods and options from the packages of the five SDKs; needs every toolchain
    cmds:
      - go run ./internal/dev/cmd/sdkparity --quiet --write-reference --only go,typescript,python,rust,dotnet

  docs:
    desc: Build the manual as a site in bin/site; needs Python 3.15 or newer; -- --serve localhost:8000 also serves it
    cmds:
      - go run ./internal/dev/cmd/docsite {{.CLI_ARGS}}

  release:
    desc: Build archives, Debian packages, the packages of the broker and the SDKs, and checksums into dist/; arguments after -- go to fitz-release make (--no-sdks needs only Go)
    cmds:
      - go run ./internal/dev/cmd/fitz-release make {{.CLI_ARGS}}

  publish:
    desc: Publish dist/ to the destinations named after --; there is no default (-- --help lists them, and --dry-run)
    interactive: true
    cmds:
      - go run ./internal/dev/cmd/fitz-release publish {{.CLI_ARGS}}

  release:record:
    desc: Record the APIs, spec and data fixtures of a release, which changes are checked against until the next (-- [--version V] [COMMIT])
    cmds:
      - go run ./internal/dev/cmd/sdkparity release {{.CLI_ARGS}}

  pack:broker:
    desc: Package fitzd and fitz for this platform into bin/, as a wheel and as npm packages
    env: {GOGC: 400}
    cmds:
      - go build -ldflags "{{.LDFLAGS}}" -o bin/ ./broker/cmd/fitzd ./tools/cmd/fitz
      - go run ./internal/dev/cmd/fitz-release pack bin

  pack:*:
    desc: Package one SDK into bin/ (for example pack:typescript)
    cmds:
      - go run ./internal/dev/cmd/sdktest --pack bin {{index .MATCH 0}}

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
