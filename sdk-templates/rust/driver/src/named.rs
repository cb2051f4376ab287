//! The commands and arguments that the specification decides, which reach the SDK as named values.

use fitzwire::QueueEntry;
use fitzwire::testing::{NamedEvent, NamedValue, call_named, subscribe_named, with_named_options};
use serde_json::{Value, json};

use crate::call::Call;
use crate::commands::{client, keep_subscription};
use crate::failure::{Failure, Outcome};
use crate::options::subscribe_options;
use crate::values::gap;

/// The command `method.call`.
pub async fn call_method(call: &Call) -> Outcome {
    let values = named_value(call.args.get("values").unwrap_or(&Value::Null));
    let values = call_named(&client(call)?, &call.word("method"), &values).await?;
    Ok(json!({ "values": json_of(values) }))
}

/// The command of a generated subscription.
pub async fn subscribe(command: &str, call: &Call) -> Outcome {
    let items = subscribe_named(&client(call)?, command, &call.word("selector"), subscribe_options(call)?).await?;
    keep_subscription(call, items, |event| match event {
        NamedEvent::Values(values) => json!({ "values": json_of(values) }),
        NamedEvent::Gap(missed) => gap(missed),
    });
    Ok(Value::Null)
}

/// Sets the job options that are in the argument `options`.
pub fn with_job_options(entry: QueueEntry, call: &Call) -> Result<QueueEntry, Failure> {
    Ok(with_named_options(entry, &named_value(call.args.get("options").unwrap_or(&Value::Null)))?)
}

fn named_value(json: &Value) -> NamedValue {
    match json {
        Value::Null => NamedValue::Null,
        Value::String(text) => NamedValue::Text(text.clone()),
        Value::Array(items) => NamedValue::List(items.iter().map(named_value).collect()),
        Value::Object(fields) => NamedValue::Record(fields.iter().map(|(k, v)| (k.clone(), named_value(v))).collect()),
        other => NamedValue::Text(other.to_string()),
    }
}

fn json_of(value: NamedValue) -> Value {
    match value {
        NamedValue::Null => Value::Null,
        NamedValue::Text(text) => text.into(),
        NamedValue::List(items) => items.into_iter().map(json_of).collect(),
        NamedValue::Record(fields) => fields.into_iter().map(|(name, value)| (name, json_of(value))).collect(),
    }
}
