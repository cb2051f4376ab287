//! Prints the API of a package in the form of internal/dev/cmd/sdkparity: fitz-api-rust CRATE
//!
//! Declarations are read from the pages of rustdoc, whose JSON needs a nightly compiler. It fails if a page cites a
//! rule of the protocol by its ID, which means nothing to users.

use std::fs;
use std::path::Path;
use std::process::Command;

type Done = Result<(), Box<dyn std::error::Error>>;

fn main() -> Done {
    let archive = std::env::args().nth(1).ok_or("want the file of a crate")?;
    let target = std::env::current_exe()?.ancestors().nth(2).ok_or("not built by cargo")?.to_owned();
    let folder = target.join("api");
    let pages = target.join("doc/fitzwire");
    for old in [&folder, &pages].into_iter().filter(|old| old.exists()) {
        fs::remove_dir_all(old)?;
    }
    fs::create_dir_all(&folder)?;
    run(Command::new("tar").args(["-xmf", &archive, "--strip-components=1", "-C"]).arg(&folder))?;
    let cargo = |arguments: &str| {
        let mut command = Command::new("cargo");
        command.current_dir(&folder).env("CARGO_TARGET_DIR", &target).args(arguments.split(' '));
        // With these, cargo would build some packages of others anew.
        for (name, _) in std::env::vars() {
            if name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") {
                command.env_remove(name);
            }
        }
        // Without a profile of its own, cargo would take this build for that of the plain source.
        run(command.args(["--config", "profile.dev.package.fitzwire.debug=false"]))
    };
    cargo("doc --no-deps --all-features --lib")?;
    for link in fs::read_to_string(pages.join("all.html"))?.split("<li><a href=\"").skip(1) {
        let file = between(link, "", "\"");
        if !file.starts_with('#') {
            declarations(file, &fs::read_to_string(pages.join(file))?);
        }
    }
    let cited = cited_rules(&pages)?;
    if !cited.is_empty() {
        return Err(format!("the public documentation cites rules:\n{}", cited.join("\n")).into());
    }
    add_probe(&folder)?;
    cargo("run --example probe")
}

fn run(command: &mut Command) -> Done {
    if command.status()?.success() { Ok(()) } else { Err(format!("{command:?} failed").into()) }
}

/// Returns what is behind the first `from`, up to the next `to` or the end.
fn between<'a>(text: &'a str, from: &str, to: &str) -> &'a str {
    text.split_once(from).and_then(|(_, rest)| rest.split(to).next()).unwrap_or_default()
}

/// Returns HTML as one line of text.
fn plain(html: &str) -> String {
    let text: String = html.replace("<div", " <div").split(['<', '>']).step_by(2).collect();
    let text = text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&").replace('ⓘ', "");
    text.split_whitespace().collect::<Vec<_>>().join(" ").replace("( ", "(").replace(", )", ")")
}

/// Returns the rule IDs, such as Q-31, in the pages of a folder and its subfolders, each with its page.
fn cited_rules(folder: &Path) -> std::io::Result<Vec<String>> {
    let mut cited = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            cited.extend(cited_rules(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "html") {
            let text = plain(between(&fs::read_to_string(&path)?, "<main>", "id=\"blanket-implementations\""));
            let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '-');
            cited.extend(words.filter(|word| is_rule_id(word)).map(|id| format!("{}: {id}", path.display())));
        }
    }
    Ok(cited)
}

/// Whether a word is one or two capitals, a hyphen and a number. Names such as UTF-8 and SHA-256 have more letters.
fn is_rule_id(word: &str) -> bool {
    let Some((prefix, number)) = word.split_once('-') else { return false };
    matches!(prefix.len(), 1 | 2) && prefix.bytes().all(|c| c.is_ascii_uppercase()) && number.parse::<u16>().is_ok()
}

/// Prints what the page of one item declares.
fn declarations(file: &str, page: &str) {
    let name = between(file, ".", ".");
    let line = |kind: &str, member: &str, detail: &str| match file.rsplit_once('/') {
        Some((module, _)) => println!("other\t{module}.{name}{member}\t{detail}"),
        None => println!("{kind}\t{name}{member}\t{detail}"),
    };
    let whole = plain(between(page, "item-decl\">", "</pre>"));
    // Where programs can name all fields or variants, one more is a change of the type.
    let open = whole.contains("non_exhaustive") || whole.contains("private field");
    let head = if open { between(between(&whole, "", " {"), "", "(") } else { &whole };
    // The value of a constant, such as the version, is no part of its signature.
    let head = if file.contains("constant.") { between(head, "", " = ") } else { head };
    line(if file.starts_with("fn.") { "member" } else { "type" }, "", head);
    for section in between(page, "", "id=\"blanket-implementations\"").split(" id=\"") {
        let id = between(section, "", "\"");
        let member = format!(".{}", between(id, ".", "-"));
        let header = plain(between(section, "code-header\">", "</h"));
        // Through Deref a type has methods of the standard library, whose signatures change with the compiler.
        let from_std = between(section, "", "code-header").contains("//doc.rust-lang.org/");
        match id.split(['.', '-']).next() {
            Some("method") if from_std => {}
            Some("method" | "associatedconstant") if header.starts_with("pub ") => line("member", &member, &header),
            Some("structfield") => line("member", &member, &plain(between(section, "<code>", "</code>"))),
            Some("variant") if id.contains(".field") => {
                line("other", &member, &plain(between(section, "<code>", "</code>")));
            }
            Some("variant") => line("value", &member, &header),
            // Not the traits that a type lacks, nor those that come and go with the compiler.
            Some("impl")
                if id.contains("-for-")
                    && !["!", "Freeze", "Unsafe", "Structural"].iter().any(|no| header.contains(no)) =>
            {
                line("other", "", &header);
            }
            _ => {}
        }
    }
}

/// Adds an example to the crate that prints what only code inside of it can see.
fn add_probe(folder: &Path) -> Done {
    let append = |name: &str, text: &str| fs::write(folder.join(name), fs::read_to_string(folder.join(name))? + text);
    let constants: String = fs::read_to_string(folder.join("src/generated/defaults.rs"))?
        .split("\npub const ")
        .skip(1)
        .map(|rest| format!("(\"{0}\", &crate::generated::defaults::{0}),", between(rest, "", ":")))
        .collect();
    fs::write(folder.join("src/constants.rs"), format!("&[{constants}]"))?;
    fs::write(folder.join("src/probe.rs"), include_str!("probe.rs"))?;
    fs::write(folder.join("examples/probe.rs"), "//! Probe.\nfn main() { fitzwire::probe::print() }")?;
    append("src/lib.rs", "pub mod probe;")?;
    Ok(append("Cargo.toml", "\n[[example]]\nname = \"probe\"\n")?)
}
