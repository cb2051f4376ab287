use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use fitzwire::{QueueClient, QueueMessage, SendOptions};
use serde_json::{Value, json};
use tokio::sync::oneshot;

use crate::attachments::{attachment, with};
use crate::call::Call;
use crate::commands::{client, keep_subscription, mistake, unsupported};
use crate::driver::{Handle, lock};
use crate::failure::{Failure, Outcome};
use crate::flows;
use crate::options::{consume_options, pause_options, receive_options, retry_options, subscribe_options};
use crate::values::{hex, notice_event, since_epoch};

pub type Handled = Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// How the handlers of a consumer end, by the ids of their messages.
pub type Deliveries = Mutex<HashMap<u64, oneshot::Sender<Handled>>>;

/// Reports a handler that is dropped before the runner has ended it.
struct Watched(Option<Call>, u64);

impl Drop for Watched {
    fn drop(&mut self) {
        if let Some(events) = &self.0 {
            events.emit("queue.cancelled", json!({ "message": self.1.to_string() }));
        }
    }
}

pub async fn handle(deliveries: Arc<Deliveries>, events: Call, queue: QueueClient, message: QueueMessage) -> Handled {
    let (finish, finished) = oneshot::channel();
    lock(&deliveries).insert(message.id, finish);
    let mut watched = Watched(Some(events.clone()), message.id);
    events.emit("queue.message", keep(&events, queue, message));
    let handled = finished.await;
    watched.0 = None;
    handled.expect("the runner has not asked for a crash")
}

/// Keeps the latest delivery of a message under its id.
fn keep(call: &Call, queue: QueueClient, message: QueueMessage) -> Value {
    let written = json!({
        "message": message.id.to_string(),
        "route": message.route,
        "bytes": hex(&message.body),
        "attempt": message.attempt,
        "max_attempts": message.max_attempts.unwrap_or_default(),
        "sent_at_ms": since_epoch(message.sent_at).to_string(),
        "headers": message.headers,
        "last_error": message.last_error,
        "group": message.group,
        "unique": message.unique,
        "priority": message.priority,
    });
    let written = with(written, message.attachment);
    lock(&call.driver.messages).insert(message.id, (message, queue));
    written
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    let (selector, id) = (call.word("selector"), call.number("message")?.unwrap_or_default());
    let unknown = || Failure::Mistake(format!("no such message or handler: {id}"));
    let kept = || lock(&call.driver.messages).get(&id).cloned().ok_or_else(unknown);
    let message = || kept().map(|(message, _)| message);
    let queue = || kept().map(|(_, queue)| queue);
    let consumer = || match call.handle(&call.of)? {
        Handle::Consumer(consumer, deliveries) => Ok((consumer, deliveries)),
        _ => mistake(call),
    };
    match act {
        "send" => {
            let options =
                SendOptions::default().delay(call.ms("delay_ms")?.unwrap_or_default()).attachment(attachment(call)?);
            let id = client(call)?.queue().send(call.word("route"), call.bytes("bytes")?, options).await?;
            return Ok(json!({ "message": id.to_string() }));
        }
        "receive" => {
            let queue = client(call)?.queue().clone();
            let messages = queue.receive(selector, receive_options(call)?).await?;
            return Ok(
                json!({ "items": messages.into_iter().map(|one| keep(call, queue.clone(), one)).collect::<Value>() }),
            );
        }
        "extend" => message()?.extend(call.ms("reservation_ms")?.unwrap_or_default()).await?,
        "set_result" => message()?.set_result(call.bytes("bytes")?)?,
        "progress" => message()?.progress(call.word("text")).await?,
        "complete" => message()?.complete().await?,
        "retry" => message()?.retry(call.word("reason"), retry_options(call)?).await?,
        "reject" => message()?.reject(call.word("reason")).await?,
        "snooze" => message()?.snooze(call.ms("delay_ms")?.unwrap_or_default()).await?,
        "pause" => message()?.pause(call.ms("delay_ms")?.unwrap_or_default(), pause_options(call)?).await?,
        "step" => return flows::step(&queue()?, &message()?, call).await,
        "wait_step" => return flows::wait(&queue()?, &message()?, call).await,
        "sleep" => return flows::sleep(&queue()?, &message()?, call).await,
        "results" => return flows::results(&message()?, call).await,
        "send_child" => return flows::send_child(&message()?, call).await,
        "subscribe" => {
            let hints = client(call)?.queue().subscribe(selector, subscribe_options(call)?).await?;
            keep_subscription(call, hints, notice_event);
        }
        "consume" => {
            // A cancelled handler is dropped, so `naive`, `stuck` and `complete_on_return` change nothing.
            let deliveries = Arc::<Deliveries>::default();
            let (shared, events, queue) = (Arc::clone(&deliveries), call.clone(), client(call)?.queue().clone());
            let handler = move |message| handle(Arc::clone(&shared), events.clone(), queue.clone(), message);
            let consumer = client(call)?.queue().consume(selector, handler, consume_options(call)?).await?;
            call.keep(Handle::Consumer(Arc::new(consumer), deliveries));
        }
        "finish" => {
            let finish = lock(&consumer()?.1).remove(&id).ok_or_else(unknown)?;
            if !call.flag("crash") {
                let _ = finish.send(call.text("fail").map_or(Ok(()), |text| Err(text.into()))); // it may be dropped
            }
        }
        "wait" => consumer()?.0.wait().await?,
        "drain" => consumer()?.0.drain().await?,
        "close" => consumer()?.0.close(),
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}
