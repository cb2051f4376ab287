use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use fitzwire::testing::NAMED_SUBSCRIPTIONS;
use fitzwire::{
    AcquireOptions, CallOptions, Client, ClientStats, ConnectOptions, InventoryObserver, Lease, LeaseState, ListOptions,
};
use serde_json::{Value, json};

use crate::call::Call;
use crate::driver::{Handle, Listing, hello};
use crate::failure::{Failure, Outcome};
use crate::options::{observe_options, serve_options, subscribe_options};
use crate::streams::{Ahead, Items};
use crate::values::{
    describe_error, entry, hex, inventory_change, lease, lease_change, notice_event, notice_refusal, observer_state,
    observer_status, read_vector, snapshot, status, whole_ms,
};
use crate::workers::Handlers;
use crate::{attachments, commits, kv, logs, named, outboxes, queues, recorder, schedules, telemetry};

/// How many changes of a subscription are read ahead, so that a runner that reads none loses none to an overflow.
const SUBSCRIPTION_AHEAD: usize = 1 << 12;

/// Sets the options that a command has.
macro_rules! set {
    ($call:ident, $options:ident, $($read:ident $name:literal => $method:ident,)*) => {
        $(if let Some(value) = $call.$read($name)? {
            $options = $options.$method(value);
        })*
    };
}

pub async fn run(command: &str, call: &Call) -> Outcome {
    let driver = &call.driver;
    match command {
        "hello" => Ok(hello()),
        "cancel" => Ok(json!({ "found": driver.cancel(call.number("id")?.unwrap_or_default()) })),
        "stats" => Ok(stats(call)),
        "clock.set" => {
            if let Some(mode) = call.text("mode") {
                driver.time.is_virtual.store(mode == "virtual", Ordering::Relaxed);
            }
            driver.time.shift_wall(call.number("wall_shift_ms")?.unwrap_or_default());
            Ok(Value::Null)
        }
        "clock.advance" if call.flag("jump") => Ok(driver.time.jump(call.ms("to_ms")?.unwrap_or_default()).await),
        "clock.advance" => Ok(driver.time.advance(call.ms("to_ms")?.unwrap_or_default()).await),
        "clock.settle" => Ok(driver.time.settle().await),
        "rng.seed" => {
            driver.time.seed(call.number("seed")?.unwrap_or_default());
            Ok(Value::Null)
        }
        "method.call" => named::call_method(call).await,
        "telemetry.read" => Ok(recorder::read()),
        "commit.apply" => commits::apply(call).await,
        "vector.read" => read_vector(&call.word("bytes"), &call.word("dir")),
        _ if NAMED_SUBSCRIPTIONS.contains(&command) => named::subscribe(command, call).await,
        _ => match command.split_once('.') {
            Some(("client", act)) => client_command(act, call).await,
            Some(("lease", act)) => lease_command(act, call).await,
            Some(("list", act)) => list_command(act, call).await,
            Some(("sub", act)) => sub_command(act, call).await,
            Some(("notice", act)) => notice_command(act, call).await,
            Some(("rpc", act)) => rpc_command(act, call).await,
            Some(("kv", act)) => kv::command(act, call).await,
            Some(("queue", act)) => queues::command(act, call).await,
            Some(("stream", act)) => logs::command(act, call).await,
            Some(("schedule", act)) => schedules::command(act, call).await,
            Some(("source", act)) => attachments::source_command(act, call),
            Some(("attachment", act)) => attachments::command(act, call).await,
            Some(("outbox", act)) => outboxes::command(act, call).await,
            Some(("obs", act)) => observer_command(act, call).await,
            _ => unsupported(command),
        },
    }
}

pub fn unsupported(command: &str) -> Outcome {
    Err(Failure::Unsupported(command.to_owned()))
}

pub fn mistake<T>(call: &Call) -> Result<T, Failure> {
    Err(Failure::Mistake(format!("{:?} is a handle of another kind", call.of)))
}

/// Reports what is left: work that has not ended.
fn stats(call: &Call) -> Value {
    let driver = &call.driver;
    let mut sums = [0; 9];
    for client in driver.clients() {
        let one = client.stats();
        let late = usize::try_from(one.late_replies).unwrap_or_default();
        let unknown = usize::try_from(one.unknown_records).unwrap_or_default();
        let work = [one.pending, one.given_up, one.queued, one.leases, one.acquiring, one.registrations, one.buffered];
        let counts = work.into_iter().chain([unknown, late]);
        sums.iter_mut().zip(counts).for_each(|(sum, count)| *sum += count);
    }
    let [pending, given_up, queued, leases, acquiring, registrations, buffered, unknown_records, late_replies] = sums;
    let total = |count: fn(ClientStats) -> u64| driver.clients().iter().map(Client::stats).map(count).sum::<u64>();
    let tasks = tokio::runtime::Handle::current().metrics().num_alive_tasks();
    json!({
        "pending": pending,
        "given_up": given_up,
        "queued": queued,
        "leases": leases,
        "acquiring": acquiring,
        "registrations": registrations,
        "buffered": buffered,
        "unknown_records": unknown_records,
        "late_replies": late_replies,
        "outbox_unknown": total(|one| one.outbox_unknown),
        "outbox_unsent": total(|one| one.outbox_unsent),
        "outbox_dropped": total(|one| one.outbox_dropped),
        "commands": driver.running() - 1,
        "timers": driver.time.clock.pending(),
        "tasks": tasks - driver.running(),
    })
}

// Clients.

pub fn client(call: &Call) -> Result<Client, Failure> {
    if let Handle::Client(client) = call.handle(&call.of)? { Ok(client) } else { mistake(call) }
}

async fn client_command(act: &str, call: &Call) -> Outcome {
    match act {
        "connect" => connect(call).await,
        "status" => Ok(status(&client(call)?.status())),
        "sync" => {
            client(call)?.sync(outboxes::level(call)?).await?;
            Ok(Value::Null)
        }
        "drain" => {
            client(call)?.drain().await?;
            Ok(Value::Null)
        }
        "close" => {
            client(call)?.close().await?;
            Ok(Value::Null)
        }
        _ => unsupported(act),
    }
}

/// Opens a client. Its states are reported from then on.
async fn connect(call: &Call) -> Outcome {
    let mut options = call.driver.time.apply(ConnectOptions::new()).wait_for_broker(call.flag("wait_for_broker"));
    set!(call, options,
        ms "connect_timeout_ms" => connect_timeout,
        ms "request_timeout_ms" => request_timeout,
        ms "close_timeout_ms" => close_timeout,
        number "in_flight" => in_flight,
        number "queue" => queue,
        number "queue_bytes" => queue_bytes,
        number "max_frame" => max_frame,
        number "status_events" => status_events,
        number "body_max" => body_max,
        number "transfers" => transfers,
    );
    if let Some(owner) = call.text("owner_id") {
        options = options.owner_id(owner);
    }
    if let Some(name) = call.text("service_name") {
        options = options.service_name(name);
    }
    if let Some(name) = call.text("server_name") {
        options = options.server_name(name);
    }
    if let Some(name) = call.text("ca_file") {
        options = options.ca_file(name);
    }
    if let (Some(certificate), Some(key)) = (call.text("client_cert"), call.text("client_key")) {
        options = options.client_certificate(certificate, key);
    }
    if let Some(token) = call.text("token") {
        options = options.token(token);
    }
    if let Some(name) = call.text("token_file") {
        options = options.token_file(name);
    }
    if let Some(Value::Array(tokens)) = call.args.get("tokens").cloned() {
        // Each question gets the next one, the last one again and again.
        let next = Mutex::new(0);
        options =
            options.token_source(move || {
                let mut next = next.lock().expect("nobody panics with the lock");
                let token = tokens[(*next).min(tokens.len() - 1)].clone();
                *next += 1;
                async move {
                    token.as_str().map(str::to_owned).ok_or_else(|| token["error"].as_str().unwrap_or("").to_owned())
                }
            });
    }
    let client = telemetry::apply(call, options).connect(call.word("url")).await?;
    call.keep(Handle::Client(client.clone()));
    let mut changes = client.status_changes();
    let events = call.clone();
    tokio::spawn(async move {
        while let Some(now) = changes.next().await {
            events.emit("client.state", status(&now));
        }
    });
    Ok(status(&client.status()))
}

// Leases.

fn held(call: &Call) -> Result<Lease, Failure> {
    if let Handle::Lease(held) = call.handle(&call.of)? { Ok(held) } else { mistake(call) }
}

fn terms(call: &Call) -> Result<AcquireOptions, Failure> {
    let mut options =
        AcquireOptions::ttl(call.ms("ttl_ms")?.unwrap_or_default()).auto_renew(!call.flag("manual_renew"));
    set!(call, options, ms "wait_ms" => wait,);
    Ok(match call.text("owner_id") {
        Some(owner) => options.owner_id(owner),
        None => options,
    })
}

async fn lease_command(act: &str, call: &Call) -> Outcome {
    let route = call.word("route");
    match act {
        "acquire" => {
            let lease = client(call)?.lease().acquire(route, terms(call)?).await?;
            Ok(keep_lease(call, lease))
        }
        "try_acquire" => Ok(match client(call)?.lease().try_acquire(route, terms(call)?).await? {
            None => json!({ "acquired": false }),
            Some(lease) => {
                let mut kept = keep_lease(call, lease);
                kept["acquired"] = true.into();
                kept
            }
        }),
        "query" => {
            let info = client(call)?.lease().query(route).await?;
            Ok(json!({
                "held": info.held,
                "pending_waiters": info.pending_waiters,
                "owner_id": info.owner_id,
                "ttl_remaining_ms": info.ttl_remaining.map(whole_ms),
            }))
        }
        "extend" => {
            let held = held(call)?;
            held.extend(call.ms("ttl_ms")?.unwrap_or_default()).await?;
            Ok(lease(&held))
        }
        "release" => {
            held(call)?.release().await?;
            Ok(Value::Null)
        }
        "status" => {
            let held = held(call)?;
            let state = held.state();
            let mut written = lease(&held);
            written["state"] = state.as_str().into();
            if state == LeaseState::Held {
                written["deadline_ms"] = whole_ms(held.remaining()).into();
            }
            written["why"] = held.lost().as_ref().map(describe_error).into();
            Ok(written)
        }
        "run" => run_scoped(call, route).await,
        "finish" => finish_body(call),
        _ => unsupported(act),
    }
}

/// Ends the body of a scoped form.
pub fn finish_body(call: &Call) -> Outcome {
    if call.driver.end_body(&call.of, call.text("fail").map_or(Ok(()), Err)) {
        return Ok(Value::Null);
    }
    Err(Failure::Mistake(format!("no body runs: {}", call.of)))
}

/// Keeps a lease and reports its loss. A shutdown or a GOAWAY then waits for its release.
fn keep_lease(call: &Call, held: Lease) -> Value {
    let ended = held.ended();
    let events = call.clone();
    tokio::spawn(async move {
        if let Some(lost) = ended.await {
            events.emit("lease.lost", describe_error(&lost));
            if let Ok(Handle::Lease(held)) = events.handle(&events.name) {
                let _ = held.release().await;
            }
        }
    });
    let written = lease(&held);
    call.keep(Handle::Lease(held));
    written
}

/// Runs the scoped form with a body that does nothing. It ends when `lease.finish` asks for it. One that heeds what the
/// library asks is dropped.
async fn run_scoped(call: &Call, route: String) -> Outcome {
    let options = terms(call)?.finish_work(!call.flag("heed"));
    let leases = client(call)?.lease().clone();
    let body = async |held: Lease| {
        let finished = call.driver.begin_body(&call.name);
        call.emit("lease.body", keep_lease(call, held));
        finished.await.unwrap_or(Ok(())).map_err(Failure::Native)
    };
    leases.run(route, options, body).await.map(|()| Value::Null)
}

// Listings.

async fn list_command(act: &str, call: &Call) -> Outcome {
    if act == "open" {
        let start = match call.text("cursor_of") {
            None => None,
            Some(name) => match call.handle(&name)? {
                Handle::Listing(listing) => listing.lock().expect("nobody panics with the lock").next.clone(),
                _ => return mistake(call),
            },
        };
        let leases = client(call)?.lease().clone();
        let (selector, page_size) = (call.word("selector"), call.number("page_size")?);
        let listing = Listing { leases, selector, page_size, next: start.clone(), start, over: false };
        call.keep(Handle::Listing(Arc::new(Mutex::new(listing))));
        return Ok(Value::Null);
    }
    let Handle::Listing(shared) = call.handle(&call.of)? else { return mistake(call) };
    let Listing { leases, selector, page_size, start, next, over } = shared.lock().expect("nobody panics").clone();
    let options = ListOptions::default().page_size(page_size);
    match act {
        "next_page" if over => Ok(json!({ "items": [], "ended": true })),
        "next_page" => {
            let page = leases.list(selector, options.cursor(next)).next_page().await?.expect("a listing has a page");
            let mut listing = shared.lock().expect("nobody panics with the lock");
            listing.over = page.cursor.is_none();
            listing.next = page.cursor;
            Ok(json!({ "items": page.items.iter().map(entry).collect::<Vec<_>>(), "has_next": !listing.over }))
        }
        "collect" => {
            let mut pager = leases.list(selector, options.cursor(start));
            let mut items = Vec::new();
            while let Some(item) = pager.next().await? {
                items.push(entry(&item));
            }
            Ok(json!({ "items": items }))
        }
        _ => unsupported(act),
    }
}

// Subscriptions and observers.

async fn read(call: &Call, key: &str) -> Outcome {
    let Handle::Stream(stream) = call.handle(&call.of)? else { return mistake(call) };
    stream.read(call.number("n")?.unwrap_or(1), key).await
}

fn close(call: &Call) -> Outcome {
    let Handle::Stream(stream) = call.handle(&call.of)? else { return mistake(call) };
    stream.close();
    Ok(Value::Null)
}

/// Keeps a subscription and reports its end.
pub fn keep_subscription<T: Send + 'static>(call: &Call, items: impl Items<T>, write: fn(T) -> Value) {
    let events = call.clone();
    let ended = move |error| events.emit("sub.ended", describe_error(&error));
    call.keep(Handle::Stream(Ahead::new(SUBSCRIPTION_AHEAD, !call.flag("paused"), || items, write, ended)));
}

async fn notice_command(act: &str, call: &Call) -> Outcome {
    let notices = client(call)?.notice().clone();
    match act {
        "publish" => notices.publish(call.word("route"), call.bytes("bytes")?).await?,
        "flush" => {
            let refusals: Vec<_> = notices.flush().await?.iter().map(notice_refusal).collect();
            return Ok(json!({ "refusals": refusals }));
        }
        "subscribe" => {
            let items = notices.subscribe(call.word("selector"), subscribe_options(call)?).await?;
            keep_subscription(call, items, notice_event);
        }
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}

async fn sub_command(act: &str, call: &Call) -> Outcome {
    match act {
        "open" => {
            let changes = client(call)?.lease().subscribe(call.word("selector"), subscribe_options(call)?).await?;
            keep_subscription(call, changes, lease_change);
            Ok(Value::Null)
        }
        "read" => read(call, "items").await,
        "close" => close(call),
        _ => unsupported(act),
    }
}

fn observer(call: &Call) -> Result<Arc<InventoryObserver>, Failure> {
    if let Handle::Observer(observer) = call.handle(&call.of)? { Ok(observer) } else { mistake(call) }
}

async fn observer_command(act: &str, call: &Call) -> Outcome {
    match act {
        "open" => return open_observer(call),
        "ready" => observer(call)?.ready().await?,
        "refresh" => observer(call)?.refresh().await?,
        "close" => observer(call)?.close(),
        "snapshot" => {
            return Ok(match observer(call)?.snapshot() {
                None => json!({ "synced": false }),
                Some(inventory) => {
                    let mut out = snapshot(&inventory);
                    out["synced"] = true.into();
                    out
                }
            });
        }
        "status" => return Ok(observer_status(&observer(call)?.status())),
        "changes.open" => {
            let observer = observer(call)?;
            let stream = Ahead::new(1, true, move || observer.changes(), inventory_change, |_| ());
            call.keep(Handle::Stream(stream));
        }
        "changes.read" => return read(call, "changes").await,
        "changes.close" => return close(call),
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}

fn open_observer(call: &Call) -> Outcome {
    let observer = client(call)?.lease().observe(call.word("selector"), observe_options(call)?)?;
    let mut changes = observer.status_changes();
    call.keep(Handle::Observer(Arc::new(observer)));
    let events = call.clone();
    tokio::spawn(async move {
        let mut last = json!({ "state": "starting", "reason": null });
        while let Some(now) = changes.next().await {
            let now = observer_state(&now);
            if now != last {
                events.emit("observer.state", now.clone());
            }
            last = now;
        }
    });
    Ok(Value::Null)
}

// Calls.

async fn rpc_command(act: &str, call: &Call) -> Outcome {
    let (route, body) = (call.word("route"), call.bytes("bytes")?);
    let request = call.number("request")?.unwrap_or_default();
    let write = |frame: Vec<u8>| json!({ "bytes": hex(&frame) });
    let worker = || match call.handle(&call.of)? {
        Handle::Worker(worker, handlers) => Ok((worker, handlers)),
        _ => mistake(call),
    };
    let mut options = CallOptions::default().headers(call.headers());
    set!(call, options, ms "timeout_ms" => timeout,);
    match act {
        "call" => {
            let sink = call.flag("download").then(attachments::Sink::default);
            if let Some(sink) = &sink {
                options = options.download(sink.clone());
            }
            if call.args.contains_key("source") {
                options = options.upload(attachments::source(call)?);
            }
            let mut written = write(client(call)?.rpc().call(route, body, options).await?);
            if let Some(sink) = sink {
                written["downloaded"] = sink.hex().into();
            }
            return Ok(written);
        }
        "upload" => worker()?.1.request(request)?.upload(attachments::source(call)?).await?,
        "stream" => keep_subscription(call, client(call)?.rpc().stream(route, body, options), write),
        "serve" => {
            let handlers = Arc::<Handlers>::default();
            let (shared, events) = (Arc::clone(&handlers), call.clone());
            let handler = move |request| Arc::clone(&shared).handle(events.clone(), request);
            let worker = client(call)?.rpc().serve(call.word("selector"), handler, serve_options(call)?).await?;
            call.keep(Handle::Worker(Arc::new(worker), handlers));
        }
        "send" => worker()?.1.request(request)?.send(body).await?,
        "finish" => worker()?.1.finish(request, call, body)?,
        "drain" => worker()?.0.drain().await,
        "close" => worker()?.0.close(),
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}
