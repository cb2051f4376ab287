# Benchmarks. Taskfile.yml includes these tasks and defines their variables.
version: "3"

tasks:
  bench:
    desc: Run the benchmarks, each with its baseline; arguments after -- go to go test
    set: [pipefail]
    cmds:
      - |
        packages=$(echo '^func Benchmark' | {{.TEST_PACKAGES}})
        go test {{.LONG_FLAGS}} -run '^$' -bench . -benchmem $packages {{.CLI_ARGS}}

  bench:smoke:
    desc: Run every benchmark once, as a smoke test
    cmds:
      - task: bench
        vars: {CLI_ARGS: -benchtime 1x}

  bench:peers:
    desc: Benchmark the broker against Redis, NATS, etcd and its last release (about 90 minutes); arguments after -- go to internal/dev/peers
    preconditions:
      - {sh: 'test {{OS}} = linux', msg: "bench:peers pins processes to cores, for which it needs Linux"}
    cmds:
      - go -C internal/dev/peers build -ldflags "{{.LDFLAGS}}" -o "{{.ROOT_DIR}}/.task/bin/peers" .
      - |
        redis="{{.ROOT_DIR}}/.task/servers/redis-8.8"
        if [ ! -x "$redis/bin/redis-server" ] && command -v micromamba >/dev/null; then
          micromamba create -y -q -p "$redis" -c conda-forge redis-server=8.8
        fi
        postgres="{{.ROOT_DIR}}/.task/servers/postgresql-17"
        if [ ! -x "$postgres/bin/postgres" ] && command -v micromamba >/dev/null; then
          micromamba create -y -q -p "$postgres" -c conda-forge postgresql=17
        fi
        PATH="$redis/bin:$postgres/bin:$PATH" .task/bin/peers {{.CLI_ARGS}}

  gen:profile:
    desc: Record the CPU profile that guides the compiler in a release's fitzd (about 2 minutes)
    vars:
      ROWS: pair,pair-64,renew-16,watch,notice-50,call-50,kv-put-64,kv-one-keyspace,kv-read,queue-sync,queue-send-64,stream-64,stream-read,commit-64,http-kv-64
    cmds:
      - task: bench:peers
        vars: {CLI_ARGS: "--train broker/cmd/fitzd/release.pgo --round 1s --largest 100000 --rows {{.ROWS}}"}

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

  bench:zmq:
    desc: Compare the CPU time of the ZeroMQ library with libzmq's (about 2 minutes); -- -benchtime 3x sets the rounds
    cmds:
      - go -C tools/zmq test {{.LONG_FLAGS}} -v -run '^$' -bench . -benchtime 7x ./internal/speed {{.CLI_ARGS}}

  bench:*:
    desc: Run one SDK's benchmarks (for example bench:typescript)
    cmds:
      - go run ./internal/dev/cmd/sdktest --bench {{index .MATCH 0}}

  page:trace:
    desc: Benchmark the console in Chromium with 10,000 rows and 100 changes per second
    deps: [build:demo]
    cmds:
      - task: page:npm
        vars: {SCRIPT: trace, WHAT: the trace of the console, NEEDS: chromium}
