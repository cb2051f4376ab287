//! The JSON codec, against the vectors that all SDKs share.

use std::collections::BTreeMap;
use std::time::SystemTime;

use chrono::{DateTime, Utc};
use fitzwire::typed::{Bytes, Codec, Json};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::support::vectors::{bytes, root};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Sample {
    text: String,
    signed: i64,
    unsigned: u64,
    at: DateTime<Utc>,
    data: Bytes,
    note: Option<String>,
    real: f64,
}

fn read(name: &str) -> String {
    std::fs::read_to_string(root("conformance/vectors/testdata/payloads").join(name)).unwrap()
}

fn cases(list: &str) -> Vec<Value> {
    let cases = serde_json::from_str::<Value>(&read("cases.json")).unwrap()[list].as_array().unwrap().clone();
    assert!(!cases.is_empty(), "there are no cases");
    cases
}

fn sample(value: &Value) -> Sample {
    let text = |name: &str| value[name].as_str().unwrap();
    Sample {
        text: text("text").to_owned(),
        signed: text("signed").parse().unwrap(),
        unsigned: text("unsigned").parse().unwrap(),
        at: DateTime::from_timestamp_millis(text("unix_ms").parse().unwrap()).unwrap(),
        data: bytes(&value["hex"]).into(),
        note: value["note"].as_str().map(str::to_owned),
        real: text("real").parse().unwrap(),
    }
}

/// Decodes a sample, and truncates its time to milliseconds.
fn decode(json: &str) -> Result<Sample, String> {
    let sample: Sample = Json.decode(json.as_bytes()).map_err(|error| error.to_string())?;
    Ok(Sample { at: DateTime::from_timestamp_millis(sample.at.timestamp_millis()).unwrap(), ..sample })
}

fn encode<T: Serialize + DeserializeOwned>(value: T) -> Result<String, String> {
    Json.encode(&value).map(|body| String::from_utf8(body).unwrap()).map_err(|error| error.to_string())
}

/// PL-02.
#[test]
fn it_writes_its_vectors() {
    let lines: String = cases("values").iter().map(|value| encode(sample(value)).unwrap() + "\n").collect();
    assert_eq!(lines, read("rust.jsonl"));
}

/// PL-03.
#[test]
fn it_reads_what_every_sdk_writes() {
    let expected: Vec<_> = cases("values").iter().map(sample).map(Ok).collect();
    for language in ["go", "typescript", "python", "rust", "dotnet"] {
        assert_eq!(read(&format!("{language}.jsonl")).lines().map(decode).collect::<Vec<_>>(), expected, "{language}");
    }
    for case in cases("accepted") {
        assert_eq!(decode(case["json"].as_str().unwrap()), Ok(sample(&case["value"])), "{}", case["why"]);
    }
}

/// PL-03, PL-04.
#[test]
fn a_rejected_body_names_its_field() {
    for case in cases("rejected") {
        let (error, field) = (decode(case["json"].as_str().unwrap()).unwrap_err(), case["field"].as_str().unwrap());
        assert!(field.is_empty() || error.starts_with(&format!("field {field}: ")), "{}: {error}", case["why"]);
    }
}

/// PL-04.
#[test]
fn an_error_has_the_path_and_not_the_value() {
    #[derive(Debug, Serialize, Deserialize)]
    enum Size {
        Small,
        Grams(u8),
    }
    for (size, expected) in [
        (json!("secret"), "field cups[1]: unknown variant, expected `Small` or `Grams`"),
        (json!({"Grams": "secret, expected secret"}), "field cups[1].Grams: invalid type: string, expected u8"),
        (json!({"Grams": 4711}), "field cups[1].Grams: invalid value: integer, expected u8"),
    ] {
        let body = json!({"cups": ["Small", size]}).to_string();
        let error = Codec::<BTreeMap<String, Vec<Size>>>::decode(&Json, body.as_bytes()).unwrap_err().to_string();
        assert!(error.starts_with(expected) && !error.contains("secret"), "{error}");
    }
}

/// PL-04.
#[test]
fn what_others_could_not_read_does_not_encode() {
    let nested = BTreeMap::from([("prices".to_owned(), vec![None, Some(f32::INFINITY)])]);
    assert_eq!(encode(nested).unwrap_err(), "field prices[1]: JSON has no NaN or infinity");
    assert_eq!(encode(f64::NAN).unwrap_err(), "JSON has no NaN or infinity");
    assert_eq!(encode(vec![DateTime::UNIX_EPOCH.naive_utc()]).unwrap_err(), "field [0]: the time has no zone");
    assert!(encode(SystemTime::UNIX_EPOCH).unwrap_err().contains("RFC 3339"));
    assert_eq!(encode("1970-01-01T00:00:00".to_owned()).unwrap(), r#""1970-01-01T00:00:00""#);
}
