# Where the SDKs differ on purpose. Names are those of the matrix. An entry that does not apply is a failure.
# An option of spec/options.yaml needs no entry: its key sdks says which SDKs have it.
#
#   only      languages: the names that exactly these have. A type stands for its members too, which are compared among
#             those languages unless it is written type.*
#   spelled   language: its own name for a thing, and the name in the matrix

- why: The end of a lease or held key is signalled by the cancellation of the language; in Go they have the methods of a
    context.
  only: {go: [lease.context, held_key.context]}
  spelled:
    go:
      lease.done: lease.ended
      lease.err: lease.lost
      lease.deadline: lease.remaining
      held_key.done: held_key.ended
      held_key.err: held_key.lost
      held_key.deadline: held_key.remaining
    typescript: {lease.signal: lease.ended, held_key.signal: held_key.ended}
    python: {lease.wait_lost: lease.ended, held_key.wait_lost: held_key.ended}
    dotnet: {lease.lost_token: lease.ended, held_key.lost_token: held_key.ended}

- why: The fitz command, which is written in Go, looks its session up in the admin interface to learn its family.
  only: {go: [client.session_id]}

- why: Python holds a lease or key for a block with async with, and .NET until it is disposed. Python and Rust can stop the
    work, so they have a choice.
  only:
    go typescript rust dotnet: [lease_client.run]
    python: [opening.*, acquire_options.on_lost, hold_options.on_lost]
    rust: [acquire_options.finish_work]
    dotnet: [lease.close, held_key.close]

- why: An option in one language is an argument, a part of a union or, for the zero value of Go, inverted in another.
  only:
    typescript rust: [acquire_options.ttl]
    python dotnet: [connect_options.url]
    go rust dotnet: [connect_options.token_source]
  spelled:
    go: {acquire_options.manual_renew: acquire_options.auto_renew}

- why: Python's options are keyword arguments, which the matrix groups by method name. A commit's put, insert, delete and
    append therefore share write_options, where ttl and if_version appear once, and delete_if has a group of its own.
    Its increment shares the options of kv.increment.
  only:
    go typescript rust dotnet: [commit_insert_options.ttl, commit_delete_options.if_version, commit_increment_options.ttl]
  spelled:
    python:
      write_options.ttl: commit_put_options.ttl
      write_options.if_version: commit_put_options.if_version
      write_options.expected_offset: commit_append_options.expected_offset
      delete_if_options: write_options

- why: A commit's send was released without options, and Go and Rust cannot add a parameter. In Python it shares the
    options of a queue's send.
  only:
    go rust: [commit.send_with]
    go typescript rust dotnet: [commit_send_options.parent, commit_send_options.allow_failure]
  spelled:
    python: {send_options.after: commit_send_options.after}

- why: Go's methods cannot be generic, so a flow's calls with a value are functions, and its untyped job has a generic twin.
    Go and Rust have no overloads for a codec or for options.
  only:
    go: [step, wait, first, step_with, wait_with, first_with, results_with, codec, step_job.*]
    rust: [flow.step_with, flow.step_with_codec, flow.wait_with_codec, flow.first_with_codec, flow.results_with_codec]
  spelled:
    go: {results: flow.results}

- why: TypeScript and Python take a wait's date as an option. The others have a positional timeout, and so calls of their own.
  only:
    go: [wait_until, first_until, wait_until_with, first_until_with]
    go rust dotnet: [flow.wait_until, flow.first_until]
    rust: [flow.wait_until_with_codec, flow.first_until_with_codec, flow.restart_with_codec]
    typescript: [flow_wait_options.until]
    python: [wait_options.until, first_options.until]

- why: A Rust flow's waits return no error, so a cancel drops the code inside cancellable.
  only: {rust: [flow.cancellable]}

- why: Rust and .NET have no hooks, and report a step as a span. The adapters for OpenTelemetry of Go and TypeScript use
    only public names, and need the queues of received jobs.
  only:
    go typescript python: [step_info, step_info.message_id, step_info.route, step_info.step, step_info.try]
    go typescript: [operation_info.received_routes]

- why: TypeScript and Python take the type of a flow's value as an option. In TypeScript a timeout is one too, and a type
    describes what JSON makes of a value.
  only:
    typescript: [step_options.type, flow_value_options.type, flow_wait_options.timeout, flow_wait_options.type, stored_json]
    python: [wait_options.type, first_options.type]
  spelled:
    typescript: {flow_step_options: step_options}

- why: Go marks an error as final with a function, the name of a .NET exception has a suffix, and a JavaScript error has a name.
  only: {typescript: [final.name, step_failed.name, flow_cancelled.name]}
  spelled:
    go: {final: final_error}
    dotnet: {step_failed_error: step_failed, flow_cancelled_error: flow_cancelled}

- why: The matrix drops the prefix Get of .NET methods, but in GetEntryAsync, GetManyAsync and GetUniqueAsync it is part
    of the name in every language.
  spelled:
    dotnet:
      kv_client.entry: kv_client.get_entry
      kv_client.many: kv_client.get_many
      queue_client.unique: queue_client.get_unique

- why: Rust's signatures fix a handler's error type and need Fn, so other error types and async closures with state
    need an adapter.
  only: {rust: [handler]}

- why: A released Rust struct that programs write as a literal cannot grow, so an entry with headers has its own type.
  only:
    rust: [stream_entry_with_headers.*, stream_client.append_with_headers, stream_writer.append_with_headers,
           commit.append_with_headers]

- why: Browsers slow down the timers of a page in the background.
  only: {typescript: [acquire_options.allow_throttled_renewal]}

- why: Only JavaScript's JSON has no form for a 64-bit integer, so its results either convert it or leave it to a replacer.
  only: {typescript: [connect_options.keep_big_ints, json_safe]}

- why: JavaScript's web frameworks load a program's modules while they build it. Python's blocking client has the option
    lazy, and the other languages connect in main.
  only: {typescript: [lazy_client]}

- why: TLS is set up as on the platform; in Python an SSLContext loads all files.
  only:
    go typescript python: [connect_options.tls_config]
    go typescript rust dotnet: [connect_options.ca_file]
    go rust: [connect_options.client_certificate]
    typescript dotnet: [connect_options.cert_file, connect_options.key_file]
  spelled:
    typescript: {connect_options.options: connect_options.tls_config}
    python: {connect_options.ssl: connect_options.tls_config}

- why: Telemetry and logs are those of the platform (tracing, ActivitySource, logging); where it has none, hooks.
  only:
    go typescript python: [connect_options.hooks, hooks, event, operation_info, process_info]
    go: [operation_info.type, connect_options.instrumentation]
    go dotnet: [connect_options.logger]
    typescript python: [event_name.*, operation_name.*]
    python: [attribute, metric]
    rust: [connect_options.inject, connect_options.extract, connect_options.opentelemetry]
    dotnet: [telemetry.*]
    rust dotnet: [connect_options.omit_route_in_span_names] # the others have it on their OpenTelemetry adapter
  spelled:
    go: {operation: operation_info, event.err: event.error}

- why: Clock and network are replaced with the types of the platform; in Rust and .NET the network by the test kit only.
  only:
    go typescript python: [connect_options.dial, clock.*]
    go: [timer, wall_clock]
    typescript python: [address.*, dial, dial_options.*, receiver.*, transport.*]
  spelled:
    go: {connect_options.dialer: connect_options.dial}
    python: {dialling: dial_options}
    dotnet: {connect_options.time_provider: connect_options.clock}

- why: Errors are classes, in Go three structs like net.OpError, in Rust one type with enumerations.
  only:
    go typescript rust dotnet: [error.class]
    go: [lease_lost.owner_id, lease_lost.route, subscription_lost.selector]
    rust: [class.parent, code.unknown]
    dotnet: [error.of]
  spelled:
    go: {error.op: error.operation}
    rust:
      error.lease_lost: lease_lost.reason
      error.subscription_lost: subscription_lost.reason
      error.dropped: subscription_lost.dropped

- why: Rust has one type of stream, which ends when it is dropped, and no asynchronous loops.
  only: {go typescript python dotnet: [subscription.close, subscription.selector, notice_subscription.close]}
  spelled:
    rust: {updates: subscription, pager.next_page: pager.pages}

- why: Go has no unions; one struct has the fields of all changes, or of a notice and a gap. Other unions have a tag or not.
  only:
    go: [inventory_change.kind, inventory_change.inventory, inventory_change.before, inventory_change.after,
         inventory_change.reason, notice.gap]
    typescript python rust dotnet: [notice_event.*]
    typescript python: [notice.kind, notice_gap.kind]

- why: In TypeScript a further domain is an import of its own, which a bundle without it leaves out.
  only: {go python rust dotnet: [client.notice]}
  spelled:
    typescript: {rpc: client.rpc, kv: client.kv, queue: client.queue, stream: client.stream, schedule: client.schedule}

- why: A name for a type that other languages write out.
  only:
    go rust: [holder_incarnation]
    go: [headers]
    typescript python: [token_source]
    typescript: [attachment_source, condition_code.*, refusal_code.*, meaning.*]
    python: [seconds]
    dotnet: [kv_key.*]

- why: Celery is Python's. Its workers change their prefetch count at run time, and hand messages back.
  only: {python: [queue_consumer.resize, queue_message.release]}

- why: Go marshals a value as text through two methods.
  only: {go: [selector.marshal_text, selector.unmarshal_text]}

- why: The command line is written in Go, and calls operations by name with it.
  only: {go: [client.request]}
