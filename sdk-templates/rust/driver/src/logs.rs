//! The commands of the domain stream.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

use fitzwire::{Error, StreamEntry, StreamEntryWithHeaders, StreamReader, StreamRecord};
use serde_json::{Value, json};

use crate::attachments::with;
use crate::call::Call;
use crate::commands::{client, keep_subscription, mistake, unsupported};
use crate::driver::{Handle, lock};
use crate::failure::{Failure, Outcome};
use crate::kv::write_options;
use crate::options::{read_options, stream_consume_options};
use crate::queues::{Deliveries, handle};
use crate::streams::Items;
use crate::values::{hex, since_epoch, whole_ms};

/// A reader whose position can be asked for while it waits, with the command that has made it.
struct Reader(StreamReader, Call);

impl Items<StreamRecord> for Reader {
    async fn next(&mut self) -> Option<Result<StreamRecord, Error>> {
        poll_fn(|context| {
            let polled = pin!(self.0.next()).poll(context);
            lock(&self.1.driver.positions).insert(self.1.name.clone(), position(&self.0));
            polled
        })
        .await
    }
}

fn position(reader: &StreamReader) -> Value {
    json!({ "position": reader.position(), "data_id": reader.data_id().map(|id| id.to_string()), "cursor": reader.cursor() })
}

pub fn entry(call: &Call) -> Result<StreamEntryWithHeaders, Failure> {
    let entry =
        StreamEntry { body: call.bytes("bytes")?, metadata: call.bytes("metadata")?, r#type: call.word("type") };
    Ok(entry.headers(call.headers()))
}

fn record(record: StreamRecord) -> Value {
    let written = json!({
        "route": record.route,
        "offset": record.offset,
        "area_offset": record.area_offset,
        "realm_offset": record.realm_offset,
        "global_offset": record.global_offset,
        "position": record.position,
        "bytes": hex(&record.body),
        "metadata": hex(&record.metadata),
        "type": record.r#type,
        "headers": record.headers,
        "created_at_ms": since_epoch(record.created_at),
    });
    with(written, record.attachment)
}

/// Describes a record of a reader.
fn read_record(read: StreamRecord) -> Value {
    let cursor = read.cursor();
    let mut written = record(read);
    written["cursor"] = cursor.into();
    written
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    let (route, entries) = (call.word("route"), call.entries(entry)?);
    match act {
        "append" => match call.handle(&call.of)? {
            Handle::Client(client) => Ok(
                json!({ "offset": client.stream().append_with_headers(route, write_options(call)?, &entries).await? }),
            ),
            Handle::Writer(writer) => {
                let mut writer = writer.lock().await;
                let offset = writer.append_with_headers(&entries).await?;
                Ok(json!({ "offset": offset, "next": writer.offset() }))
            }
            _ => mistake(call),
        },
        "writer" => {
            let offset = call.number("offset")?.unwrap_or_default();
            let writer = client(call)?.stream().writer(route, offset, write_options(call)?);
            call.keep(Handle::Writer(Arc::new(writer.into())));
            Ok(Value::Null)
        }
        "consume" => consume(call).await,
        "read" => open_reader(call),
        "position" => match lock(&call.driver.positions).get(&call.of) {
            Some(position) => Ok(position.clone()),
            None => mistake(call),
        },
        "last" => Ok(client(call)?.stream().last(route).await?.map_or(Value::Null, record)),
        "info" => {
            let info = client(call)?.stream().info(route).await?;
            Ok(json!({
                "first": info.first,
                "next": info.next,
                "area_next": info.area_next,
                "realm_next": info.realm_next,
                "max_age_ms": info.max_age.map_or(0, whole_ms),
                "max_batch_records": info.max_batch_records,
                "max_batch_bytes": info.max_batch_bytes,
            }))
        }
        _ => unsupported(act),
    }
}

async fn consume(call: &Call) -> Outcome {
    let options = stream_consume_options(call)?;
    let deliveries = Arc::<Deliveries>::default();
    let (shared, events, queue) = (Arc::clone(&deliveries), call.clone(), client(call)?.queue().clone());
    let handler = move |message| handle(Arc::clone(&shared), events.clone(), queue.clone(), message);
    let consumer = client(call)?.stream().consume(call.word("selector"), call.word("queue"), handler, options).await?;
    call.keep(Handle::Consumer(Arc::new(consumer), deliveries));
    Ok(Value::Null)
}

fn open_reader(call: &Call) -> Outcome {
    let options = read_options(call)?;
    let (streams, selector) = (client(call)?.stream().clone(), call.word("selector"));
    let reader = if call.flag("follow") { streams.follow(selector, options) } else { streams.read(selector, options) };
    lock(&call.driver.positions).insert(call.name.clone(), position(&reader));
    keep_subscription(call, Reader(reader, call.clone()), read_record);
    Ok(Value::Null)
}
