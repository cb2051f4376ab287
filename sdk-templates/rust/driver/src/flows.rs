//! The commands for the steps of a job. They use the plain requests, as a program that calls `receive` does.

use std::time::Duration;

use fitzwire::{
    Code, CommitSendOptions, QueueAwaitState, QueueAwaitStepOptions, QueueAwaitedStep, QueueClient, QueueMessage,
    QueueParent, QueueSetStepOptions, QueueStepState, QueueStepsOptions, SendOptions,
};
use serde_json::json;

use crate::call::Call;
use crate::commands::client;
use crate::failure::{Failure, Outcome};
use crate::values::hex;

pub async fn step(queue: &QueueClient, message: &QueueMessage, call: &Call) -> Outcome {
    let name = call.word("name");
    let mut steps = queue.steps(&message.route, message.id, QueueStepsOptions::default().name(&name));
    if let Some(step) = steps.next().await.transpose()?.filter(|step| step.state == QueueStepState::Done) {
        return Ok(json!({ "ran": false, "bytes": hex(&step.value) }));
    }
    if call.text("fail").is_some() {
        return Ok(json!({ "ran": true, "failed": true }));
    }
    let options = QueueSetStepOptions::default();
    let stored = queue.set_step(&message.route, message.id, name, call.bytes("bytes")?, options).await?;
    Ok(json!({ "ran": true, "bytes": hex(&stored.value) }))
}

pub async fn wait(queue: &QueueClient, message: &QueueMessage, call: &Call) -> Outcome {
    let awaited = await_step(queue, message, call, call.ms("timeout_ms")?).await?;
    Ok(match awaited {
        None => json!({ "state": "suspended" }),
        Some(step) if step.state == QueueAwaitState::Done => json!({ "state": "done", "bytes": hex(&step.value) }),
        Some(step) => json!({ "state": step.state.to_string() }),
    })
}

pub async fn sleep(queue: &QueueClient, message: &QueueMessage, call: &Call) -> Outcome {
    let awaited = await_step(queue, message, call, Some(call.ms("delay_ms")?.unwrap_or_default())).await?;
    Ok(json!({ "state": if awaited.is_none() { "suspended" } else { "done" } }))
}

/// Returns the step, or `None` if the job is suspended.
async fn await_step(
    queue: &QueueClient,
    message: &QueueMessage,
    call: &Call,
    timeout: Option<Duration>,
) -> Result<Option<QueueAwaitedStep>, Failure> {
    let options = timeout.into_iter().fold(QueueAwaitStepOptions::default(), QueueAwaitStepOptions::timeout);
    match queue.await_step(&message.route, message.id, message.reservation_token(), call.word("name"), options).await {
        Err(error) if error.code() == Code::JobSuspended => Ok(None),
        awaited => Ok(Some(awaited?)),
    }
}

pub async fn results(message: &QueueMessage, call: &Call) -> Outcome {
    let (mut jobs, mut items) = (message.results(call.word("name")), Vec::new());
    while let Some(job) = jobs.next().await.transpose()? {
        items.push(json!({
            "route": job.route,
            "message": job.id.to_string(),
            "state": job.state.to_string(),
            "bytes": hex(&job.result),
            "last_error": job.last_error,
        }));
    }
    Ok(json!({ "items": items }))
}

pub async fn send_child(message: &QueueMessage, call: &Call) -> Outcome {
    let options = SendOptions::default()
        .parent(QueueParent::new(&message.route, message.id, call.word("name")))
        .allow_failure(call.flag("allow_failure"));
    let id = client(call)?.queue().send(call.word("route"), call.bytes("bytes")?, options).await?;
    Ok(json!({ "message": id.to_string() }))
}

/// Returns the options of a commit's send.
pub fn send_options(part: &Call) -> Result<CommitSendOptions, Failure> {
    let after: Option<Vec<usize>> = part.list("after").map(|index| index.as_u64()?.try_into().ok()).collect();
    let after = after.ok_or_else(|| Failure::Mistake("after is no list of indexes".into()))?;
    let options = CommitSendOptions::default().after(after).allow_failure(part.flag("allow_failure"));
    let Some(of) = part.args.get("parent").map(|parent| part.nested(parent)) else { return Ok(options) };
    Ok(options.parent(QueueParent::new(of.word("route"), of.number("message")?.unwrap_or_default(), of.word("step"))))
}
