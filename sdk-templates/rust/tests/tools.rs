//! What cargo has to say about the source, with each feature alone too.

#[path = "support/cargo.rs"]
mod cargo;

use std::path::Path;

fn cargo(arguments: &str) {
    let status = cargo::cargo(Path::new("."), arguments).status().expect("it runs this test");
    assert!(status.success(), "cargo {arguments}");
}

#[test]
fn the_source_is_formatted() {
    cargo("fmt --check");
    cargo("fmt --check --manifest-path driver/Cargo.toml");
    cargo("fmt --check --manifest-path fuzz/Cargo.toml");
    cargo("fmt --check --manifest-path ../../tools/peers/jobs/rust/Cargo.toml");
}

#[test]
fn clippy_has_no_warning() {
    cargo("clippy --quiet --locked --all-features --all-targets -- -D warnings");
    for features in
        ["--no-default-features", "--no-default-features --features ws", "--no-default-features --features rustls"]
    {
        cargo(&format!("clippy --quiet --locked {features} -- -D warnings"));
    }
    cargo("clippy --quiet --locked --manifest-path driver/Cargo.toml --all-targets -- -D warnings");
}
