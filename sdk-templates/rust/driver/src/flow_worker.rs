//! The worker of conformance/flows, whose package comment describes the programs that it runs.

use std::sync::Mutex;
use std::time::{Duration, UNIX_EPOCH};

use fitzwire::{
    Client, ConsumeOptions, FinalError, Flow, FlowCancelled, FlowSignal, QueueEntry, QueueMessage, SendManyOptions,
    StepFailed, StepOptions,
};
use futures_util::future::{BoxFuture, select_all, try_join_all};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};

pub type Failure = Box<dyn std::error::Error + Send + Sync>;
type Trace = Mutex<Vec<String>>;

const CHILDREN: &str = "queue://flows/test/children";

/// Consumes until the standard input ends, or a signal stops the worker.
#[tokio::main]
pub async fn run(url: &str, world: &str) -> Result<(), Failure> {
    let client = fitzwire::connect(url).await?;
    let (shared, world) = (client.clone(), world.to_owned());
    let handler = fitzwire::handler(async move |job: QueueMessage| {
        let run = Run { client: &shared, world: &world, job: &job, flow: None };
        let program = run.ask(json!({})).await?;
        run.block(&program["ops"], &Trace::default()).await
    });
    let options = ConsumeOptions::default().concurrency(32).reservation(Duration::from_secs(5));
    let _consumer = client.queue().consume("queue://flows/test/*", handler, options).await?;
    let input_ended = async {
        println!("ready");
        // The runtime would wait for a blocking task after a signal.
        let (end, ended) = oneshot::channel();
        std::thread::spawn(|| end.send(std::io::copy(&mut std::io::stdin(), &mut std::io::sink())));
        ended.await
    };
    tokio::select! {
        biased; // so that signals are caught before the worker is ready
        stopped = client.run_until_signal() => stopped?,
        ended = input_ended => {
            ended??;
            client.close().await?;
        }
    }
    Ok(())
}

/// One run of a handler.
#[derive(Clone, Copy)]
struct Run<'a> {
    client: &'a Client,
    world: &'a str,
    job: &'a QueueMessage,
    flow: Option<&'a Flow>,
}

impl<'a> Run<'a> {
    async fn ask(self, mut question: Value) -> Result<Value, Failure> {
        question["flow"] = String::from_utf8_lossy(&self.job.body).into();
        let mut connection = BufReader::new(TcpStream::connect(self.world).await?);
        connection.write_all(format!("{question}\n").as_bytes()).await?;
        let mut answer = String::new();
        connection.read_line(&mut answer).await?;
        Ok(serde_json::from_str(&answer)?)
    }

    fn block(self, ops: &'a Value, trace: &'a Trace) -> BoxFuture<'a, Result<(), Failure>> {
        Box::pin(async move {
            for op in list(ops) {
                let seen = self.op(op, trace).await?;
                trace.lock().unwrap().extend(seen);
            }
            Ok(())
        })
    }

    /// Runs an op, and returns the entries to append.
    async fn op(self, op: &'a Value, trace: &'a Trace) -> Result<Vec<String>, Failure> {
        let branches = || list(&op["branches"]).enumerate().map(|(index, ops)| self.branch(index, ops, trace));
        match text(&op["op"]) {
            "flow" => {
                self.job.flow(async |flow| Run { flow: Some(flow), ..self }.block(&op["body"], trace).await).await?;
            }
            "try" => {
                let Err(error) = self.block(&op["body"], trace).await else { return Ok(Vec::new()) };
                trace.lock().unwrap().push(caught(&error));
                self.block(&op["catch"], trace).await?;
                if op["rethrow"] == true {
                    return Err(error);
                }
            }
            "guard" => {
                let flow = self.flow.ok_or("the op is outside a flow")?;
                let error = match flow.cancellable(self.block(&op["body"], trace)).await {
                    Err(cancelled) => cancelled.into(),
                    Ok(Err(error)) if error.is::<FlowCancelled>() => error,
                    Ok(result) => return result.map(|()| Vec::new()),
                };
                trace.lock().unwrap().push("cancelled".to_owned());
                self.block(&op["catch"], trace).await?;
                if op["rethrow"] == true {
                    return Err(error);
                }
            }
            "all" => {
                let limit = op["limit"].as_u64().map_or(Ok(Semaphore::MAX_PERMITS), usize::try_from)?;
                let slots = &Semaphore::new(limit);
                let limited = |branch: BoxFuture<'a, Result<Vec<String>, Failure>>| async move {
                    let _slot = slots.acquire().await?;
                    branch.await
                };
                let branches: Vec<_> = branches().map(limited).collect();
                return Ok(try_join_all(branches).await?.concat());
            }
            "race" => {
                let (entries, winner, losers) = select_all(branches()).await;
                drop(losers);
                trace.lock().unwrap().extend([vec![format!("won {winner}")], entries?].concat());
                self.block(&op["then"][winner], trace).await?;
            }
            "pause" => {
                let duration = time(&op["timeout_ms"]).unwrap_or_default();
                if op["block"] == true {
                    std::thread::sleep(duration);
                } else {
                    tokio::time::sleep(duration).await;
                }
            }
            _ => return Ok(Vec::from_iter(self.call(op, trace).await?)),
        }
        Ok(Vec::new())
    }

    /// Runs a branch, and returns its own entries.
    fn branch(self, index: usize, ops: &'a Value, trace: &Trace) -> BoxFuture<'a, Result<Vec<String>, Failure>> {
        let mut entries = trace.lock().unwrap().clone();
        entries.push(format!("branch {index}"));
        Box::pin(async move {
            let (inherited, trace) = (entries.len(), Mutex::new(entries));
            self.block(ops, &trace).await?;
            Ok(trace.into_inner().unwrap().split_off(inherited))
        })
    }

    /// Makes a call of the scope, and returns its entry.
    async fn call(self, op: &'a Value, trace: &'a Trace) -> Result<Option<String>, Failure> {
        let flow = self.flow.ok_or("the op is outside a flow")?;
        let flow = if op["via_shielded"] == true { flow.shielded() } else { flow };
        let (name, timeout) = (text(&op["name"]), time(&op["timeout_ms"]));
        let until = time(&op["until_ms"]).map(|since| UNIX_EPOCH + since);
        match text(&op["op"]) {
            "step" => {
                let attempts = op["attempts"].as_u64().unwrap_or_default().try_into()?;
                let options = StepOptions::default().attempts(attempts).timeout(timeout.unwrap_or_default());
                let options = options.added(op["added"] == true).shield(op["shield"] == true);
                let step = flow.step_with(name, || self.function(op, trace), options);
                let value = match time(&op["cancel_after_ms"]) {
                    Some(limit) => tokio::time::timeout(limit, step).await.ok(),
                    None => Some(step.await),
                };
                if let Some(value) = value {
                    return Ok(Some(format!("{name}={}", value?)));
                }
                trace.lock().unwrap().push(format!("{name}=cancelled"));
                self.block(&op["catch"], trace).await?;
            }
            "patched" => {
                if !flow.patched(name).await {
                    return Ok(Some(format!("{name} unpatched")));
                }
                trace.lock().unwrap().push(format!("{name} patched"));
                self.block(&op["body"], trace).await?;
            }
            "removed" => flow.removed(name),
            "restart" => flow.restart(name.to_owned()).await,
            "now" => return Ok(Some(format!("now={}", flow.now().await.duration_since(UNIX_EPOCH)?.as_millis()))),
            "wait" => {
                let signal = match until {
                    Some(until) => flow.wait_until(name, until).await,
                    None => flow.wait(name, timeout).await,
                };
                return Ok(Some(signalled(name, signal)));
            }
            "first" => {
                let names: Vec<_> = list(&op["names"]).map(text).collect();
                let signal = match until {
                    Some(until) => flow.first_until(&names, until).await,
                    None => flow.first(&names, timeout).await,
                };
                return Ok(Some(signalled("first", signal)));
            }
            "results" => {
                let states: Vec<_> = flow.results::<()>(name).await.iter().map(|job| job.state.to_string()).collect();
                return Ok(Some(format!("{name}={}", states.join(","))));
            }
            "sleep" => match until {
                Some(until) => flow.sleep_until(name, until).await,
                None => flow.sleep(name, timeout.unwrap_or_default()).await,
            },
            "send" if op["forget_parent"] == true => flow.send(name, async |_| Ok(())).await,
            "send" => {
                let entries: Vec<_> = list(&op["children"]).map(text).map(QueueEntry::new).collect();
                let options = SendManyOptions::default().allow_failure(op["allow_failure"] == true);
                let batches = if op["one_by_one"] == true {
                    entries.into_iter().map(|entry| vec![entry]).collect()
                } else {
                    vec![entries]
                };
                flow.send(name, |parent| async move {
                    let options = options.parent(parent);
                    for batch in batches {
                        self.client.queue().send_many(CHILDREN, batch, options.clone()).await?;
                    }
                    Ok(())
                })
                .await;
            }
            other => return Err(format!("unknown op {other:?}").into()),
        }
        Ok(None)
    }

    /// The function of a step.
    async fn function(self, op: &'a Value, trace: &'a Trace) -> Result<String, Failure> {
        self.block(&op["body"], trace).await?;
        let question = json!({ "step": op["name"], "trace": *trace.lock().unwrap() });
        let answer = self.ask(question).await?;
        match text(&answer["error"]).to_owned() {
            error if error.is_empty() => Ok(text(&answer["value"]).to_owned()),
            error if answer["final"] == true => Err(FinalError::new(error).into()),
            error => Err(error.into()),
        }
    }
}

fn caught(error: &Failure) -> String {
    match error.downcast_ref::<StepFailed>() {
        Some(failed) if failed.still_running() => format!("caught {}: still running", failed.step()),
        Some(failed) if failed.timed_out() => format!("caught {}: timed out", failed.step()),
        Some(failed) => format!("caught {}: {}", failed.step(), failed.reason()),
        None => "caught other".to_owned(),
    }
}

fn signalled(call: &str, signal: Option<FlowSignal<String>>) -> String {
    signal.map_or_else(|| format!("{call} timed out"), |signal| format!("{}={}", signal.name, signal.value))
}

fn list(value: &Value) -> std::slice::Iter<'_, Value> {
    value.as_array().map_or(&[][..], Vec::as_slice).iter()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn time(milliseconds: &Value) -> Option<Duration> {
    milliseconds.as_u64().map(Duration::from_millis)
}
