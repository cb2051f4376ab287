//! Checks that the generated types keep what their contract lacks.

use fitzwire::typed::{self, Codec, contract};
use serde::{Deserialize, Serialize};

use crate::generated::probe::{All, Card, Move, Pay};

/// Numbers that no 64-bit type holds, in an order that sorting would change.
const NEW: &str = r#""z":0.10000000000000000000001,"a":[18446744073709551617,null,{"b":"\" "}]"#;

/// A program's own type, for which serde buffers the contract's.
#[derive(Serialize, Deserialize)]
#[serde(tag = "is")]
enum Envelope {
    One { all: All },
}

pub fn check() {
    survive_changes_at_every_depth();
    leave_comparing_and_printing_alone();
    survive_other_readers();
    reject_wrong_tags_and_deep_variants();
}

fn read(body: &str) -> All {
    contract::Json.decode(body.as_bytes()).expect(body)
}

fn write(value: &All) -> String {
    String::from_utf8(contract::Json.encode(value).expect("a body")).expect("text")
}

fn survive_changes_at_every_depth() {
    let card = format!(r#"{{"kind":"card","last4":"1",{NEW}}}"#);
    let moved = format!(r#"{{"by":"x","type":"down",{NEW}}}"#);
    let child = format!(r#"{{"from":"c","tags":[],{NEW}}}"#);
    let rest = format!(
        r#""tags":[],"pay":{card},"cards":[{card}],"move":{moved},"children":[{child}],{NEW}}}"#
    );
    for start in [
        r#"{"from":"a","id":"b","#,
        r#"{"z":1,"from":"","from":"a","#,
    ] {
        let old = read(&format!("{start}{rest}").replace(",null,", ",\n null ,"));
        assert!(matches!(&old.move_, Some(Move::Unknown(new)) if new.tag() == "down"));
        let changed = All {
            from: "new".into(),
            id: None,
            ..old.clone()
        };
        assert_eq!(write(&changed), format!(r#"{{"from":"new",{rest}"#));
    }
}

fn leave_comparing_and_printing_alone() {
    let body = format!(r#"{{"kind":"card","last4":"",{NEW}}}"#);
    let card: Card = typed::Json.decode(body.as_bytes()).expect("a card");
    assert_eq!(card, Card::default());
    assert_eq!(format!("{card:?}"), r#"Card { last4: "", limit: None }"#);
}

fn survive_other_readers() {
    let all = r#"{"from":"a","tags":[],"pay":{"kind":"cash","n":[1]},"n":9007199254740993}"#;
    let body = format!(r#"{{"is":"One","all":{all}}}"#);
    let envelope: Envelope = serde_json::from_str(&body).expect("an envelope");
    assert_eq!(serde_json::to_string(&envelope).expect("a body"), body);
    let tree: serde_json::Value = serde_json::from_str(all).expect("a tree");
    let value: All = serde_json::from_value(tree.clone()).expect("a value");
    assert_eq!(serde_json::to_value(value).expect("a tree"), tree);
}

fn reject_wrong_tags_and_deep_variants() {
    let (open, close) = ("[".repeat(200), "]".repeat(200));
    let deep = format!(r#"{{"kind":"cash","a":{open}{close}}}"#);
    for (body, problem) in [
        (r#"{"last4":"1"}"#, "missing field `kind`"),
        (r#"{"kind":"card"}"#, "missing field `last4`"),
        (r#"{"kind":1}"#, "invalid type: integer, expected a string"),
        (r#"{"kind":"coin"}"#, "unknown variant, expected `card`"),
        (&deep, "recursion limit exceeded"),
    ] {
        let decoded: Result<Pay, _> = typed::Json.decode(body.as_bytes());
        let error = decoded.expect_err(body).to_string();
        assert!(error.starts_with(problem), "{body}: {error}");
    }
}
