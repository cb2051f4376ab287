use fitzwire::{
    HeldKey, HoldOptions, KvChange, KvClient, KvEntry, KvPair, KvTransaction, LeaseState, ScanOptions, SetOptions,
    WriteOptions,
};
use serde_json::{Value, json};

use crate::attachments::{attachment, with};
use crate::call::Call;
use crate::commands::{finish_body, keep_subscription, mistake, unsupported};
use crate::driver::Handle;
use crate::failure::{Failure, Outcome};
use crate::options::subscribe_options;
use crate::streams::gather;
use crate::values::{describe_error, from_hex, hex, notice_event, since_epoch, whole_ms};

pub fn write_options(call: &Call) -> Result<WriteOptions, Failure> {
    Ok(WriteOptions::default().buffered(call.flag("buffered")).attachment(attachment(call)?))
}

fn scan_options(call: &Call) -> Result<ScanOptions, Failure> {
    let keys = ScanOptions::default().prefix(call.bytes("prefix")?).start(call.bytes("start")?).end(call.bytes("end")?);
    Ok(keys.reverse(call.flag("reverse")).page_size(call.number("page_size")?))
}

fn found(value: Option<Vec<u8>>) -> Value {
    json!({ "bytes": value.as_deref().map(hex) })
}

fn entry(entry: KvEntry) -> Value {
    let written = json!({
        "bytes": hex(&entry.value),
        "version": entry.version.to_string(),
        "expires_at_ms": entry.expires_at.map(|time| since_epoch(time).to_string()),
    });
    with(written, entry.attachment)
}

fn pair(pair: KvPair) -> Value {
    with(json!({ "key": hex(&pair.key), "bytes": hex(&pair.value) }), pair.attachment)
}

fn changes(changes: Vec<KvChange>) -> Value {
    let write = |change: KvChange| {
        with(json!({ "key": hex(&change.key), "bytes": change.value.as_deref().map(hex) }), change.attachment)
    };
    json!({ "changes": changes.into_iter().map(write).collect::<Value>() })
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    match call.handle(&call.of)? {
        Handle::Client(client) => with_client(act, call, client.kv()).await,
        Handle::Transaction(tx) => in_transaction(act, call, &tx).await,
        Handle::HeldKey(held) => with_held_key(act, call, &held).await,
        _ => mistake(call),
    }
}

async fn with_client(act: &str, call: &Call, kv: &KvClient) -> Outcome {
    let (route, key, value, options) =
        (call.word("route"), call.bytes("key")?, call.bytes("bytes")?, write_options(call)?);
    let body = async |tx| {
        let finished = call.driver.begin_body(&call.name);
        call.keep(Handle::Transaction(tx));
        call.emit("kv.body", json!({}));
        finished.await.unwrap_or(Ok(())).map_err(Failure::Native)
    };
    match act {
        "run" if call.flag("read_only") => kv.view(route, body).await?,
        "run" => kv.update(route, options, body).await?,
        "get" => return Ok(found(kv.get(route, key).await?)),
        "get_entry" => return Ok(kv.get_entry(route, key).await?.map_or(Value::Null, entry)),
        "get_many" => {
            let keys = call.list("keys").map(|key| from_hex(key.as_str().unwrap_or_default()));
            let keys = keys.collect::<Result<Vec<_>, _>>()?;
            let items = kv.get_many(route, keys).await?.into_iter().map(|one| one.map_or_else(|| json!({}), entry));
            return Ok(json!({ "items": items.collect::<Value>() }));
        }
        "hold" => {
            let options = HoldOptions::default().wait(call.ms("wait_ms")?);
            let held = kv.hold(route, key, value, call.ms("ttl_ms")?.unwrap_or_default(), options).await?;
            return Ok(keep_held_key(call, held));
        }
        "set" => {
            let options = SetOptions::default()
                .ttl(call.ms("ttl_ms")?.unwrap_or_default())
                .if_version(call.number("if_version")?)
                .attachment(attachment(call)?)
                .buffered(call.flag("buffered"));
            return Ok(json!({ "version": kv.set(route, key, value, options).await?.to_string() }));
        }
        "delete_if" => kv.delete_if(route, key, call.number("version")?.unwrap_or_default(), options).await?,
        "put" => kv.put(route, key, value, options).await?,
        "insert" => kv.insert(route, key, value, options).await?,
        "delete" => kv.delete(route, key, options).await?,
        "scan" => return gather(kv.scan(route, scan_options(call)?), call.number("n")?, pair).await,
        "watch" => {
            let hints = kv.watch(call.word("selector"), subscribe_options(call)?).await?;
            keep_subscription(call, hints, notice_event);
        }
        "watch_prefix" => keep_subscription(call, kv.watch_prefix(route, call.bytes("prefix")?), changes),
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}

/// Keeps a held key and reports its loss. A shutdown then waits for its release.
fn keep_held_key(call: &Call, held: HeldKey) -> Value {
    let (ended, events) = (held.ended(), call.clone());
    tokio::spawn(async move {
        if let Some(lost) = ended.await {
            events.emit("kv.lost", describe_error(&lost));
            if lost.text().ends_with("the client was closed")
                && let Ok(Handle::HeldKey(held)) = events.handle(&events.name)
            {
                let _ = held.release().await;
            }
        }
    });
    let written = json!({ "version": held.version().to_string() });
    call.keep(Handle::HeldKey(held));
    written
}

async fn with_held_key(act: &str, call: &Call, held: &HeldKey) -> Outcome {
    match act {
        "held" => {
            let state = held.state();
            Ok(json!({
                "version": held.version().to_string(),
                "state": state.as_str(),
                "deadline_ms": (state == LeaseState::Held).then(|| whole_ms(held.remaining())),
                "why": held.lost().as_ref().map(describe_error),
            }))
        }
        "set_value" => Ok(held.set_value(call.bytes("bytes")?).await.map(|()| Value::Null)?),
        "release" => Ok(held.release().await.map(|()| Value::Null)?),
        _ => unsupported(act),
    }
}

async fn in_transaction(act: &str, call: &Call, tx: &KvTransaction) -> Outcome {
    let (key, value) = (call.bytes("key")?, call.bytes("bytes")?);
    match act {
        "finish" => return finish_body(call),
        "get" => return Ok(found(tx.get(key).await?)),
        "attachment" => return Ok(with(json!({}), tx.attachment(key).await?)),
        "put" => match (attachment(call)?, call.ms("ttl_ms")?) {
            (Some(_), Some(_)) => return unsupported("a put with an attachment and a ttl"),
            (Some(attachment), None) => tx.put_attachment(key, value, attachment).await?,
            (None, Some(ttl)) => tx.put_with_ttl(key, value, ttl).await?,
            (None, None) => tx.put(key, value).await?,
        },
        "insert" => match call.ms("ttl_ms")? {
            Some(ttl) => tx.insert_with_ttl(key, value, ttl).await?,
            None => tx.insert(key, value).await?,
        },
        "delete" => tx.delete(key).await?,
        "delete_range" => tx.delete_range(call.bytes("start")?, call.bytes("end")?).await?,
        "scan" => return gather(tx.scan(scan_options(call)?), call.number("n")?, pair).await,
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}
