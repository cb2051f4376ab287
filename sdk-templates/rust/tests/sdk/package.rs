//! The package as users get it, against a real broker.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use crate::support::cargo;
use crate::support::fitzd::{BINARY, Fitzd, run};

/// Runs cargo, with the packages that are built for the tests.
fn cargo(folder: &Path, broker: &Fitzd, arguments: &str) -> String {
    let built = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("..");
    let mut command = cargo::cargo(folder, arguments);
    // Without a profile of its own, cargo would take the build of the plain source for that of the package.
    command.args(["--config", "profile.dev.package.fitzwire.codegen-units=8"]);
    command.env("FITZ_BROKER_BINARY", &*BINARY);
    run(command.env("CARGO_TARGET_DIR", built).env("FITZ_URL", &broker.url).env("RUSTDOCFLAGS", "-D warnings"))
}

/// Packs and unpacks the crate. Returns the folder of the test, that of the crate in it, and a broker.
fn unpack() -> (PathBuf, PathBuf, Fitzd) {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("package");
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("quick/src")).expect("it is a folder");
    let broker = Fitzd::start(&[]);
    let generated = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../generated/rust");
    run(Command::new("cp").arg("-r").args([&generated, &folder.join("source")]));
    // The versions that are tested and built already, not whatever was published a moment ago.
    for project in ["source", "quick"] {
        fs::copy("Cargo.lock", folder.join(project).join("Cargo.lock")).expect("it is a folder");
    }
    cargo(&folder.join("source"), &broker, "package --quiet --no-verify --allow-dirty");
    let packed = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("../package");
    let version = env!("CARGO_PKG_VERSION");
    let archive = packed.join(format!("fitzwire-{version}.crate"));
    run(Command::new("tar").current_dir(&folder).arg("xmf").arg(archive));
    let package = folder.join(format!("fitzwire-{version}"));
    (folder, package, broker)
}

/// The tests share a folder.
static FOLDER: Mutex<()> = Mutex::new(());

#[test]
fn the_package_passes_its_doc_tests() {
    let _folder = FOLDER.lock();
    let (_, package, broker) = unpack();
    let readme = fs::read_to_string(package.join("README.md")).expect("it is in the package");
    // The worker runs until a signal, so the tests of signals run it.
    let (_, worker) = include_str!("../../examples/worker.rs").split_once("\n\n").expect("it has a comment");
    let others = readme.replace(&format!("```rust,no_run\n{worker}```"), "");
    assert!(!others.contains("```rust,"), "a program of the README is not run");
    cargo(&package, &broker, "test --doc --all-features --quiet");
    cargo(&package, &broker, "doc --no-deps --all-features --quiet");
}

#[test]
#[ignore = "it builds the crate twice more, with other features; ./task test:full runs it"]
fn the_package_works_in_an_empty_project_and_its_examples_run() {
    let _folder = FOLDER.lock();
    let (folder, package, broker) = unpack();
    let version = env!("CARGO_PKG_VERSION");

    // The first program of the README, in an empty project.
    let readme = fs::read_to_string(package.join("README.md")).expect("it is in the package");
    let quick = readme.split("```rust\n").nth(1).and_then(|rest| rest.split("```").next()).expect("it has a program");
    fs::write(folder.join("quick/src/main.rs"), quick).expect("it is a folder");
    let manifest = format!(
        "[package]\nname = \"quick\"\nedition = \"2024\"\n[workspace]\n[dependencies]\n\
         fitzwire = {{ path = \"../fitzwire-{version}\" }}\n\
         anyhow = \"1\"\nserde = {{ version = \"1\", features = [\"derive\"] }}\n\
         tokio = {{ version = \"1\", features = [\"macros\", \"rt-multi-thread\"] }}\n\
         [profile.dev]\ndebug = \"line-tables-only\"\n"
    );
    fs::write(folder.join("quick/Cargo.toml"), manifest).expect("it is a folder");
    let output = cargo(&folder.join("quick"), &broker, "run --quiet");
    assert!(output.starts_with("completed, total 6"), "{output}");

    // That project has the default features, and QUIC is not among them.
    let mut quick = Command::new(PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("../debug/quick"));
    let failed = quick.env("FITZ_URL", "fitzs://127.0.0.1:1,quic://127.0.0.1:1").output().expect("it was built");
    let error = String::from_utf8_lossy(&failed.stderr);
    assert!(!failed.status.success() && error.contains("quic:// needs the feature"), "{error}");

    let spans = cargo(&package, &broker, "run --quiet --all-features --example telemetry");
    for part in [
        "Name         : fitz.queue.send",
        "Kind         : Producer",
        "messaging.operation.name: String(Owned(\"queue.process",
    ] {
        assert!(spans.contains(part), "{part} is missing in {spans}");
    }
    cargo(&package, &broker, "build --quiet --all-features --examples");
    let built = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("../debug/examples/leader");
    let mut leader = Command::new(built);
    let mut leader = leader.env("FITZ_URL", &broker.url).stdout(Stdio::piped()).spawn().expect("it was built");
    let mut line = String::new();
    let read = BufReader::new(leader.stdout.take().expect("it is a pipe")).read_line(&mut line);
    let _ = leader.kill();
    let _ = leader.wait();
    assert!(read.is_ok() && line.starts_with("leading with token "), "{line}");
}
