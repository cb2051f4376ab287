use std::collections::HashMap;
use std::io::Write;
use std::sync::{Arc, Mutex, MutexGuard};

use fitzwire::{
    Client, HeldKey, InventoryObserver, KvTransaction, Lease, LeaseClient, Outbox, QueueClient, QueueConsumer,
    QueueMessage, RpcWorker, StreamWriter,
};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use crate::attachments::Source;
use crate::call::{Call, arguments};
use crate::commands;
use crate::failure::{Failure, Outcome};
use crate::queues::Deliveries;
use crate::streams::Ahead;
use crate::time::Time;
use crate::values::describe;
use crate::workers::Handlers;

/// A listing that is read page by page.
#[derive(Clone)]
pub struct Listing {
    pub leases: LeaseClient,
    pub selector: String,
    pub page_size: Option<u32>,
    pub start: Option<fitzwire::Cursor>,
    pub next: Option<fitzwire::Cursor>,
    /// The last page was read.
    pub over: bool,
}

/// What the runner gives names to.
#[derive(Clone)]
pub enum Handle {
    Client(Client),
    Lease(Lease),
    HeldKey(HeldKey),
    Listing(Arc<Mutex<Listing>>),
    Stream(Ahead),
    Observer(Arc<InventoryObserver>),
    Worker(Arc<RpcWorker>, Arc<Handlers>),
    Transaction(KvTransaction),
    Consumer(Arc<QueueConsumer>, Arc<Deliveries>),
    Writer(Arc<tokio::sync::Mutex<StreamWriter>>),
    Source(Arc<Mutex<Source>>),
    Outbox(Outbox),
}

#[derive(Default)]
pub struct State {
    pub handles: HashMap<String, Handle>,
    /// Those whose names were used again. Dropping them would release and close them.
    pub nameless: Vec<Handle>,
    running: HashMap<u64, oneshot::Sender<()>>,
    pub events: HashMap<String, u64>,
    /// How scoped forms end whose bodies run, by handle.
    bodies: HashMap<String, oneshot::Sender<Result<(), String>>>,
}

pub struct Driver {
    state: Mutex<State>,
    pub time: Time,
    /// The latest delivery of each id.
    /// Each with the client that has got it.
    pub messages: Mutex<HashMap<u64, (QueueMessage, QueueClient)>>,
    /// Of the readers of records, by handle.
    pub positions: Mutex<HashMap<String, Value>>,
}

/// The arguments of all commands, apart from the options that the specification declares.
const KNOWN: &str = " url mode route selector cursor_of dir bytes fail token_file ca_file server_name client_cert \
    client_key owner_id token tokens seed wait_for_broker manual_renew heed paused id n in_flight queue \
    status_events queue_bytes max_frame connect_timeout_ms request_timeout_ms close_timeout_ms ttl_ms wall_shift_ms \
    to_ms method values request crash key prefix end reverse buffered read_only message stuck entries offset follow \
    cron single reason if_version version parts lease fence body_max transfers attachment source hold zeros download \
    discard number complete_on_return naive jump service_name headers events options text keys opentelemetry name \
    allow_failure ";

impl Driver {
    pub fn new() -> Arc<Self> {
        let driver = Arc::new(Self {
            state: Mutex::default(),
            time: Time::default(),
            messages: Mutex::default(),
            positions: Mutex::default(),
        });
        let mut hello = hello();
        hello["ev"] = "hello".into();
        Self::write(&hello);
        driver
    }

    pub fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    pub fn write(line: &Value) {
        let mut out = std::io::stdout().lock();
        writeln!(out, "{line}").and_then(|()| out.flush()).expect("the runner reads");
    }

    /// Starts a command. False: the line is none, and the driver cannot go on.
    pub fn command(self: &Arc<Self>, text: &str) -> bool {
        let line: Value = serde_json::from_str(text).unwrap_or_default();
        let (Some(id), Some(command)) = (line["id"].as_u64(), line["cmd"].as_str().map(str::to_owned)) else {
            Self::write(&json!({ "ev": "fatal", "message": format!("no command: {text}") }));
            return false;
        };
        let word = |name: &str| line[name].as_str().map(str::to_owned);
        let call = Call {
            driver: Arc::clone(self),
            args: arguments(&line["args"]),
            name: word("as").unwrap_or_default(),
            of: word("of").or_else(|| word("client")).unwrap_or_default(),
        };
        let (cancel, cancelled) = oneshot::channel();
        self.lock().running.insert(id, cancel);
        let driver = Arc::clone(self);
        tokio::spawn(async move {
            // A body that does not heed a cancellation is one that a program would run in a task of its own, not one
            // that is dropped.
            let heeds = command != "lease.run" || call.flag("heed");
            let cancelled = async {
                if heeds && cancelled.await.is_ok() {
                } else {
                    std::future::pending::<()>().await;
                }
            };
            let answer = tokio::select! {
                biased;
                () = cancelled => json!({ "cancelled": true }),
                outcome = run(&command, call) => match outcome {
                    Ok(Value::Null) => json!({ "ok": {} }),
                    Ok(result) => json!({ "ok": result }),
                    Err(failure) => json!({ "err": describe(&failure) }),
                },
            };
            driver.lock().running.remove(&id);
            let mut answer = answer;
            answer["id"] = id.into();
            Self::write(&answer);
        });
        true
    }

    /// Cancels a command.
    pub fn cancel(&self, id: u64) -> bool {
        self.lock().running.get_mut(&id).is_some_and(|cancel| {
            let cancel = std::mem::replace(cancel, oneshot::channel().0);
            let _ = cancel.send(());
            true
        })
    }

    pub fn running(&self) -> usize {
        self.lock().running.len()
    }

    pub fn clients(&self) -> Vec<Client> {
        let state = self.lock();
        let clients = state.handles.values().filter_map(|handle| match handle {
            Handle::Client(client) => Some(client.clone()),
            _ => None,
        });
        clients.collect()
    }

    pub fn begin_body(&self, name: &str) -> oneshot::Receiver<Result<(), String>> {
        let (finish, finished) = oneshot::channel();
        self.lock().bodies.insert(name.to_owned(), finish);
        finished
    }

    pub fn end_body(&self, name: &str, result: Result<(), String>) -> bool {
        self.lock().bodies.remove(name).is_some_and(|finish| finish.send(result).is_ok())
    }

    /// Cancels what runs and closes every client, but waits not for long.
    pub async fn end(&self) {
        let running = std::mem::take(&mut self.lock().running);
        for cancel in running.into_values() {
            let _ = cancel.send(());
        }
        let closing: Vec<_> =
            self.clients().into_iter().map(|one| tokio::spawn(async move { one.close().await })).collect();
        self.time
            .during(async {
                for closed in closing {
                    let _ = closed.await;
                }
            })
            .await;
    }
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("nobody panics with the lock")
}

async fn run(command: &str, call: Call) -> Outcome {
    let is_known = |name: &str| KNOWN.contains(&format!(" {name} ")) || crate::options::ARGUMENTS.contains(&name);
    if let Some(unknown) = call.args.keys().find(|name| !is_known(name)) {
        return Err(Failure::Mistake(format!("no command has the argument {unknown}")));
    }
    commands::run(command, &call).await
}

pub fn hello() -> Value {
    #[rustfmt::skip]
    let mut features = vec![
        "virtual", "real", "labels", "tcp", "ws", "lease", "scoped", "list", "sub", "obs", "vectors", "stats", "rng",
        "wall", "token", "tokens", "tls", "methods", "notice", "rpc", "kv", "queue", "stream", "schedule", "transfer",
        "levels", "workers", "drops", "kv_control", "kv_updates", "no_echo", "stream_control", "opentelemetry",
    ];
    if cfg!(feature = "quic") {
        features.push("quic");
    }
    json!({
        "protocol": 1,
        "name": "fitz-rust",
        "version": fitzwire::testing::SPEC_VERSION,
        "language": "rust",
        "features": features,
    })
}
