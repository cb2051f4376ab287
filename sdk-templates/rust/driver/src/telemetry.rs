//! The telemetry hooks of a client: the headers that it adds, and the events of its consumers and outboxes.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::{Mutex, Once};

use fitzwire::ConnectOptions;
use serde_json::{Value, json};
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use crate::call::Call;
use crate::driver::lock;
use crate::recorder;

/// The commands that have asked for events, by their client's quoted owner id. A process has only one subscriber.
static CLIENTS: Mutex<BTreeMap<String, Call>> = Mutex::new(BTreeMap::new());

/// Applies the arguments `headers`, `events` and `opentelemetry` of `client.connect`.
pub fn apply(call: &Call, mut options: ConnectOptions) -> ConnectOptions {
    static SUBSCRIBED: Once = Once::new();
    if let Some(headers @ Value::Object(names)) = call.args.get("headers") {
        let values = call.nested(headers);
        let headers: Vec<_> = names.keys().map(|name| (name.clone(), values.word(name))).collect();
        options = options.inject(move || headers.clone());
    }
    if call.flag("events") || call.flag("opentelemetry") {
        SUBSCRIBED.call_once(|| {
            let subscriber = tracing_subscriber::registry().with(recorder::install()).with(Events);
            tracing::subscriber::set_global_default(subscriber).expect("it is the first");
        });
    }
    if call.flag("opentelemetry") {
        options = options.opentelemetry();
    }
    if call.flag("events") {
        let owner = call.text("owner_id").unwrap_or_else(|| format!("driver-{}-{}", std::process::id(), call.name));
        lock(&CLIENTS).insert(format!("{owner:?}"), call.clone());
        options = options.owner_id(owner);
    }
    options
}

struct Events;

impl<S: Subscriber> Layer<S> for Events {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut fields = BTreeMap::new();
        event.record(&mut |field: &Field, value: &dyn Debug| drop(fields.insert(field.name(), format!("{value:?}"))));
        let level = event.metadata().level();
        if *level <= Level::WARN {
            let line: String = fields.iter().map(|(name, value)| format!(" {name}={value}")).collect();
            eprintln!("{level}{line}");
        }
        let Some(call) = fields.get("owner").and_then(|owner| lock(&CLIENTS).get(owner).cloned()) else { return };
        let mut written = json!({ "name": fields["event"].trim_matches('"') });
        if let Ok(count @ 1..) = fields["count"].parse::<u64>() {
            written["count"] = count.into();
        }
        call.emit("client.event", written);
    }
}
