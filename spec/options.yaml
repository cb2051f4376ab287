# yaml-language-server: $schema=schema/options.schema.json
# The options of the SDKs' hand-written methods. Each SDK gets their types, defaults, checks and documentation from here.
# In a text, {name} is an option of the same type, spelled as in the reader's language.
types:
  consume_options:
    doc: The options of a queue's consumer.
    command: queue.consume
    cancellable: true
    notes: {typescript: "The signal cancels the first request, and has no effect once that has succeeded."}
    options:
      concurrency:
        {type: count, min: 1, max: queue_batch_max, default: queue_concurrency,
         doc: How many handlers run at a time. Further jobs wait in the broker.}
      reservation:
        type: seconds
        min: 1
        max: queue_reservation_secs_max
        default: queue_reservation
        doc: >-
          How long a job stays reserved without a renewal. It is renewed while its handler runs, so the process may stall
          for this long, and the job of a killed worker waits this long. Above the default, each job costs the broker
          another fsync before its handler starts.
        notes:
          typescript: Set it above the longest time for which a handler blocks the event loop.
      prefetch:
        type: count
        max: queue_batch_max
        doc: >-
          How many jobs are reserved ahead of a free handler, which speeds up short jobs. They are released for other
          workers once one of them has waited, or a handler has run, for a second.
      timeout:
        type: duration
        unset: no limit
        doc: How long a handler may run before it is cancelled.
        notes:
          go: The attempt then fails unless the handler completes the job, as QueueHandler describes.
          typescript: >-
            The attempt then fails unless the handler calls `complete`, or succeeds without taking the signal.
          python: The attempt then fails.
          rust: Its future is then dropped, and the attempt fails.
          dotnet: When it then ends, or 5 seconds later, the attempt fails unless the handler has completed the job.
      attachments:
        {type: bool, doc: Also handles jobs that have an attachment. Otherwise they wait for a worker that asks for them.}
      complete_on_return:
        type: bool
        sdks: [go, typescript, python, dotnet] # Rust drops a cancelled handler, so every return completes its job
        doc: >-
          Completes a job whenever its handler returns successfully, even after it was cancelled. The handler must then
          fail when it stops early, or its job is lost. Otherwise such a job is redelivered.
      stop_when_stuck:
        type: bool
        doc: >-
          Stops the consumer with consumer.stuck when every slot holds a handler that still runs 5 seconds after its
          {timeout}, so that the program can exit and be restarted. Otherwise the consumer logs this every minute, and waits.
        notes:
          rust: >-
            A tokio runtime waits for blocked threads when it shuts down, so follow the error with `std::process::exit`.
      traces:
        type: bool
        default: true
        doc: >-
          Sends the causes and the stack trace of a handler's error to the broker, where the queue's other workers and
          operators can read them. Without traces, a failure has only its reason.
        notes:
          go: A trace has the wrapped errors, and the stack of a panic or what the error prints with %+v.
          rust: >-
            A trace has the error's sources and `Debug` text, or a panic's message and location. To learn the location, the
            first such consumer adds a panic hook that also calls the previous one. If the program later replaces the hook,
            traces have only the panic's message.

  stream_consume_options:
    doc: The options of a stream's consumer.
    command: stream.consume
    cancellable: true
    notes: {typescript: "The signal cancels the start, and has no effect once that has succeeded."}
    takes:
      stream_create_consumer_options: [order, start, since, types, except_types, type_prefix, window]
      consume_options: [concurrency, reservation, prefetch, timeout, traces]

  read_options:
    doc: >-
      Which records a reader gets. Every condition on the type must hold. Only one of {cursor}, {from}, {from_end} and
      {since} can say where to start, and without them a reader begins with the first record that exists. It then gets every
      record, or an error: stream.records_removed if retention or a delete has removed one, and stream.log_replaced if the
      broker's data was restored or replaced.
    command: stream.read
    cancellable: true
    notes: {typescript: The signal ends every loop.}
    options:
      cursor:
        type: string
        doc: >-
          Continues at the stored cursor of a record or a reader of the same selector. The empty string is no position, and
          a decimal number means {from}. A cursor contains the data's ID, so it excludes {data_id}.
        notes: {typescript: "Null, as from a missing key, is no position."}
      from:
        type: id
        doc: >-
          A position of the same selector. For one log, that is the offset of the first record. A position beyond the end
          fails with stream.log_replaced. A number cannot show a restore once the log has grown past it again, so store a
          {cursor}.
      types: {type: strings, doc: Reads only records of these types. An empty list is no condition.}
      except_types: {type: strings, doc: Leaves out the records of these types.}
      type_prefix: {type: string, doc: Reads only records whose type begins with this.}
      page_size:
        {type: count, max: stream_read_items_max, unset: the maximum, doc: How many records a request asks for at most.}
      from_end: {type: bool, doc: Starts after the last record that exists when the reader is first read.}
      since: {type: time, doc: "Starts at the first record that was stored at or after this time, by the broker's clock."}
      data_id:
        type: id
        unset: the data that the reader finds first
        doc: >-
          The reader's data ID that was stored with {from}. Reading fails with stream.log_replaced if the broker's data has
          been restored or replaced since.
      fail_on_removed:
        type: bool
        doc: >-
          Makes a reader without a position fail with stream.records_removed even at records that were removed before it
          began. It excludes {skip_removed}.
      skip_removed:
        type: bool
        doc: >-
          Passes over the records that retention or a delete has removed, instead of failing. The reader reports their
          number with the event fitz.stream.records_removed, which is logged as a warning.

  step_options:
    doc: The options of a flow's step.
    options:
      attempts:
        type: count
        unset: 3 (flow_step_attempts), or the job's limit of attempts if that is lower
        doc: >-
          How often the function is tried in this run, with exponential backoff from half a second. If it is set and the
          step's failure escapes the handler, the job becomes a dead letter instead of being retried.
      timeout:
        type: duration
        unset: no limit
        doc: >-
          How long one try may run before it is cancelled. If it still returns a value within another 5 seconds
          (queue_timeout_grace), that counts. If it still runs then, no further try begins.
      added:
        type: bool
        doc: >-
          Says that a deploy has added this step for all jobs, including those that have already passed this point.
          Otherwise such a job is delayed as diverged. Later runs are not checked for the step. To leave those jobs out,
          ask the flow whether it is patched instead.
      shield:
        type: bool
        doc: >-
          Keeps a graceful cancel of the job from cancelling this step. The cancel waits for the next other call. Give it
          to every step of an undo. For waits and children too, make the calls on the shielded flow.

  receive_options:
    doc: The options of receiving jobs without a consumer.
    command: queue.receive
    cancellable: true
    options:
      count: {type: count, min: 1, max: queue_batch_max, default: 1, doc: How many jobs to reserve at most.}
      wait: {type: seconds, unset: not to wait, doc: How long to wait for the first job.}
      reservation:
        {type: seconds, min: 1, max: queue_reservation_secs_max, default: queue_reservation,
         doc: How long the jobs stay reserved. They are redelivered after that.}
      attachments:
        {type: bool, doc: Also receives jobs that have an attachment. Otherwise they wait for a worker that asks for them.}

  retry_options:
    doc: The options of retrying a job.
    command: queue.retry
    cancellable: true
    options:
      delay:
        type: duration
        unset: the broker's backoff, which grows with the job's attempts
        doc: How long the broker delays the job, rounded up to milliseconds. It is at most a year (queue_retry_delay_ms_max).
      undecodable:
        type: bool
        doc: >-
          Reports that this worker cannot decode the body, which a newer one may. A job without a limit of attempts becomes
          a dead letter after an hour of such retries (queue_undecodable_ms).

  pause_options:
    doc: The options of pausing a job's group.
    command: queue.pause
    cancellable: true
    options:
      whole_queue: {type: bool, doc: Pauses the job's queue instead of only its group.}

  outbox_options:
    doc: The options of an outbox.
    command: outbox.open
    options:
      full:
        {type: word, of: outbox_full, values: [block, drop, fail], default: block,
         doc: What a put does when the outbox is full.}
      level:
        {type: word, of: level, values: [accepted, replicated, stored], default: stored,
         doc: The level until which the outbox holds and resends a message. A broker with memory storage needs accepted.}
      max_messages: {type: size, min: 1, default: outbox_messages, doc: How many messages the outbox holds at most.}
      max_bytes:
        type: size
        min: 1
        default: outbox_bytes
        doc: >-
          How many bytes of bodies, headers, groups and unique keys the outbox holds at most. An empty outbox takes one
          message of any size.
      in_doubt:
        type: word
        of: outbox_in_doubt
        values: [drop, resend]
        default: resend
        doc: >-
          What happens to unconfirmed messages after an outage that is longer than the broker's queue_key_ms. Resending can
          duplicate them. Dropping can lose them, and counts them as unknown.

  serve_options:
    doc: The options of an RPC worker.
    command: rpc.serve
    cancellable: true
    options:
      concurrency:
        {type: count, min: 1, max: rpc_worker_credit_max, default: rpc_concurrency,
         doc: How many handlers run at a time. Further calls wait in the broker.}
      attachments:
        {type: bool, doc: "Also serves calls that have an attachment. Otherwise they go to other workers, or fail."}

  subscribe_options:
    doc: The options of a subscription.
    command: sub.open
    cancellable: true
    options:
      buffer:
        type: size
        min: 1
        max: 65536
        default: subscription_buffer
        doc: >-
          How many items are kept for the reader. One more ends a subscription to leases, and drops the oldest item of any
          other subscription.
        notes:
          go: A value above the maximum is lowered to it.
          typescript: Items that arrive in the same turn of the event loop do not count.
      no_echo:
        type: bool
        doc: >-
          Leaves out the notices that this client publishes, also after a reconnect. Only a subscription to notices accepts it.

  list_options:
    doc: The options of a listing of leases.
    cancellable: true
    options:
      page_size:
        {type: count, min: 1, max: lease_list_page_max, unset: that of the broker, doc: How many leases a page has at most.}
      cursor: {type: object, of: cursor, unset: the beginning, doc: Where the listing continues.}

  observe_options:
    doc: The options of an observer of leases.
    command: obs.open
    options:
      expected_ttl:
        type: duration
        min: 1000
        max: lease_ttl_secs_max
        unset: unknown
        doc: >-
          The shortest TTL of the observed leases. The observer repeats a full listing at intervals of half this time, but
          between {reconcile_min} and {reconcile_max}. If it is unknown, the interval is {reconcile_max}.
      reconcile_min:
        {type: duration, min: 1000, max: 3600000, default: reconcile_min, doc: The shortest interval between full listings.}
      reconcile_max:
        {type: duration, min: 1000, max: 86400000, default: reconcile_max,
         doc: "The longest interval between full listings, which is at least {reconcile_min}."}
      reconcile_jitter:
        {type: real, max: 0.5, default: reconcile_jitter,
         doc: "The share by which the intervals vary at random, which must be above 0."}
      page_size:
        {type: count, min: 1, max: lease_list_page_max, default: observer_page,
         doc: How many leases a page of a listing has at most.}
      change_buffer:
        {type: size, min: 1, max: 65536, default: obs_change_buffer, doc: How many changes are kept for each of their readers.}
      include_renewals: {type: bool, doc: "Reports renewals as changes, as far as listings show them."}
      max_items:
        {type: size, min: 1, max: 10000000, default: obs_view_items_max,
         doc: How many leases may match. The observer fails if more do.}

  write_options:
    doc: The options of a write to a key or a stream.
    cancellable: true
    options:
      buffered:
        type: bool
        doc: >-
          Reports success before the fsync. A crash may then lose the writes of the last storage_flush_ms, each as a whole.
      attachment:
        type: object
        of: attachment
        doc: >-
          An uploaded payload to store with the value of a put, an insert or a set, or with the only record of an append. Any
          other write fails with config.invalid. A later write of the key replaces both value and attachment.

  set_options:
    doc: The options of setting a key.
    cancellable: true
    options:
      ttl:
        {type: duration, max: kv_ttl_ms_max, unset: forever, doc: "How long the key lives, rounded up to milliseconds."}
      if_version:
        type: number
        nullable: true
        unset: no condition
        doc: >-
          The version that the key must have, or 0 if it must be absent. Otherwise nothing is written, and the error is
          kv.version_conflict.
    takes:
      write_options: [buffered, attachment]

  scan_options:
    doc: Which keys a scan reads.
    cancellable: true
    options:
      prefix: {type: key, doc: Reads only keys that begin with this.}
      start: {type: key, doc: Reads only this key and greater ones.}
      end: {type: key, doc: "Reads only keys that are less than this, unless it is empty."}
      reverse: {type: bool, doc: Reads the same keys in descending order.}
      page_size:
        {type: count, max: kv_scan_page_max, unset: as many as fit a reply, doc: How many keys a request asks for at most.}

  hold_options:
    doc: The options of holding a key.
    cancellable: true
    options:
      wait:
        type: duration
        nullable: true
        unset: to wait until the call is cancelled
        doc: >-
          How long to wait for the key to be absent, before failing with kv.key_exists. Zero tries once. If the client is
          disconnected when a wait above zero is over, the error is request.timeout.
      allow_throttled_renewal:
        type: bool
        sdks: [typescript]
        doc: Allows a TTL below 3 minutes in a web page, which loses such a key when the browser slows its timers down.

  commit_put_options:
    doc: The options of a commit's put.
    takes:
      set_options: [ttl, if_version]

  commit_insert_options:
    doc: The options of a commit's insert.
    takes:
      set_options: [ttl]

  commit_delete_options:
    doc: The options of a commit's delete.
    takes:
      set_options: [if_version]

  commit_increment_options:
    doc: The options of a commit's increment.
    options:
      ttl:
        type: duration
        max: kv_ttl_ms_max
        unset: forever
        doc: >-
          How long the key lives if this part creates it, rounded up to milliseconds. An existing key keeps its expiry.

  commit_append_options:
    doc: The options of a commit's append.
    options:
      expected_offset:
        {type: number, nullable: true, unset: no condition,
         doc: "The offset that the record must get, counting the commit's earlier parts."}
