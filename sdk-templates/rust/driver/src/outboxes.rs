//! The commands of outboxes.

use fitzwire::{Level, OutboxFull, OutboxInDoubt, OutboxOptions, QueueEntry};
use serde_json::{Value, json};

use crate::call::Call;
use crate::commands::{client, mistake, set, unsupported};
use crate::driver::Handle;
use crate::failure::{Failure, Outcome};
use crate::named::with_job_options;

/// Returns the value that an argument names.
fn choice<T: ToString, const N: usize>(call: &Call, name: &str, values: [T; N]) -> Result<Option<T>, Failure> {
    let Some(word) = call.text(name) else { return Ok(None) };
    let value = values.into_iter().find(|value| value.to_string() == word);
    value.map(Some).ok_or_else(|| Failure::Mistake(format!("{name} cannot be {word:?}")))
}

pub fn level(call: &Call) -> Result<Level, Failure> {
    Ok(choice(call, "level", [Level::Accepted, Level::Stored, Level::Replicated])?.unwrap_or(Level::Stored))
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    if act == "open" {
        let mut options = OutboxOptions::default();
        set!(call, options, number "max_messages" => max_messages, number "max_bytes" => max_bytes,);
        if call.args.contains_key("level") {
            options = options.level(level(call)?);
        }
        if let Some(full) = choice(call, "full", [OutboxFull::Block, OutboxFull::Fail, OutboxFull::Drop])? {
            options = options.full(full);
        }
        if let Some(in_doubt) = choice(call, "in_doubt", [OutboxInDoubt::Resend, OutboxInDoubt::Drop])? {
            options = options.in_doubt(in_doubt);
        }
        call.keep(Handle::Outbox(client(call)?.queue().outbox(call.word("route"), options)?));
        return Ok(Value::Null);
    }
    let Handle::Outbox(outbox) = call.handle(&call.of)? else { return mistake(call) };
    match act {
        "put" => {
            let number = if call.args.contains_key("delay_ms") || call.args.contains_key("options") {
                let entry = QueueEntry::new(call.bytes("bytes")?).delay(call.ms("delay_ms")?.unwrap_or_default());
                outbox.put_entry(with_job_options(entry, call)?).await?
            } else {
                outbox.put(call.bytes("bytes")?).await?
            };
            Ok(json!({ "number": number }))
        }
        "wait" => {
            outbox.wait(call.number("number")?.unwrap_or_default(), level(call)?).await?;
            Ok(Value::Null)
        }
        "drain" => {
            let counts = outbox.drain(call.ms("timeout_ms")?).await;
            Ok(json!({
                "stored": counts.stored,
                "accepted": counts.accepted,
                "unknown": counts.unknown,
                "unsent": counts.unsent,
                "dropped": counts.dropped,
                "resent": counts.resent,
            }))
        }
        _ => unsupported(act),
    }
}
