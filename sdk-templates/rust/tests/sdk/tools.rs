//! What cargo has to say about the source, with each feature alone too.

use std::path::Path;

use crate::support::cargo;

fn cargo(arguments: &str) {
    let status = cargo::cargo(Path::new("."), arguments).status().expect("it runs this test");
    assert!(status.success(), "cargo {arguments}");
}

#[test]
fn the_source_is_formatted() {
    cargo("fmt --check --all");
    cargo("fmt --check --manifest-path fuzz/Cargo.toml");
    cargo("fmt --check --manifest-path ../../internal/dev/peers/jobs/rust/Cargo.toml");
}

#[test]
fn clippy_has_no_warning() {
    cargo("clippy --quiet --locked --workspace --all-features --all-targets -- -D warnings");
    for features in
        ["--no-default-features", "--no-default-features --features ws", "--no-default-features --features rustls"]
    {
        cargo(&format!("clippy --quiet --locked {features} -- -D warnings"));
    }
}
