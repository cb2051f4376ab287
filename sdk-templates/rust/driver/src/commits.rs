//! The command `commit.apply`.

use fitzwire::{
    Commit, CommitAppendOptions, CommitDeleteOptions, CommitIncrementOptions, CommitInsertOptions, CommitPutOptions,
    QueueEntry,
};
use serde_json::{Value, json};

use crate::attachments::attachment;
use crate::call::Call;
use crate::commands::{client, mistake};
use crate::driver::{Handle, lock};
use crate::failure::{Failure, Outcome};
use crate::flows::send_options;
use crate::logs;
use crate::named::with_job_options;

pub async fn apply(call: &Call) -> Outcome {
    let mut commit = Commit::new();
    for part in call.list("parts") {
        let part = call.nested(part);
        commit = with_part(commit, &part)?;
        if let Some(attachment) = attachment(&part)? {
            commit = commit.attach(attachment);
        }
    }
    if let Some(name) = call.text("lease") {
        let Handle::Lease(lease) = call.handle(&name)? else { return mistake(call) };
        commit = commit.fence(&lease);
    }
    if let Some(fence) = call.args.get("fence").map(|fence| call.nested(fence)) {
        let token = fence.number("fencing_token")?.unwrap_or_default();
        commit = commit.fence_token(fence.word("route"), token, fence.word("lifetime"));
    }
    let results = match call.number::<u64>("message")? {
        Some(id) => {
            let message = lock(&call.driver.messages).get(&id).map(|(message, _)| message.clone());
            message.ok_or_else(|| Failure::Mistake(format!("no such message: {id}")))?.commit(&commit).await?
        }
        None => client(call)?.commit(&commit).await?,
    };
    Ok(json!({ "results": results.iter().map(u64::to_string).collect::<Value>() }))
}

fn with_part(commit: Commit, part: &Call) -> Result<Commit, Failure> {
    let (route, key, bytes) = (part.word("route"), part.bytes("key")?, part.bytes("bytes")?);
    let (ttl, if_version) = (part.ms("ttl_ms")?.unwrap_or_default(), part.number::<u64>("if_version")?);
    Ok(match part.word("kind").as_str() {
        "put" => commit.put(route, key, bytes, CommitPutOptions::default().ttl(ttl).if_version(if_version)),
        "insert" => commit.insert(route, key, bytes, CommitInsertOptions::default().ttl(ttl)),
        "delete" => commit.delete(route, key, CommitDeleteOptions::default().if_version(if_version)),
        "check" => commit.check(route, key, part.number("version")?.unwrap_or_default()),
        "increment" => {
            let amount = part.number("amount")?.unwrap_or_default();
            commit.increment(route, key, amount, CommitIncrementOptions::default().ttl(ttl))
        }
        "append" => {
            let options = CommitAppendOptions::default().expected_offset(part.number("expected_offset")?);
            commit.append_with_headers(route, logs::entry(part)?, options)
        }
        "send" => {
            let entry = QueueEntry::new(bytes)
                .delay(part.ms("delay_ms")?.unwrap_or_default())
                .headers(part.headers())
                .max_attempts(part.number("max_attempts")?.unwrap_or_default())
                .expires_after(part.ms("expires_after_ms")?.unwrap_or_default());
            commit.send_with(route, with_job_options(entry, part)?, send_options(part)?)
        }
        kind => return Err(Failure::Mistake(format!("no part has the kind {kind:?}"))),
    })
}
