# What the conformance suite does not show, with the reasons. `./task conformance:coverage` reads it, and fails on what is missing and on entries
# that are not needed any more. Ids may be patterns.

# Rows of acceptance tables are tests by themselves: every seeded fault that their scenario notices counts for them, and a scenario whose id
# begins with a row proves it.
rows: ["AC-*", "OBS-*"]

# Rows that are the sum of others.
parts:
  AC-B01: [OBS-005, OBS-006, OBS-007, OBS-008]
  AC-B02: [OB-10, OB-12, OB-13, OB-14, OB-17]
  AC-B04: [OB-13, OB-20, L-05]
  AC-B05: [OB-30, OB-31, OB-33, OB-35, OBS-040, OBS-041, OBS-042]
  AC-X02: [AC-B01, AC-B05]
  AC-B06: [OB-33, OB-40, OB-41, OB-43, OB-46]

# Rules of which a side, or both when lacks is not given, cannot be seen from outside or is never refused. Where no tests are named, they
# are those that spec/clauses.yaml names for the rule.
inside:
  - clauses: [D-2]
    lacks: [accepting]
    reason: "a count that fits is a list that is read: the vectors of LIST are under L-50"
  - clauses: [D-5, C-05, C-20, C-22, C-24, C-25, C-29, C-31, C-37, C-59, E-04, E-05, E-12, W-12, W-36, W-40, W-42, W-46,
              W-73, W-75, W-78, W-92, W-97]
    lacks: [rejecting]
    reason: "the form or the order of what a broker sends: scenarios compare every frame with it, and no fault is seeded for it"
  - clauses: [D-7]
    reason: "a decoder has no state to look at; the same vectors give the same answers in any order"
  - clauses: [D-8, L-06, L-52, L-61, L-91, L-93, R-21, R-23, R-34]
    reason: "how memory and work are organised inside; counters show it"
  - clauses: [D-10]
    reason: "a peer does not send the offset of a mistake; every negative vector carries it, and codecs are compared with it"
  - clauses: [C-10, C-11, C-12, C-28, C-33, C-39, L-01, L-02, L-04, L-56, R-05, R-13, W-04, W-14, W-21, W-64, W-90]
    lacks: [rejecting]
    reason: "defines what is accepted or what stays apart, so that nothing is refused; no fault is seeded that does not accept it"
  - clauses: [W-28]
    lacks: [accepting]
    reason: "the links of scenarios have ports; the unit tests of each SDK connect to a real socket, a missing one and a stale one"
  - clauses: [W-48, W-49]
    reason: "a scenario cannot choose a named pipe; --over pipe repeats the other scenarios on Windows, and internal/namedpipe tests these rules"
  - clauses: [W-15, W-16, W-17, W-18, W-19, T-55]
    reason: "a scenario cannot choose QUIC or see its packets; --over quic repeats the other scenarios, and broker/transport/quic tests these rules"
  - clauses: [A-08]
    reason: "a scenario does not see a client's log; the tests of each SDK read it"
  - clauses: [C-21, W-11]
    reason: "how many writes a message takes cannot be told from the bytes that arrive"
  - clauses: [E-10, L-81, L-82]
    reason: "needs a command that waits, or a session that ends, at one moment inside the broker, which no peer can choose"
  - clauses: [L-14, OB-46, OBS-094]
    lacks: [rejecting]
    reason: "that a step of the wall clock changes nothing; no fault is seeded that reads the wall clock"
  - clauses: [L-18, L-50, L-54, L-55, L-57, L-58, L-60, L-90, L-92, AC-S08, W-80, W-81, W-84, W-96]
    lacks: [rejecting]
    reason: "a bound on work or memory, or an order under load: a scenario sees that the answers are right, counters of Go tests that the bound holds"
  - clauses: [L-19, L-20, L-33, L-34, L-48, LI-02, LI-04, LI-08]
    lacks: [rejecting]
    reason: "what a broker answers and lists: scenarios compare it, and no fault is seeded for it"
  - clauses: [LC-01, LC-02, LC-03, LC-05, LC-06, LC-07, LC-08, LC-09, LC-10, LC-11, AC-I08]
    lacks: [accepting]
    reason: "a row of misuse; cursors that are used well are under L-63 and L-68"
  - clauses: [LC-04, A-21]
    lacks: [accepting]
    reason: "a row of misuse, or of what is missing; cursors and families that are used well are under L-63, L-68 and A-20"
  - clauses: [A-39]
    reason: "about the admin listener of fitzd, which the suite does not ask of a broker; tests of the broker and of the page prove it"
  - clauses: [A-64, A-65, A-66, A-67, A-70, A-71, A-72, A-73, A-74, A-75, A-76, A-77, A-78]
    reason: "revocations and roles belong to the admin interface and the audit to the log, and scenarios speak only to the listeners of clients"
  - clauses: [A-09]
    reason: "about the configuration of fitzd, which the suite does not ask of a broker; tests of the broker prove it"
  - clauses: [A-50, A-51, A-52]
    reason: "about the principals file of fitzd, which the suite does not ask of a broker; tests of the broker prove it"
  - clauses: [A-18, A-19, A-23, A-36, A-41, W-39, R-36]
    lacks: [rejecting]
    reason: "says what is accepted, shown or kept apart, so that nothing is refused; no fault is seeded that does otherwise"
  - clauses: [L-83, L-102, AC-P02, AC-P03, AC-I09]
    lacks: [accepting]
    reason: "defines what is refused; what is accepted is every scenario that goes on"
  - clauses: [L-94, L-106]
    lacks: [rejecting]
    reason: "what an SDK does by itself: scenarios compare its frames, states and events, and no fault is seeded for it"
  - clauses: [L-104]
    reason: "a clock that is late against its own timers cannot be made from outside"
  - clauses: [L-103]
    lacks: [rejecting]
    reason: "which clock an SDK reads is decided by its platform"
  - clauses: ["LV-*", "C3-*", "RV-*", "RI-*", "RC-*", "RM-*", "V-*"]
    reason: "examples of the reference: the oracle, which makes the golden vectors, is checked against every one of them"
  - clauses: [R-24, R-31, R-35]
    reason: "inside of the grammar and the index; golden vectors of matching and containment rest on it"
  - clauses: [AC-I01, AC-I03, AC-I06, AC-B02, AC-B05, AC-B06, AC-B07, AC-B09, AC-X02]
    lacks: [rejecting]
    reason: "a row whose scenarios none of the seeded faults changes"
  - clauses: [AC-B03, AC-X04]
    reason: "the whole suite, which ./task conformance runs for every language"
  - clauses: [AC-X03, OB-45]
    reason: "work is counted inside the broker, and timed by ./task bench:peers"
  - clauses: [AC-X01]
    reason: "the unit tests of these tables"
  - clauses: [OB-01, OB-02, OB-03, OB-17, OB-26, OB-31, OB-36, OB-40, OB-50, OB-51, OB-52, OB-54, OB-55, OB-60, OB-67]
    lacks: [rejecting]
    reason: "what the observer does by itself: scenarios compare its frames, views and events, and no fault is seeded for it"
  - clauses: [A-44, AC-X05, OB-70, OB-71, OB-72, OB-73, OB-74, OB-75]
    reason: "what guides must say"
  - clauses: [OBS-001, OBS-003, OBS-004, OBS-009, OBS-011, OBS-014, OBS-028, OBS-031, OBS-043, OBS-044,
              OBS-045, OBS-046, OBS-048, OBS-051, OBS-052, OBS-063, OBS-066, OBS-070, OBS-072, OBS-074, OBS-075, OBS-076, OBS-077, OBS-079, OBS-081, OBS-090, OBS-093]
    lacks: [rejecting]
    reason: "a row whose scenario none of the seeded faults of the observer changes"
  - clauses: [R-17, R-20, R-22]
    lacks: [rejecting]
    reason: "how a text is classified; vectors carry the result, and no text is refused for it"
  - clauses: [C-01, C-02, C-03, C-04, C-06, C-08, K-22, Q-06, S-02, S-16, S-27, S-28, S-40]
    lacks: [rejecting]
    reason: "a form that is accepted, so that nothing is refused; scenarios send it, and no fault is seeded that refuses it"
  - clauses: [C-30, C-34, C-38, K-10, K-11, K-12, K-19, Q-01, Q-11, Q-19, H-05, H-10, S-19, S-20, S-21, S-22, S-23, S-25, S-30, S-34, S-42, S-50, S-51, S-52, S-53]
    lacks: [rejecting]
    reason: "what a page, a reply or a hint holds: scenarios compare it, and no fault is seeded for it"
  - clauses: [K-18, K-21, ST-02, ST-04, W-47]
    lacks: [rejecting]
    reason: "a fault shows only while a flush is under way or when the power fails in one, and no peer can choose that moment"
  - clauses: [E-11, Q-15, Q-20, ST-05, ST-07, ST-13, ST-15, ST-16, ST-17, ST-18, ST-19]
    reason: "needs a disk that stalls, fails or is damaged, or a session that ends at one moment inside the broker, which no peer can bring about"
  - clauses: [T-10, T-11, T-13, T-15, T-29]
    reason: "needs a power cut, a backup, or a disk that fails or is corrupt, which no peer can bring about"
  - clauses: [ATTACHMENT_BACKEND_ERROR]
    reason: "needs a disk that fails, which no peer can bring about"
    tests: [broker/attachment TestFailingDiskFailsOneUpload]
  - clauses: [ST-14, T-16, T-18]
    reason: "the size of the files is not visible to a peer"
  - clauses: [ST-08]
    lacks: [rejecting]
    reason: "a wrong setting ends the start, and the runner names a directory for every broker"
  - clauses: [ST-09, ST-10, ST-11, ST-12]
    reason: "needs a data directory or a backup in another format, which no peer can write"
  - clauses: [A-26, A-27, A-28, ST-20, ST-21]
    reason: "how this broker divides its resources; a client sees only the errors and resets of other rules, and a test in the broker fills each limit"
  - clauses: [ST-40, ST-41, ST-42, ST-43, ST-44, ST-45, ST-46]
    reason: "needs the admin interface, and scenarios speak only to the listeners of clients"
  - clauses: [ST-50, ST-51]
    reason: "needs a stored domain of a user, which the stock broker lacks; the tutorial's test builds one"
  - clauses: [ST-30, ST-31]
    reason: "needs a restore, which no peer can bring about"
  - clauses: ["CL-*", L-84, P-25, P-26, P-27, Q-74, Q-76]
    reason: "needs a cluster whose nodes fail at chosen moments, and no message shows a peer that there are nodes"
  - clauses: [T-25, T-26, X-12]
    lacks: [rejecting]
    reason: "what stays readable, is shown or is accepted: scenarios compare it, and no fault is seeded for it"
  - clauses: [T-17]
    reason: "how this broker counts files against its quotas; tests in the broker fill and free each of them"
  - clauses: [T-28, Q-225]
    reason: "shows only in the log and the overview, which no peer reads"
  - clauses: [T-27]
    reason: "how this broker counts files against its settings; a test in the broker fills a stream with them"
  - clauses: [S-83]
    reason: "how this broker fits the largest records into a reply; tests in the broker try each size, and fill its limit"
  - clauses: [S-71]
    lacks: [rejecting]
    reason: "shows only while an fsync is in flight, and no peer can choose that moment"
  - clauses: [Q-39, Q-77]
    lacks: [rejecting]
    reason: "events, headers and spans are reports, which reject nothing"
  - clauses: ["PL-*"]
    reason: "typed handles only convert bodies, which scenarios see as bytes; the tests of each SDK read the shared payload vectors"
  - clauses: [Q-155, Q-157, Q-170, Q-171, Q-172, Q-173, Q-174, Q-175, Q-176, Q-177, Q-178, Q-179,
              Q-230, Q-231, Q-232, Q-233, Q-234, Q-235, Q-253, Q-254, Q-255, Q-256, Q-257, Q-258, Q-259, Q-262]
    reason: "the scope of a flow runs a handler's own try, loops and races, which no command of a driver has; conformance/flows runs them in every SDK"
  - clauses: [Q-236]
    reason: "how this broker varies the listing after repeated divergences, which rejects nothing; a test in the broker follows six runs"
  - clauses: [Q-250, Q-252]
    lacks: [rejecting]
    reason: "what a reply holds: scenarios compare it, and no fault is seeded for it"
  - clauses: [Q-251]
    lacks: [rejecting]
    reason: "whether a run stays is this broker's choice; conformance/flows counts the requests of a long loop"
  - clauses: [Q-260]
    reason: "drivers have no hooks and no tracer; each SDK's own tests cover them"
  - clauses: [Q-240]
    reason: "needs a store that accepts no write at all, and then recovers; tests in the broker exhaust its disk"
  - clauses: [Q-25]
    reason: "depends on the broker's machine, which no peer can see or choose"
  - clauses: [Q-207, Q-212, Q-217]
    reason: "depend on the storage engine's measure of a tenant's usage, and on the data directory of a stopped broker"
  - clauses: [Q-154]
    reason: "drivers send bytes and have no tracer; each SDK's own tests cover typed steps and the trace"
  - clauses: [Q-221, job.own_key]
    reason: "a driver's sends do not come from a handler's context; each SDK's own tests send from one"
    tests: [sdk-templates/go/package/tests TestHandlerCannotSendItsOwnUniqueKey]
  - clauses: [job.suspended]
    reason: "drivers report it as the state suspended"
    tests: [sdk-templates/go/package/tests TestSwallowedSuspensionSettlesAndRenewsNothing]
  - clauses: [payload.invalid]
    reason: "only a typed handle fails with it, and drivers send bytes"
    tests: [sdk-templates/go/package/tests TestTypedValueThatDoesNotEncodeIsNotSent, sdk-templates/go/package/tests TestTypedKVContinuesAfterABadValue]
  - clauses: [conn.goaway]
    reason: "the Go SDK keeps requests back during a drain and sends them in the next session, so that none fails with it"
    tests: [sdk-templates/go/package/tests TestClassOf]

# Rules that scenarios prove, that have a rejecting case, and for which no fault is seeded.
no_mutant:
  - clauses: [Q-220]
    reason: "faults are seeded in the Go SDK, whose plain handlers cannot return a value"
  - clauses: [D-1, D-3, D-4, D-6, D-9, E-01, E-02, W-01, W-02, W-07, W-10, W-13, W-20, W-22, W-23, W-24, W-52, W-54, W-56, W-61, W-62]
    reason: "bytes that break it are refused: golden vectors and the scenarios that list the refusal show both sides"
  - clauses: [A-03, C-07, C-40, L-10, L-24, L-36, L-40, L-41, L-47, L-63, L-74, AC-P01, W-41]
    reason: "the scenarios that list a refusal show both sides"
  - clauses: [A-01, A-04, A-10, A-12, A-17, A-31, A-32, A-33, A-35, A-40, C-35]
    reason: "each scenario has tokens beside each other of which one part is right and one is wrong; tables of Go tests hold every form"
  - clauses: [K-01, K-06, K-07, K-13, K-14, K-15, K-16, K-23, K-24, K-25, Q-02, Q-03, Q-04, Q-05, Q-12, Q-14, Q-16, Q-18, Q-23, Q-24, W-72,
              H-04, H-11, H-13, S-01, S-12, S-13, S-14, S-15, S-29, S-31, S-32, S-35, S-36, S-41, C-09, C-58, Q-248]
    reason: "its scenario has a request that is accepted beside one that is refused"
  - clauses: [T-30]
    reason: "its scenario has a call that is accepted beside those that are refused"
  - clauses: [R-02, R-18, R-40]
    reason: "a text that breaks it is refused: golden vectors of routes show both sides"
