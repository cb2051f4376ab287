# What CI runs, which files cannot affect each part, and what compiling and testing may cost.
# docs/development/test-suites.md explains it. Raise a limit in a commit of its own, with the reason.

# Names for lists of files. A pattern is a file, a directory with a trailing slash, or * and the end of a name.
groups:
  docs: [docs/, README.md, CHANGELOG.md, CONTRIBUTING.md, SECURITY.md]
  ci: [.ci/, tools/tasks/budget.yaml] # their effect on a part is in its variables and its list of files
  go-tests: ["*_test.go"]
  apart: [tools/connect/, broker/page/test/] # no test of an SDK builds or reads these
  # The manifest lists the generated files, so it changes when an SDK gains or loses one. Those files count themselves.
  # The page's script is a bundle of the TypeScript SDK, which the broker only serves.
  typescript: [sdk-templates/typescript/, generated/typescript/, &manifest generated/MANIFEST.gen.json,
    &bundle broker/page/static/page.js]
  python: [sdk-templates/python/, generated/python/, *manifest]
  rust: [sdk-templates/rust/, generated/rust/, *manifest]
  dotnet: [sdk-templates/dotnet/, generated/dotnet/, *manifest]
  # The Go SDK without the codecs and tables, which the broker and the conformance runner link too.
  go: [sdk-templates/go/fitz/, sdk-templates/go/fitzquic/, sdk-templates/go/typed/, sdk-templates/go/driver/,
    sdk-templates/go/adapters/, sdk-templates/go/examples/, generated/go/fitz/, generated/go/fitzquic/,
    generated/go/fitzotel/, generated/go/fitzwatermill/]
  sdks: [sdk-templates/typescript/, sdk-templates/python/, sdk-templates/rust/, sdk-templates/dotnet/,
    generated/typescript/, generated/python/, generated/rust/, generated/dotnet/, *manifest, *bundle]

# Inputs of every part, besides the toolchains' versions: variables (or prefixes that end with _) and programs.
variables: [CI, FITZ_, RAPID_, GODEBUG, GORACE, GOMAXPROCS, NODE_OPTIONS, PYTEST_, RUSTFLAGS, TZ]
programs: [age, cc, chromium, curl, fish, git, groff, ip, java, jq, luacheck, mandoc, micromamba, mosquitto, mvn, nft,
  nginx, openssl, promtool, redis-server, shellcheck, systemd-analyze, tshark, wine, x86_64-w64-mingw32-ld, zsh]

# The most that the parts' minutes may add up to. The goal is a .ci/run of 65 minutes, so a new part replaces or
# shortens another.
minutes: 121

# The parts of ./task test:ci. On a new machine they start in this order, two at a time.
#   minutes  its time on two cores, beside another part
#   ignores  groups and patterns that cannot affect it; every other file counts
#   reads    exceptions from ignores
#   holds    what it needs for itself: both cores, or a folder that it writes
#   owns     ./task test:changed runs it if one of these files has changed
#   always   its pass is never reused
parts:
  - {task: "test:upgrade", minutes: 1, always: true, holds: [cores]}
  - {task: "check:shell", minutes: 0.1}
  - {task: "check:drift", minutes: 0.3, holds: [page]}
  - {task: "check:selftest:spec", minutes: 0.3}
  - {task: "conformance:coverage", minutes: 0.2}
  - {task: "docs", minutes: 1}
  - {task: "check:lint", minutes: 5, holds: [cores], ignores: [docs, ci, sdks], reads: ["*.go"]}
  - {task: "check:compat", minutes: 6, holds: [dotnet], ignores: [docs, ci],
    reads: [docs/reference/api.md, docs/reference/commands/, CHANGELOG.md]}
  - {task: "check:compat:behaviour", minutes: 5, holds: [cores], ignores: [docs, ci, go-tests, rust, dotnet],
    reads: [CHANGELOG.md]}
  - {task: "test:slow", minutes: 3, holds: [cores]}
  - {task: "test:programs", minutes: 13, holds: [cores]}
  - {task: "test:race", minutes: 8, holds: [cores]}

  - {task: "unit:typescript", minutes: 3, ignores: &not-typescript [docs, ci, apart, go-tests, go, python, rust, dotnet]}
  - {task: "check:sdk:typescript", minutes: 1, ignores: *not-typescript}
  - {task: "conformance:sdk:typescript", minutes: 1.5, holds: [conformance], ignores: *not-typescript}
  - {task: "guides:typescript", minutes: 0.3, ignores: &not-typescript-or-go [docs, ci, apart, go-tests, python, rust, dotnet],
    reads: [docs/guides/, internal/dev/doctest/]}
  - {task: "fleet:sdk:typescript", minutes: 0.7, holds: [fleet], ignores: *not-typescript-or-go,
    reads: [tools/cmd/fitz-up/]}
  - {task: "flows:typescript", minutes: 1, ignores: *not-typescript-or-go, reads: [conformance/flows/]}
  - {task: "contracts:typescript", minutes: 1.5, holds: [contracts], ignores: *not-typescript-or-go,
    reads: [conformance/contracts/]}
  - {task: "conformance:browser", minutes: 0.5, holds: [conformance], ignores: *not-typescript}
  - {task: "test:frameworks", minutes: 1.5, ignores: *not-typescript}
  - {task: "check:reference", minutes: 0.5, ignores: *not-typescript}
  - {task: "page:test", minutes: 2, holds: [page], ignores: *not-typescript-or-go, reads: [broker/page/test/],
    owns: [broker/page/src/, broker/page/test/, broker/page/static/index.html, broker/page/static/page.css]}

  - {task: "unit:python", minutes: 6, ignores: &not-python [docs, ci, apart, go-tests, go, typescript, rust, dotnet]}
  - {task: "check:sdk:python", minutes: 1, ignores: *not-python}
  - {task: "conformance:sdk:python", minutes: 1.5, holds: [conformance], ignores: *not-python}
  - {task: "guides:python", minutes: 0.3, ignores: &not-python-or-go [docs, ci, apart, go-tests, typescript, rust, dotnet],
    reads: [docs/guides/, internal/dev/doctest/]}
  - {task: "fleet:sdk:python", minutes: 0.7, holds: [fleet], ignores: *not-python-or-go, reads: [tools/cmd/fitz-up/]}
  - {task: "flows:python", minutes: 1, ignores: *not-python-or-go, reads: [conformance/flows/]}
  - {task: "contracts:python", minutes: 1.5, holds: [contracts], ignores: *not-python-or-go,
    reads: [conformance/contracts/, docs/guides/contracts.md]}
  - {task: "test:django", minutes: 1, ignores: *not-python}

  - {task: "unit:rust", minutes: 6, ignores: &not-rust [docs, ci, apart, go-tests, go, typescript, python, dotnet]}
  - {task: "check:sdk:rust", minutes: 1, ignores: *not-rust}
  - {task: "conformance:sdk:rust", minutes: 1.5, holds: [conformance], ignores: *not-rust}
  - {task: "guides:rust", minutes: 0.3, ignores: &not-rust-or-go [docs, ci, apart, go-tests, typescript, python, dotnet],
    reads: [docs/guides/, internal/dev/doctest/]}
  - {task: "fleet:sdk:rust", minutes: 0.7, holds: [fleet], ignores: *not-rust-or-go, reads: [tools/cmd/fitz-up/]}
  - {task: "flows:rust", minutes: 1, ignores: *not-rust-or-go, reads: [conformance/flows/]}
  - {task: "contracts:rust", minutes: 1.5, holds: [contracts], ignores: *not-rust-or-go,
    reads: [conformance/contracts/]}

  - {task: "unit:dotnet", minutes: 4, holds: [dotnet],
    ignores: &not-dotnet [docs, ci, apart, go-tests, go, typescript, python, rust]}
  - {task: "check:sdk:dotnet", minutes: 1, holds: [dotnet], ignores: *not-dotnet}
  - {task: "conformance:sdk:dotnet", minutes: 1.5, holds: [conformance], ignores: *not-dotnet}
  - {task: "guides:dotnet", minutes: 0.3, ignores: &not-dotnet-or-go [docs, ci, apart, go-tests, typescript, python, rust],
    reads: [docs/guides/, internal/dev/doctest/]}
  - {task: "fleet:sdk:dotnet", minutes: 0.7, holds: [fleet], ignores: *not-dotnet-or-go, reads: [tools/cmd/fitz-up/]}
  - {task: "flows:dotnet", minutes: 1, ignores: *not-dotnet-or-go, reads: [conformance/flows/]}
  - {task: "contracts:dotnet", minutes: 1.5, holds: [contracts, dotnet], ignores: *not-dotnet-or-go,
    reads: [conformance/contracts/]}

  - {task: "conformance:bodies", minutes: 0.5, holds: [conformance], ignores: &not-go [docs, ci, go-tests, sdks]}
  - {task: "flows:go", minutes: 1, ignores: *not-go, reads: [conformance/flows/]}
  - {task: "contracts:go", minutes: 1.5, holds: [contracts], ignores: *not-go, reads: [conformance/contracts/]}
  - {task: "conformance:follower", minutes: 1, holds: [conformance], ignores: *not-go}
  - {task: "conformance:mutants:quick", minutes: 3, holds: [conformance, cores], ignores: *not-go}
  - {task: "conformance:ginkgo:short", minutes: 0.5, ignores: *not-go, reads: [conformance/]}
  - {task: "test:http:schemathesis", minutes: 2, ignores: *not-go, reads: [internal/dev/e2e/httpapitest/]}
  - {task: "test:http:java", minutes: 1.5, ignores: *not-python-or-go,
    reads: [internal/dev/e2e/httpapitest/, docs/guides/http-workers.md]}
  - {task: "test:simulation", minutes: 1, ignores: *not-go, reads: [broker/cluster/]}
  - {task: "test:kubernetes", minutes: 1.5, ignores: *not-go, reads: [internal/dev/e2e/kubetest/]}
  - {task: "check:budget", minutes: 2, holds: [cores], ignores: [docs, sdks]}
  - {task: "test:windows:short", minutes: 3, holds: [cores], ignores: [docs, ci, sdks]}
  - {task: "check:connectors", minutes: 1, holds: [cores], ignores: *not-go, reads: [tools/connect/]}
  - {task: "check:zmq", minutes: 0.2, holds: [cores], reads: [tools/zmq/],
    ignores: &not-zmq [docs, ci, go-tests, go, sdks, spec/, broker/, codegen/, conformance/, generated/]}
  - {task: "check:peers", minutes: 1, holds: [cores], ignores: *not-go, reads: [internal/dev/peers/]}
  - {task: "check:adapters", minutes: 0.5, holds: [cores], ignores: *not-go, reads: [sdk-templates/go/adapters/]}
  - {task: "test:adapters", minutes: 0.5, ignores: *not-go, reads: [sdk-templates/go/adapters/],
    owns: [sdk-templates/go/adapters/]}
  - {task: "test:connectors:ci", minutes: 1.5, ignores: *not-go, reads: [tools/connect/, "*/connectors.md",
    docs/guides/functions.md], owns: [tools/connect/]}
  - {task: "test:zmq", minutes: 0.6, ignores: *not-zmq, reads: [tools/zmq/], owns: [tools/zmq/]}
  - {task: "test:peers:ci", minutes: 0.5, ignores: [ci, go-tests], reads: [internal/dev/peers/], owns: [internal/dev/peers/]}

# test:slow, test:programs and test:race also reuse the passes of single Go packages. The code that a package's tests
# link always counts, as do its own files. Here is what else they ignore; the longest match decides, and without one
# they ignore nothing.
packages:
  - below: [broker/, fitztest/, generated/go/, sdk-templates/go/, internal/cron/, internal/deploy/, internal/job/,
      internal/dev/e2e/, internal/dev/cmd/fleet/, internal/dev/cmd/soak/, internal/dev/cmd/fuzzall/, tools/internal/,
      tools/cmd/fitz-up/]
    ignores: *not-go
    reads: [docs/reference/logs.md]
  - {below: [broker/cmd/fitzd/], ignores: *not-go, reads: [docs/operating/certificates.md, docs/operating/vault.md]}
  - {below: [broker/page/, broker/admin/], ignores: *not-go, reads: [docs/reference/logs.md, *bundle]}
  - {below: [broker/config/], ignores: *not-go, reads: [docs/reference/commands/]}
  - {below: [broker/store/], ignores: *not-go, reads: [docs/development/change-a-layout.md]}
  - below: [broker/internal/e2e/, broker/lease/, broker/stream/, generated/go/wire/, sdk-templates/go/driver/,
      sdk-templates/go/runtime/pattern/, tools/internal/cli/decode/]
    ignores: *not-go
    reads: [docs/protocol/, docs/conformance/]
  - {below: [tools/cmd/fitz/], ignores: *not-go, reads: [docs/guides/, docs/reference/commands/]}
  - {below: [internal/dev/e2e/httpapitest/], ignores: *not-go, reads: [docs/guides/http.md, README.md]}
  - {below: [deploy/], ignores: [ci, go-tests, sdks]}
  - {below: [codegen/], ignores: [docs, ci], reads: [docs/protocol/]}
  - below: [codegen/internal/breaking/, codegen/internal/wireshark/, codegen/selftest/] # they generate no SDK
    ignores: [docs, ci, sdks]
    reads: [docs/protocol/]
  - {below: [conformance/], ignores: [docs, ci, sdks], reads: &suite [docs/protocol/, docs/conformance/, "*/conformance.md"]}
  - {below: [conformance/coverage/], ignores: [docs, ci], reads: *suite}

# check:compat compares the surfaces of all SDKs. It reuses each one that it has read with the same inputs.
surfaces:
  go: {ignores: *not-go}
  typescript: {ignores: *not-typescript}
  python: {ignores: *not-python}
  rust: {ignores: *not-rust}
  dotnet: {ignores: *not-dotnet}

# What go list -export -test -deps ./... compiles to, which may grow by 5%. A package below 1,000 lines may compile to
# 5 MB, unless it is listed as large.
objects:
  megabytes: 1760
  # Each joins several domains or the whole broker, holds the index of the queues, or has four types of typed queue.
  large: [broker/commit, broker/store/storetest, broker/internal/program, broker/internal/standby,
    broker/queue/internal/index, broker/queue/internal/state, sdk-templates/go/examples/flow]

# The unit tests that ./task test leaves to test:slow. Any other must cost less CPU time than compiling net/http.
slow:
  broker/cluster:
    - TestSimulation
    - TestSnapshotSurvivesAPowerCutAtEachWrite
  broker/cmd/fitzd:
    - TestBrokerServesWhatTheSecretStoreHoldsAndReportsAnOutage
    - TestFitzdHasNoSymbolOfTheControlPort
    - TestOneCPUGetsASecondProcessorWhileTheStoreWorks
  broker/families:
    - TestImportHoldsItsFilesUntilRowsNameThem
    - TestImportIsWholeOrAbsentAfterAPowerCut
  broker/internal/datafixture:
    - TestClusterFixturesOpenWhole
    - TestFixturesOpenWhole
  broker/internal/e2e:
    - TestAdmissionIsCounted
    - TestAnnouncedMessagesCostNothing
    - TestEveryOperationAgainstEveryGrant
    - TestFleetComesBack
    - TestSiege
    - TestSiegeOfTokens
    - TestTokenCheckAgreesWithTheBroker
  broker/lease:
    - TestPinnedBytesMatchTheHeap
  broker/queue:
    - TestBacklogOfFlowsDrainsAtEveryLimit
    - TestChargesOfJobsMatchTheHeap
    - TestControlModel
    - TestEveryActionInEveryState
    - TestManyDeadLettersAreSupersededAcrossACrash
    - TestRoomModel
  broker/schedule:
    - TestPowerCutsLoseAndDoubleNoJob
  broker/store:
    - TestOverlayReadsLikePebbleAlone
    - TestPowerCutDuringMigration
  broker/transport/quic:
    - TestBlockedUDPIsOneClearErrorAndTheNextAddressIsTried
    - TestConnectionWithoutAStreamIsClosed
    - TestSilentLossKeepsLeasesAndACloseFreesThem
  codegen:
    - TestCountVectors
    - TestDocumentationIsLiteral
    - TestGenerateIsDeterministic
    - TestGeneratedGoReadsWell
    - TestMethodsThatCannotBeGenerated
  codegen/descriptor:
    - TestMisusedFractionsNeedsAndOmitsAreReported
  codegen/internal/breaking:
    - TestBreakingChangesAreFound
    - TestEveryKeyIsComparedOrHarmless
    - TestVerdictAgreesWithCodecs
  codegen/internal/wireshark:
    - TestGoldenVectors
  codegen/typescript:
    - TestFindings
  conformance/coverage:
    - TestRead
  conformance/kit:
    - TestScenarioWithoutExamplesHasNoCases
  conformance/oracle:
    - TestEveryFieldIsShown
    - TestEveryPresence
    - TestVectorsAreDeterministic
    - TestVectorsAreWhole
  conformance/vectors:
    - FuzzAgree
    - TestGoByteByByte
    - TestGoCut
    - TestGoPairs
  conformance/vectors/brokertest:
    - TestBroker
  deploy:
    - TestAlertsFire
  internal/cron:
    - TestYearInTenZonesAgreesWithCronsim
  sdk-templates/go/package/tests:
    - TestNoCrosstalkMany
  tools/internal/cli/request:
    - TestVectorsSurviveJSON
