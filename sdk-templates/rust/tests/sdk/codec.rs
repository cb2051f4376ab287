//! The codec against every golden vector, and against bytes that nobody should send.
#![allow(clippy::cast_possible_truncation, reason = "small numbers")]

use std::time::{Duration, Instant};

use fitzwire::Selector;
use fitzwire::testing::{CodecError, Form, RECORDS, RecordCodec, decode_refusal, push_record, split_records};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::Value;

use crate::support::read;
use crate::support::vectors::{bytes, reason, root, vectors};

/// Most records of a transport message in the vectors.
const RECORDS_MAX: u64 = 65_536;

fn all_vectors() -> Vec<Value> {
    let files = std::fs::read_dir(root("generated/vectors")).expect("the vectors are there");
    let names = files.map(|file| file.expect("it can be read").file_name().into_string().expect("it is a text"));
    names.filter(|name| name != "routes.json").flat_map(|name| vectors(&name, "vectors")).collect()
}

/// What is wrong, in the words of the vectors.
fn class(error: CodecError) -> String {
    error.problem.replace("too large", "over bound").replace(' ', "_")
}

/// The record that one end reads for a type, if it knows one.
fn known(kind: u16, up: bool) -> Option<&'static RecordCodec> {
    RECORDS.iter().find(|record| record.kind == kind && record.to_broker == up)
}

/// Reads a record as a client does, or as a broker does. What is good and known is returned as it is written again.
fn read(record: &[u8], up: bool) -> Result<Option<Vec<u8>>, (String, usize)> {
    let records = split_records(record, 1).map_err(|error| (class(error), error.offset))?;
    let (kind, value) = records[0];
    let header = record.len() - value.len();
    let has = |form| RECORDS.iter().any(|one| one.kind == kind && one.form == form);
    let is_reply = !up && has(Form::Request) && !has(Form::Push); // a push may have the number of a request
    if is_reply && decode_refusal(value).is_some() {
        return Ok(None);
    }
    let Some(known) = known(kind, up) else {
        return match (is_reply, up) {
            (true, _) => Err(("bad_envelope".to_owned(), header)),
            (_, true) => Err(("unknown_type".to_owned(), 0)),
            _ => Ok(None), // W-05
        };
    };
    match (known.copy)(value) {
        Ok(copy) => {
            let mut again = Vec::new();
            push_record(&mut again, kind, &copy);
            Ok(Some(again))
        }
        // It was read, and is larger than a sender may make it (W-13).
        Err(error) if error.problem == "too large" && error.offset > value.len() => Ok(None),
        Err(error) => {
            let envelope = known.form == Form::Reply && error.problem == "bad constant" && error.offset == 0;
            let class = if envelope { "bad_envelope".to_owned() } else { class(error) };
            Err((class, header + error.offset))
        }
    }
}

/// Checks that the grammar refuses the route at the offset of a vector. The codec leaves it to who sends a request.
fn check_grammar(vector: &Value, raw: &[u8]) {
    let start = vector["offset"].as_u64().expect("it has one") as usize + 4;
    let length = u32::from_be_bytes(raw[start - 4..start].try_into().expect("it has a length")) as usize;
    let text = std::str::from_utf8(&raw[start..start + length]).expect("it is a text");
    let reason = reason(vector).expect("it has one");
    match text.parse::<Selector>() {
        Ok(selector) => assert!(reason == "wildcard_not_allowed: " && selector.as_str().contains('*'), "{vector}"),
        Err(error) => assert!(error.text().starts_with(&reason), "{vector}: {error}"),
    }
}

#[test]
fn every_golden_vector_is_read_as_the_specification_says() {
    let (mut accepted, mut rejected, mut canonical) = (0, 0, 0);
    for vector in all_vectors().iter().filter(|vector| vector["unit"] == "record") {
        let raw = bytes(&vector["bytes"]);
        if vector["class"] == "bad_route" && !["too_long", "invalid_utf8"].iter().any(|one| vector["reason"] == *one) {
            check_grammar(vector, &raw);
            continue;
        }
        let result = read(&raw, vector["dir"] == "up");
        if vector["verdict"] == "accept" {
            let again = result.unwrap_or_else(|problem| panic!("{vector}: {problem:?}"));
            accepted += 1;
            if vector["canonical"] == true
                && let Some(again) = again
            {
                assert_eq!(again, raw, "{vector}");
                canonical += 1;
            }
        } else {
            let (class, offset) = result.expect_err("it is to be rejected");
            assert_eq!(
                (class.as_str(), offset as u64),
                (vector["class"].as_str().unwrap(), vector["offset"].as_u64().unwrap()),
                "{vector}"
            );
            rejected += 1;
        }
    }
    assert!(accepted > 100 && rejected > 100 && canonical > 50, "{accepted} {rejected} {canonical}");
}

#[test]
fn every_transport_message_is_split_as_the_specification_says() {
    let mut seen = 0;
    for vector in all_vectors().iter().filter(|vector| vector["unit"] == "message") {
        let raw = bytes(&vector["bytes"]);
        let split = split_records(&raw, RECORDS_MAX);
        if vector["verdict"] == "accept" {
            assert!(split.is_ok(), "{vector}");
        } else if vector["class"] == "bad_frame" && vector["name"] != "too_many_records" && raw.len() < 1000 {
            let error = split.expect_err("it is to be rejected");
            assert_eq!(
                (class(error).as_str(), error.offset as u64),
                ("bad_frame", vector["offset"].as_u64().unwrap()),
                "{vector}"
            );
        }
        seen += 1;
    }
    assert!(seen > 0);
}

/// Runs a property for `FITZ_FUZZ_SECONDS`.
fn check<S: Strategy>(strategy: &S, property: impl Fn(S::Value) -> Result<(), TestCaseError>) {
    let seconds = std::env::var("FITZ_FUZZ_SECONDS").map_or(1, |text| text.parse().expect("it is a number"));
    let end = Instant::now() + Duration::from_secs(seconds);
    let first: Option<u64> = std::env::var("FITZ_TEST_SEED").ok().map(|text| text.parse().expect("it is a number"));
    for round in (0..).take_while(|_| Instant::now() < end) {
        let rng_seed = first.map_or(RngSeed::Random, |seed| RngSeed::Fixed(seed + round));
        let config = Config { cases: 256, failure_persistence: None, rng_seed, ..Config::default() };
        let mut runner = TestRunner::new(config);
        runner.run(strategy, &property).unwrap_or_else(|error| panic!("{error}"));
    }
}

#[test]
fn bytes_that_are_random_changed_or_cut_off_do_no_harm() {
    let small: Vec<Vec<u8>> = all_vectors()
        .iter()
        .map(|vector| bytes(&vector["bytes"]))
        .filter(|bytes| (1..=300).contains(&bytes.len()))
        .collect();
    let changed =
        (proptest::sample::select(small), 0..300usize, proptest::collection::vec((0..300usize, any::<u8>()), 0..4))
            .prop_map(|(mut bytes, size, changes)| {
                bytes.truncate(size.max(5));
                for (at, byte) in changes {
                    if let Some(place) = bytes.get_mut(at) {
                        *place = byte;
                    }
                }
                bytes
            });
    let random = proptest::collection::vec(any::<u8>(), 0..300);
    check(&prop_oneof![random, changed], |bytes| {
        read::all(&bytes);
        Ok(())
    });
}
