# The deliberate breaks since the last release. A break is allowed only where users gain from it. Delete the entries when
# you record a release. docs/reference/compatibility-guard.md has an example.
#
#   step       text from the first cell of one row under "Before you upgrade", in the changelog's unreleased section
#
# The other keys list what that step excuses, under the names that the failed check prints:
#
#   go, typescript, python, rust, dotnet  names of an SDK. A removed type includes its members
#   programs   commands, flags, variables, settings, limits, metrics and routes
#   limits     limits whose default is lower
#   capacity   kinds of jobs of which the defaults hold fewer
#   output     released programs that print something else. They must still succeed
#   examples   released programs that do not work unchanged with today's SDK
#   scenarios  released client scenarios in which an expectation differs
#
# If the step changes a broker's configuration, the key environment lists it as NAME=VALUE, without spaces. The released
# scenarios run against brokers with those variables.

- step: "`recheck_access` is on by default"
  programs: [setting recheck_access]
  scenarios: [OB-37-EXPIRED, TOKEN-EXPIRED-RECONNECT]

- step: "`protect_connectors` is on by default"
  programs: [setting protect_connectors]

- step: "JWT keys and no `auth`"
  environment: [FITZ_AUTH=anonymous]

- step: "admin port's status and listings need an admin token"
  environment: [FITZ_ADMIN_OPEN_READS=true]

- step: "fencing tokens start at the Unix time"
  output: [guide_lease.py, lease.ts]
  scenarios: [HANDLE-LIFETIME]

- step: "After a crash, a broker that had granted a lease"
  scenarios: [CLIENT-RESTART, HANDLE-WAIT-AWAY, OBS-041, PAGER-CURSOR]

- step: "The other deprecated names are gone"
  go: [Class.Is, ClientStats.Subscriptions, Error.Message, Limits.Settle, Pager.Close, Selector.Exact, Selector.Route,
    Selector.Select]
  dotnet: [Fitzwire.Testing.Methods.CallAsync]

- step: "A message's `step`, `wait`, `sleep` and `as_parent` are gone"
  go: [QueueMessage.AsParent, QueueMessage.Sleep, QueueMessage.Step, QueueMessage.Wait, typed.Step, typed.StepWith,
    typed.Wait]
  typescript: [QueueMessage.asParent, QueueMessage.sleep, QueueMessage.step, QueueMessage.wait, typed.step,
    typed.wait]
  python: [QueueMessage.as_parent, QueueMessage.sleep, QueueMessage.step, QueueMessage.wait,
    sync.QueueMessage.as_parent, sync.QueueMessage.sleep, sync.QueueMessage.step, sync.QueueMessage.wait,
    typed.Signal, typed.step, typed.sync.step, typed.sync.wait, typed.wait]
  rust: [QueueMessage.as_parent, QueueMessage.sleep, QueueMessage.step, QueueMessage.wait, typed.step, typed.wait]
  dotnet: [QueueMessage.AsParent, QueueMessage.SleepAsync, QueueMessage.StepAsync, QueueMessage.WaitAsync]

- step: "Python does not convert the pickles"
  python: [Address.__setstate__, ClientStats.__setstate__, KvChange.__setstate__, KvPair.__setstate__,
    LeaseInfo.__setstate__, Notice.__setstate__, OperationInfo.__setstate__, OutboxCounts.__setstate__,
    QueueBatchSubmission.__setstate__, QueueDuplicate.__setstate__, QueueEntry.__setstate__,
    QueueHeldSlot.__setstate__, QueueInfo.__setstate__, QueueJobFailure.__setstate__, QueueJobRecord.__setstate__,
    QueueJobWait.__setstate__, QueueKeyLimits.__setstate__, QueueLargeGroup.__setstate__,
    QueueLargestGroups.__setstate__, QueueMessageInfo.__setstate__, QueueParent.__setstate__,
    QueuePolicy.__setstate__, QueueReceipt.__setstate__, QueueRerunReceipt.__setstate__,
    QueueSignalReceipt.__setstate__, QueueStall.__setstate__, QueueStep.__setstate__, QueueStepFailure.__setstate__,
    QueueStepJob.__setstate__, QueueStepValue.__setstate__, QueueStoppedGroup.__setstate__,
    QueueStoppedGroups.__setstate__, QueueSubmission.__setstate__, ScheduleEntry.__setstate__,
    ScheduleInfo.__setstate__, ScheduleReceipt.__setstate__, StreamConsumerInfo.__setstate__,
    StreamEntry.__setstate__, StreamLocation.__setstate__, StreamRecord.__setstate__, StreamRetention.__setstate__,
    typed.Job.__setstate__, typed.StepJob.__setstate__]

- step: "`TestBroker` is gone"
  rust: [ConnectOptions.broker]

- step: "Rust's `Client::close` and `drain` return a `Result`"
  rust: [Client.close, Client.drain]

- step: "A flow stops as `diverged`"
  go: [DefaultFlowAbandonedGrace, DefaultFlowRaceTime, EventQueueStepUnreached]
  typescript: [EventName.fitz.queue.step_unreached, browser.EventName.fitz.queue.step_unreached]
  python: [EventName.fitz.queue.step_unreached]
  dotnet: [FitzTelemetry.QueueStepUnreachedEvent]

- step: "`queue_finishing_bytes_max` or `queue_value_excess_bytes_max`"
  programs: [limit queue_finishing_bytes_max, limit queue_value_excess_bytes_max]

- step: "At a full index, only a client that is running a job"
  capacity: [flow]
