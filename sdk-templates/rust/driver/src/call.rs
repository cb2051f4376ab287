//! One command of the runner, and its arguments.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::{Map, Value};

use crate::driver::{Driver, Handle};
use crate::failure::Failure;
use crate::values::from_hex;

/// A command that runs.
#[derive(Clone)]
pub struct Call {
    pub driver: Arc<Driver>,
    pub args: Map<String, Value>,
    /// Name of the handle that it makes.
    pub name: String,
    /// Name of the handle that it is done to.
    pub of: String,
}

impl Call {
    /// Returns a text, None when it is missing.
    pub fn text(&self, name: &str) -> Option<String> {
        self.args.get(name).and_then(|value| value.as_str().map(str::to_owned).or_else(|| Some(value.to_string())))
    }

    /// Returns a route, selector or another text, empty when it is missing.
    pub fn word(&self, name: &str) -> String {
        self.text(name).unwrap_or_default()
    }

    /// Returns bytes that are written as hex, empty when they are missing.
    pub fn bytes(&self, name: &str) -> Result<Vec<u8>, Failure> {
        from_hex(&self.word(name))
    }

    /// Returns the items of a list, none when it is missing.
    pub fn list(&self, name: &str) -> impl Iterator<Item = &Value> {
        self.args.get(name).and_then(Value::as_array).into_iter().flatten()
    }

    /// Returns the argument `headers`, an object of strings.
    pub fn headers(&self) -> impl Iterator<Item = (&String, &str)> {
        let headers = self.args.get("headers").and_then(Value::as_object).into_iter().flatten();
        headers.map(|(key, value)| (key, value.as_str().unwrap_or_default()))
    }

    /// Returns the call with the arguments of a nested object.
    pub fn nested(&self, object: &Value) -> Self {
        Self { args: arguments(object), ..self.clone() }
    }

    /// Reads each of the entries, which have arguments of their own.
    pub fn entries<T>(&self, read: fn(&Self) -> Result<T, Failure>) -> Result<Vec<T>, Failure> {
        self.list("entries").map(|entry| read(&self.nested(entry))).collect()
    }

    /// Returns the strings of a list, None when it is missing.
    pub fn texts(&self, name: &str) -> Option<impl Iterator<Item = &str>> {
        Some(self.args.get(name)?.as_array()?.iter().filter_map(Value::as_str))
    }

    /// Returns the value that an argument names, None when it is missing.
    pub fn choice<T: ToString, const N: usize>(&self, name: &str, values: [T; N]) -> Result<Option<T>, Failure> {
        let Some(word) = self.text(name) else { return Ok(None) };
        let value = values.into_iter().find(|value| value.to_string() == word);
        value.map(Some).ok_or_else(|| Failure::Mistake(format!("{name} cannot be {word:?}")))
    }

    /// Returns a bool, None when it is missing.
    pub fn boolean(&self, name: &str) -> Option<bool> {
        self.args.get(name).and_then(Value::as_bool)
    }

    pub fn flag(&self, name: &str) -> bool {
        self.boolean(name) == Some(true)
    }

    /// Returns a number, which may be written as decimal text.
    pub fn number<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, Failure> {
        let mistake = |_| Failure::Mistake(format!("{name} is no such number"));
        // A negative number becomes the nearest that the type has.
        let parse =
            |text: String| text.parse().or_else(|error| if text.starts_with('-') { "0".parse() } else { Err(error) });
        self.text(name).map(|text| parse(text).map_err(mistake)).transpose()
    }

    /// Returns a time in milliseconds. Rust has no negative one, so that it becomes another one that nothing allows.
    pub fn ms(&self, name: &str) -> Result<Option<Duration>, Failure> {
        let ms: Option<i64> = self.number(name)?;
        Ok(ms.map(|ms| u64::try_from(ms).map_or(Duration::MAX, Duration::from_millis)))
    }

    /// Returns a time of day that is written in Unix milliseconds.
    pub fn time(&self, name: &str) -> Result<Option<SystemTime>, Failure> {
        Ok(self.ms(name)?.and_then(|since| UNIX_EPOCH.checked_add(since)))
    }

    pub fn handle(&self, name: &str) -> Result<Handle, Failure> {
        let unknown = || Failure::Mistake(format!("there is no such handle: {name:?}"));
        self.driver.lock().handles.get(name).cloned().ok_or_else(unknown)
    }

    pub fn keep(&self, handle: Handle) {
        let mut state = self.driver.lock();
        let before = state.handles.insert(self.name.clone(), handle);
        state.nameless.extend(before);
    }

    /// Writes an event of the handle that it makes.
    pub fn emit(&self, event: &str, fields: Value) {
        let count = {
            let mut state = self.driver.lock();
            let count = state.events.entry(self.name.clone()).or_default();
            *count += 1;
            *count
        };
        let Value::Object(mut line) = fields else { return };
        line.insert("ev".into(), event.into());
        line.insert("of".into(), self.name.clone().into());
        line.insert("n".into(), count.into());
        Driver::write(&Value::Object(line));
    }
}

/// Returns the keys of an object that are not null.
pub fn arguments(object: &Value) -> Map<String, Value> {
    let mut args = object.as_object().cloned().unwrap_or_default();
    args.retain(|_, value| !value.is_null());
    args
}
