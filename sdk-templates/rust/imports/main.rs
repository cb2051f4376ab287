//! Checks that each layer of the SDK uses only the layers below it: fitz-imports-rust SDK
//!
//! It reads tokens, so it also sees paths in expressions, in macros such as `select!`, and behind any `cfg`.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::ExitCode;

use proc_macro2::{Delimiter, TokenStream, TokenTree};

/// The modules of the crate's root, from the bottom up. Each may use only itself and earlier rows.
const LAYERS: &[&[&str]] = &[
    &["base"],
    &["core"],
    &["transfer"],
    &["durable"],
    &["lease", "notice", "rpc", "kv", "stream", "schedule"],
    &["commit"],
    &["queue"],
    &["shutdown"],
    &["client"],
    &["consume", "signals"],
    &["otel", "testing", "typed"],
    &["lib"],
];

fn row(layer: &str) -> Option<usize> {
    LAYERS.iter().position(|row| row.contains(&layer))
}

/// Returns the lowest layer that may use a generated module.
fn lowest_user(generated: &str) -> &'static str {
    match generated {
        "bounds" | "conventions" | "defaults" | "errors" | "names" | "registry" | "routes" | "session" => "base",
        "options" => "core",
        "methods" => "commit",
        "clients" => "client",
        "calls" | "driver" | "*" | "" => "testing",
        _ => "transfer", // the messages of a domain
    }
}

/// Whether a layer may use a path that starts at the crate's root. The root's own names belong to the top layer.
fn may_use(layer: &str, path: &[String]) -> bool {
    let segment = |index: usize| path.get(index).map_or("", String::as_str);
    match segment(0) {
        "generated" => row(layer) >= row(lowest_user(segment(1))),
        used => used == layer || row(used).or(row("lib")) < row(layer) || layer == "lib",
    }
}

fn main() -> Result<ExitCode, Box<dyn std::error::Error>> {
    let sdk = std::env::args().nth(1).ok_or("want the folder of the SDK")?;
    let mut problems = Vec::new();
    check_folder(&Path::new(&sdk).join("src"), &[], &mut problems)?;
    problems.sort();
    for problem in &problems {
        eprintln!("{problem}");
    }
    Ok(if problems.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn check_folder(
    folder: &Path,
    parent: &[String],
    problems: &mut Vec<String>,
) -> Result<(), Box<dyn std::error::Error>> {
    for entry in fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))? {
        let path = entry?.path();
        let stem = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let mut module = parent.to_vec();
        module.extend((stem != "mod").then_some(stem));
        let layer = module.first().cloned().unwrap_or_default();
        if layer == "generated" || path.is_file() && path.extension().is_none_or(|extension| extension != "rs") {
            continue;
        }
        if row(&layer).is_none() {
            problems.push(format!("{}: is in no layer", path.display()));
        } else if path.is_dir() {
            check_folder(&path, &module, problems)?;
        } else {
            let tokens = fs::read_to_string(&path)?.parse().map_err(|error| format!("{}: {error}", path.display()))?;
            let mut file = File { layer, ..File::default() };
            file.scan(tokens, &module);
            problems.extend(file.problems().map(|(line, text)| format!("{}:{line}: {text}", path.display())));
        }
    }
    Ok(())
}

/// What one file uses, with line numbers.
#[derive(Default)]
struct File {
    layer: String,
    /// Its paths into the crate, from the root.
    paths: Vec<(usize, Vec<String>)>,
    /// The names by which it knows items of other layers.
    foreign: BTreeSet<String>,
    /// The types that it has an `impl` without a trait for.
    extended: Vec<(usize, String)>,
}

impl File {
    fn problems(&self) -> impl Iterator<Item = (usize, String)> {
        let layer = &self.layer;
        let forbidden = self.paths.iter().filter(|(_, path)| !may_use(layer, path));
        let forbidden =
            forbidden.map(move |(line, path)| (*line, format!("{layer} may not use crate::{}", path.join("::"))));
        // A method needs no import, so a lower layer could call it unseen. Only the public entry points add any.
        let extended =
            self.extended.iter().filter(|(_, name)| self.foreign.contains(name) && row(layer) < row("client"));
        forbidden.chain(extended.map(move |(line, name)| (*line, format!("{layer} may not add methods to {name}"))))
    }

    fn scan(&mut self, tokens: TokenStream, module: &[String]) {
        let tokens: Vec<_> = tokens.into_iter().collect();
        for (index, token) in tokens.iter().enumerate() {
            let before = |count| index.checked_sub(count).map(|at| &tokens[at]);
            let line = token.span().start().line;
            match token {
                TokenTree::Group(_) if is_word(before(1), "pub") => {} // a visibility
                TokenTree::Group(group) if is_word(before(2), "mod") => {
                    self.scan(group.stream(), &[module, &[tokens[index - 1].to_string()]].concat());
                }
                TokenTree::Group(group) => self.scan(group.stream(), module),
                TokenTree::Ident(word) if word == "crate" || word == "super" && !is_word(before(3), "super") => {
                    self.follow(line, module.to_vec(), &tokens[index..]);
                }
                TokenTree::Ident(word) if word == "impl" && before(1).is_none_or(ends_item) => {
                    self.extended.extend(inherent_type(&tokens[index + 1..]).map(|name| (line, name)));
                }
                _ => {}
            }
        }
    }

    /// Notes the path at the start of some tokens, or each path of a `use` tree.
    fn follow(&mut self, line: usize, mut path: Vec<String>, tokens: &[TokenTree]) {
        match tokens.first() {
            Some(TokenTree::Group(group)) if group.delimiter() == Delimiter::Brace => {
                let tokens: Vec<_> = group.stream().into_iter().collect();
                for branch in tokens.split(|token| is_mark(token, ',')).filter(|branch| !branch.is_empty()) {
                    self.follow(line, path.clone(), branch);
                }
                return;
            }
            Some(TokenTree::Ident(word)) if word == "crate" => path.clear(),
            Some(TokenTree::Ident(word)) if word == "super" => _ = path.pop(),
            Some(TokenTree::Ident(word)) if word == "self" => {}
            segment => path.extend(segment.map(ToString::to_string)),
        }
        match tokens {
            [_, first, second, rest @ ..] if is_mark(first, ':') && is_mark(second, ':') => {
                self.follow(line, path, rest);
            }
            _ => {
                let alias = tokens.get(2).filter(|_| is_word(tokens.get(1), "as")).map(ToString::to_string);
                self.foreign.extend(alias.or(path.last().cloned()).filter(|_| path.first() != Some(&self.layer)));
                self.paths.push((line, path));
            }
        }
    }
}

/// Returns the name of the type in the header of an `impl`, unless it implements a trait.
fn inherent_type(header: &[TokenTree]) -> Option<String> {
    let (mut depth, mut name) = (0, None);
    for (index, token) in header.iter().enumerate() {
        match token {
            TokenTree::Group(body) if body.delimiter() == Delimiter::Brace => break,
            TokenTree::Ident(word) if word == "where" => break,
            TokenTree::Ident(word) if depth == 0 && word == "for" => return None,
            TokenTree::Ident(word) if depth == 0 => name = Some(word.to_string()),
            _ if is_mark(token, '<') => depth += 1,
            _ if is_mark(token, '>') && !is_mark(&header[index - 1], '-') => depth -= 1,
            _ => {}
        }
    }
    name
}

/// Whether an item can follow a token. Elsewhere `impl` begins a type.
fn ends_item(token: &TokenTree) -> bool {
    matches!(token, TokenTree::Group(_)) || is_mark(token, ';')
}

fn is_word(token: Option<&TokenTree>, word: &str) -> bool {
    matches!(token, Some(TokenTree::Ident(ident)) if ident == word)
}

fn is_mark(token: &TokenTree, mark: char) -> bool {
    matches!(token, TokenTree::Punct(punct) if punct.as_char() == mark)
}
