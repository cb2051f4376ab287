//! The grammar of routes against every golden vector.

use serde_json::Value;

use crate::base::pattern::{Grammar, Pattern, parse_route, parse_selector};
use crate::generated::routes;
use crate::support::vectors::{bytes, reason, vectors};

fn grammar(vector: &Value) -> &'static Grammar {
    routes::ALL.iter().find(|grammar| grammar.scheme == vector["scheme"]).expect("the scheme is known")
}

fn text<'v>(vector: &'v Value, name: &str) -> &'v str {
    vector[name].as_str().expect("it is a text")
}

#[test]
fn every_text_is_read_as_the_specification_says() {
    let mut read = 0;
    for vector in vectors("routes.json", "texts") {
        let Ok(text) = String::from_utf8(bytes(&vector["text"])) else { continue }; // it is no text of Rust
        let result = if vector["use"] == "route" {
            parse_route(grammar(&vector), &text).map(|_| false)
        } else {
            parse_selector(grammar(&vector), &text).map(|pattern| pattern.exact())
        };
        match (result, reason(&vector)) {
            (Err(error), Some(reason)) => assert!(error.to_string().starts_with(&reason), "{vector}: {error}"),
            (Ok(exact), None) => assert!(vector["use"] == "route" || exact == (vector["exact"] == true), "{vector}"),
            (result, _) => panic!("{vector}: {result:?}"),
        }
        read += 1;
    }
    assert!(read > 0);
}

#[test]
fn every_pattern_matches_what_the_specification_says() {
    let vectors = vectors("routes.json", "matches");
    for vector in &vectors {
        let pattern = parse_selector(grammar(vector), text(vector, "pattern")).expect("it is a selector");
        let route = parse_route(grammar(vector), text(vector, "route")).expect("it is a route");
        assert_eq!(pattern.matches(&route), vector["matches"] == true, "{vector}");
    }
    assert!(!vectors.is_empty(), "there are no vectors");
}

#[test]
fn every_pattern_contains_what_the_specification_says() {
    let vectors = vectors("routes.json", "containment");
    for vector in &vectors {
        let request = parse_selector(grammar(vector), text(vector, "request")).expect("it is a selector");
        // The vectors are about permissions, which may have segments and shapes that no selector has. One of
        // another depth matches nothing, so that it contains nothing.
        let grant = Pattern { grammar: grammar(vector), text: text(vector, "grant").to_owned() };
        let deep = parse_selector(grammar(vector), text(vector, "grant"))
            .is_err_and(|error| error.to_string().starts_with("depth: "));
        assert_eq!(!deep && grant.contains(&request), vector["contained"] == true, "{vector}");
    }
    assert!(!vectors.is_empty(), "there are no vectors");
}
