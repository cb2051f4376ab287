use fitzwire::ScheduleEntry;
use serde_json::{Value, json};

use crate::call::Call;
use crate::commands::{client, keep_subscription, unsupported};
use crate::failure::{Failure, Outcome};
use crate::options::subscribe_options;
use crate::streams::gather;
use crate::values::{hex, notice_event};

fn read(call: &Call) -> Result<ScheduleEntry, Failure> {
    let (route, cron) = (call.word("route"), call.word("cron"));
    Ok(ScheduleEntry { route, cron, payload: call.bytes("bytes")?, single: call.flag("single") })
}

fn write(entry: ScheduleEntry) -> Value {
    json!({ "route": entry.route, "cron": entry.cron, "bytes": hex(&entry.payload), "single": entry.single })
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    let schedules = client(call)?.schedule().clone();
    match act {
        "create" => schedules.create(read(call)?).await?,
        "create_many" => schedules.create_many(call.entries(read)?).await?,
        "cancel" => schedules.cancel(call.word("route")).await?,
        "list" => return gather(schedules.list(), None, write).await,
        "subscribe" => {
            let occurrences = schedules.subscribe(call.word("selector"), subscribe_options(call)?).await?;
            keep_subscription(call, occurrences, notice_event);
        }
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}
