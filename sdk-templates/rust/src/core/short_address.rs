//! Turns an address as people write it, such as `localhost:4191`, into URLs (W-25).

use crate::base::error::{Error, invalid};
use crate::generated::defaults::{SCHEME, TCP_PORT, WEBSOCKET_PORT};

const QUOTES: [(char, char); 4] = [('"', '"'), ('\'', '\''), ('“', '”'), ('‘', '’')];

fn is_invisible(c: char) -> bool {
    c.is_whitespace()
        || matches!(c, '\u{1a}' | '\u{ad}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}')
        || matches!(c, '\u{2060}'..='\u{2064}' | '\u{2066}'..='\u{206f}' | '\u{feff}')
}

/// Removes the white space, the invisible characters and one pair of quotes around an address. Environment files and
/// cmd.exe leave them.
pub(super) fn clean(text: &str) -> &str {
    let text = text.trim_matches(is_invisible);
    let unquoted = |(open, close)| text.strip_prefix(open)?.strip_suffix(close).filter(|inner| !inner.contains(close));
    QUOTES.into_iter().find_map(unquoted).map_or(text, |inner| inner.trim_matches(is_invisible))
}

/// Returns a short address, or a list of them, as URLs. A text that has a scheme is only cleaned.
pub(super) fn complete(text: &str, tls: bool) -> Result<String, Error> {
    let text = clean(text);
    if let Some((scheme, path)) = text.split_once(":/")
        && scheme.eq_ignore_ascii_case("unix")
        && !path.starts_with('/')
    {
        return Ok(format!("unix:///{path}"));
    }
    match text.split_once("://") {
        Some((first, _)) if first.contains(',') => return Err(no_scheme()),
        Some(_) => return Ok(text.to_owned()),
        None => {}
    }
    let (mut urls, mut in_path) = (Vec::new(), false);
    for piece in text.split(',') {
        if let Some(url) = url_of(clean(piece), tls) {
            urls.push(url);
            in_path = piece.contains('/');
        } else if in_path {
            urls.push(piece.to_owned());
        } else {
            let examples = format!("{SCHEME}://broker or broker:{TCP_PORT}");
            return Err(invalid(format!("address: expected a URL or HOST:PORT, such as {examples}")));
        }
    }
    Ok(urls.join(","))
}

pub(super) fn no_scheme() -> Error {
    invalid("address: each address of a list needs its scheme")
}

/// Returns the URL of `HOST[:PORT][/PATH]`. It rejects a bare word, which could be a misplaced secret and must not
/// reach a DNS server.
fn url_of(text: &str, tls: bool) -> Option<String> {
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|digit| digit.is_ascii_digit());
    let (server, path) = text.split_at(text.find('/').unwrap_or(text.len()));
    let (host, port) = server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, ""));
    let ipv6 = host.len() > 2 && host.starts_with('[') && host.find(']') == Some(host.len() - 1);
    let ipv4 = host.split('.').count() == 4 && host.split('.').all(is_number);
    let host_fits = ipv6 || !host.contains(|c: char| ":?#@[]".contains(c) || c.is_whitespace());
    let port_fits = is_number(port) || port.is_empty() && (ipv6 || ipv4 || host.eq_ignore_ascii_case("localhost"));
    let scheme = if path.len() > 1 || port == WEBSOCKET_PORT.to_string() { "ws" } else { SCHEME };
    let (secure, default_host) = (if tls { "s" } else { "" }, if host.is_empty() { "localhost" } else { "" });
    (host_fits && port_fits).then(|| format!("{scheme}{secure}://{default_host}{text}"))
}
