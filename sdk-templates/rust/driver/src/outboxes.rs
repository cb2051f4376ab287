//! The commands of outboxes.

use fitzwire::{Level, QueueEntry};
use serde_json::{Value, json};

use crate::call::Call;
use crate::commands::{client, mistake, unsupported};
use crate::driver::Handle;
use crate::failure::{Failure, Outcome};
use crate::named::with_job_options;
use crate::options::outbox_options;

pub fn level(call: &Call) -> Result<Level, Failure> {
    Ok(call.choice("level", [Level::Accepted, Level::Stored, Level::Replicated])?.unwrap_or(Level::Stored))
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    if act == "open" {
        call.keep(Handle::Outbox(client(call)?.queue().outbox(call.word("route"), outbox_options(call)?)?));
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
