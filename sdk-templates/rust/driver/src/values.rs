use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fitzwire::testing::{Form, RECORDS, decode_refusal, push_record, split_records};
use fitzwire::{
    Class, ConnStatus, Inventory, InventoryChange, Lease, LeaseChange, LeaseEntry, NoticeEvent, NoticeGap,
    NoticeRefusal, ObserverStatus, QueueBacklog,
};
use serde_json::{Value, json};

use crate::failure::{Failure, Outcome};

/// Writes an error as runners read it.
pub fn describe(failure: &Failure) -> Value {
    let own = |class: &str, code: &str, message: &str| json!({ "class": class, "code": code, "message": message });
    match failure {
        Failure::Sdk(error) => describe_error(error),
        Failure::Mistake(message) => own("DriverError", "driver.mistake", message),
        Failure::Unsupported(message) => own("Unsupported", "driver.mistake", message),
        Failure::Native(message) => own("Native", "native", message),
    }
}

pub fn describe_error(error: &fitzwire::Error) -> Value {
    let mut out = json!({
        "class": error.class().as_str(),
        "code": error.code().as_str(),
        "retry": error.retry().as_str(),
        "wire": error.from_broker(),
        "message": error.to_string(),
    });
    let mut put = |name: &str, value: Value| out[name] = value;
    put("outcome", error.outcome().map_or("", fitzwire::Outcome::as_str).into());
    if let Some(reason) = error.lease_lost() {
        put("reason", reason.as_str().into());
    } else if let Some(reason) = error.subscription_lost() {
        put("reason", reason.as_str().into());
        put("dropped", error.dropped().into());
    } else {
        put("operation", error.operation().into());
        put("text", error.text().into());
        put("number", error.number().into());
        put("part", error.part().into());
    }
    debug_assert!(error.is(Class::FitzError));
    out
}

pub fn status(status: &ConnStatus) -> Value {
    json!({
        "state": status.state.as_str(),
        "sessions": status.sessions,
        "lifetime": status.broker_lifetime,
        "missed": Some(status.missed).filter(|&missed| missed > 0),
        "reason": status.reason.as_ref().map(|reason| reason.code().as_str()),
    })
}

pub fn lease(lease: &Lease) -> Value {
    json!({
        "route": lease.route(),
        "owner_id": lease.owner_id(),
        "fencing_token": lease.fencing_token().to_string(),
        "lifetime": lease.broker_lifetime(),
    })
}

pub fn whole_ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Returns a time of day in milliseconds.
pub fn since_epoch(time: SystemTime) -> u64 {
    whole_ms(time.duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// Writes a time of day as RFC 3339 does.
fn date(time: SystemTime) -> String {
    let ms = since_epoch(time);
    let (mut days, mut year) = (ms / 86_400_000, 1970);
    let leap = |year: u64| year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
    while days >= 365 + u64::from(leap(year)) {
        days -= 365 + u64::from(leap(year));
        year += 1;
    }
    let mut month = 1;
    for length in [31, 28 + u64::from(leap(year)), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31] {
        if days < length {
            break;
        }
        days -= length;
        month += 1;
    }
    let (hour, minute, second) = (ms / 3_600_000 % 24, ms / 60_000 % 60, ms / 1000 % 60);
    format!("{year:04}-{month:02}-{:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", days + 1, ms % 1000)
}

pub fn entry(entry: &LeaseEntry) -> Value {
    json!({
        "route": entry.route,
        "owner_id": entry.owner_id,
        "holder_incarnation": entry.holder_incarnation.to_string(),
        "acquired_at": date(entry.acquired_at),
        "expires_in_ms": whole_ms(entry.remaining),
        "renewals": entry.renewals,
    })
}

pub fn lease_change(change: LeaseChange) -> Value {
    json!({ "route": change.route, "revision": change.revision, "held": change.held.as_ref().map(entry) })
}

pub fn snapshot(inventory: &Inventory) -> Value {
    let items: Vec<Value> = inventory.iter().map(|item| entry(&item)).collect();
    json!({
        "version": inventory.version(),
        "lifetime": inventory.broker_lifetime(),
        "stale": inventory.is_stale(),
        "taken_at_ms": since_epoch(inventory.taken_at()),
        "routes": items.iter().map(|item| item["route"].clone()).collect::<Vec<_>>(),
        "items": items,
    })
}

pub fn inventory_change(change: InventoryChange) -> Value {
    match change {
        InventoryChange::Reset(inventory) => json!({ "kind": "reset", "snapshot": snapshot(&inventory) }),
        InventoryChange::Added(after) => json!({ "kind": "added", "route": after.route, "after": entry(&after) }),
        InventoryChange::Changed { before, after } => {
            json!({ "kind": "changed", "route": after.route, "before": entry(&before), "after": entry(&after) })
        }
        InventoryChange::Removed(before) => {
            json!({ "kind": "removed", "route": before.route, "before": entry(&before) })
        }
        InventoryChange::Stale(reason) => json!({ "kind": "stale", "reason": reason.as_str() }),
        InventoryChange::Fresh => json!({ "kind": "fresh" }),
        _ => Value::Null,
    }
}

pub fn observer_state(status: &ObserverStatus) -> Value {
    json!({ "state": status.state.as_str(), "reason": status.reason.map(fitzwire::StaleReason::as_str) })
}

pub fn observer_status(status: &ObserverStatus) -> Value {
    let mut out = observer_state(status);
    let more = json!({
        "synced": status.synced,
        "refreshing": status.refreshing,
        "generation": status.generation,
        "lifetime": &*status.broker_lifetime,
        "passes": status.passes,
        "drift_found": status.drift_found,
        "notifications": status.notifications,
        "dropped": status.dropped,
        "last_sync_at_ms": status.last_sync_at.map(since_epoch),
        "last_error": status.last_error.as_ref().map(describe_error),
    });
    if let (Value::Object(out), Value::Object(more)) = (&mut out, more) {
        out.extend(more);
    }
    out
}

pub fn notice_event(event: NoticeEvent) -> Value {
    match event {
        NoticeEvent::Notice(notice) => {
            let counts =
                |one: QueueBacklog| json!({ "ready": one.ready, "delayed": one.delayed, "reserved": one.reserved });
            let due = notice.due.and_then(|due| due.duration_since(std::time::UNIX_EPOCH).ok());
            json!({
                "route": notice.route,
                "bytes": hex(&notice.body),
                "backlog": notice.backlog.map(counts),
                "due_ms": due.map(|since| since.as_secs() * 1000 + u64::from(since.subsec_millis())),
            })
        }
        NoticeEvent::Gap(missed) => gap(missed),
        _ => Value::Null,
    }
}

pub fn gap(gap: NoticeGap) -> Value {
    json!({ "gap": { "reason": gap.reason.as_str(), "lost": gap.lost } })
}

pub fn notice_refusal(refusal: &NoticeRefusal) -> Value {
    json!({ "route": refusal.route, "code": refusal.code.as_str(), "count": refusal.count })
}

pub fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

pub fn from_hex(text: &str) -> Result<Vec<u8>, Failure> {
    let digit = |at: usize| text.get(at..at + 2).and_then(|pair| u8::from_str_radix(pair, 16).ok());
    let raw: Option<Vec<u8>> = (0..text.len()).step_by(2).map(digit).collect();
    raw.ok_or_else(|| Failure::Mistake("bytes are no hex".to_owned()))
}

/// Reads a record that a client gets (dir down) or sends (up), and writes again what it has read.
pub fn read_vector(bytes: &str, dir: &str) -> Outcome {
    let raw = from_hex(bytes)?;
    let Some((kind, value)) = split_records(&raw, 1).ok().and_then(|records| records.first().copied()) else {
        return Ok(json!({ "verdict": "reject" }));
    };
    let has = |form| RECORDS.iter().any(|one| one.kind == kind && one.form == form);
    let reply = dir == "down" && has(Form::Request) && !has(Form::Push); // a push may have the number of a request
    if reply && let Some(refusal) = decode_refusal(value) {
        return Ok(json!({ "verdict": "accept", "code": refusal.code, "text": refusal.message }));
    }
    let record = match RECORDS.iter().find(|one| one.kind == kind && one.to_broker == (dir == "up")) {
        Some(record) => record,
        // Only a refusal answers a request that has no reply.
        None if reply => return Ok(json!({ "verdict": "reject", "offset": raw.len() - value.len() })),
        None => return Ok(json!({ "verdict": "ignore" })),
    };
    Ok(match (record.copy)(value) {
        Ok(copy) => {
            let mut written = Vec::new();
            push_record(&mut written, kind, &copy);
            json!({ "verdict": "accept", "bytes": hex(&written) })
        }
        Err(error) => json!({ "verdict": "reject", "offset": raw.len() - value.len() + error.offset }),
    })
}
