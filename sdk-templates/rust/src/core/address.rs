use super::short_address::{complete, no_scheme};
use crate::base::error::{Error, invalid};
use crate::generated::defaults::{SCHEME, TCP_PORT, WEBSOCKET_PATH, WEBSOCKET_PORT};

/// Begins a pinned key.
pub(super) const PIN_PREFIX: &str = "sha256:";
const PIN_DIGITS: usize = 64;
/// The longest path of a Unix socket, in bytes.
const SOCKET_PATH_MAX: usize = if cfg!(any(target_os = "linux", target_os = "android", windows)) { 107 } else { 103 };
const PIPE_PREFIX: &str = r"\\.\pipe\";
const PIPE_NAME_MAX: usize = 256 - PIPE_PREFIX.len();

/// Where a broker is reached.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools, reason = "they are what the scheme says")]
pub(crate) struct Address {
    pub(super) websocket: bool,
    pub(super) tls: bool,
    pub(super) quic: bool,
    pub unix: bool,
    pub(super) pipe: bool,
    /// The SHA-256 of the broker's public key, in lower-case hex.
    #[cfg_attr(not(feature = "rustls"), allow(dead_code, reason = "only TLS has one"))]
    pub pin: Option<String>,
    /// Without the brackets of an IPv6 address. For a Unix socket or named pipe, its path.
    pub(super) host: String,
    pub port: u16,
    #[cfg_attr(not(feature = "ws"), allow(dead_code, reason = "only a WebSocket has one"))]
    pub path: String,
}

impl Address {
    /// Reads one or more addresses. A comma separates two only if a scheme follows it. An address cannot have a
    /// query, so a URL inside one is an error, and never a further member. `tls` applies to short addresses.
    pub(super) fn parse_list(text: &str, tls: bool) -> Result<Vec<Self>, Error> {
        let text = &complete(text, tls)?;
        let (mut list, mut start) = (Vec::new(), 0);
        for (comma, _) in text.match_indices(',') {
            let rest = text[comma + 1..].trim_start_matches(' ');
            let after_scheme = rest.trim_start_matches(|c: char| c.is_ascii_alphabetic());
            if after_scheme.len() < rest.len() && after_scheme.starts_with("://") {
                list.push(Self::parse(&text[start..comma])?);
                start = text.len() - rest.len();
            }
        }
        list.push(Self::parse(&text[start..])?);
        if list.iter().any(|address| address.tls != list[0].tls) {
            return Err(invalid("address: a list must not mix addresses with and without TLS"));
        }
        Ok(list)
    }

    /// Reads an address. Nothing of a bad one is in the error, because people put secrets into addresses.
    fn parse(text: &str) -> Result<Self, Error> {
        let (scheme, rest) = text.split_once("://").ok_or_else(|| invalid("address: not a URL"))?;
        let scheme = scheme.to_ascii_lowercase();
        let (websocket, tls) = match scheme.as_str() {
            SCHEME | "tcp" | "unix" | "pipe" => (false, false),
            "tls" | "quic" => (false, true),
            secured if secured.strip_suffix('s') == Some(SCHEME) => (false, true),
            "ws" => (true, false),
            "wss" => (true, true),
            _ => {
                let schemes = format!("{SCHEME}, tcp, ws, unix or pipe, or with TLS {SCHEME}s, tls, wss or quic");
                return Err(invalid(format!("address: the scheme must be {schemes}")));
            }
        };
        let (pin, rest) = split_pin(rest)?;
        if pin.is_some() && !tls {
            return Err(invalid("address: a pinned key needs TLS"));
        }
        if scheme == "unix" {
            return Ok(Self { unix: true, host: socket_path(rest)?, ..Self::default() });
        }
        if scheme == "pipe" {
            return Ok(Self { pipe: true, host: pipe_path(rest)?, ..Self::default() });
        }
        let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        if authority.contains(',') {
            return Err(no_scheme());
        }
        let strange = |c: char| "@?#\\".contains(c) || c.is_whitespace() || c.is_control();
        if rest.contains(strange) || (!websocket && path.len() > 1) {
            return Err(invalid("address: only scheme, host, port and the path of a WebSocket are allowed"));
        }
        let bracketed = authority.strip_prefix('[').and_then(|inner| inner.split_once(']'));
        let (host, port) = match bracketed {
            Some((host, port)) => (host, port),
            None => authority.split_at(authority.find(':').unwrap_or(authority.len())),
        };
        if host.is_empty() {
            return Err(invalid("address: no host"));
        }
        let port = match port {
            "" | ":" => Some(if websocket { WEBSOCKET_PORT } else { TCP_PORT }),
            given => given.strip_prefix(':').and_then(|digits| digits.parse().ok()).filter(|&port| port != 0),
        };
        // A URL escapes the percent sign before an IPv6 zone.
        let zoned = host.split_once("%25").filter(|(_, zone)| !zone.is_empty());
        Ok(Self {
            websocket,
            tls,
            quic: scheme == "quic",
            unix: false,
            pipe: false,
            pin,
            host: zoned.map_or_else(|| host.to_owned(), |(ip, zone)| format!("{ip}%{zone}")),
            port: port.ok_or_else(|| invalid("address: the port must be 1 to 65535"))?,
            path: if path.len() > 1 { path } else { WEBSOCKET_PATH }.to_owned(),
        })
    }

    /// Host and port, or the path of a Unix socket or named pipe.
    pub fn server(&self) -> String {
        let Self { host, port, .. } = self;
        if self.unix || self.pipe {
            return host.clone();
        }
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}

/// Separates a pinned key from the rest of an address without its scheme.
fn split_pin(text: &str) -> Result<(Option<String>, &str), Error> {
    let prefixed = text.split_at_checked(PIN_PREFIX.len()).filter(|(start, _)| start.eq_ignore_ascii_case(PIN_PREFIX));
    let pinned = prefixed.and_then(|(_, rest)| rest.split_once('@'));
    let Some((hash, rest)) = pinned.filter(|(hash, _)| !hash.contains('/')) else { return Ok((None, text)) };
    if hash.len() != PIN_DIGITS || !hash.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Err(invalid(format!("address: a pinned key is {PIN_PREFIX} and {PIN_DIGITS} hex digits")));
    }
    Ok((Some(hash.to_ascii_lowercase()), rest))
}

/// Reads what follows `unix://`.
fn socket_path(text: &str) -> Result<String, Error> {
    let absolute = text.len() > 1 && text.starts_with('/') && !text.contains(['?', '#']);
    let path = percent_decoded(text).filter(|path| absolute && !path.contains('\0'));
    let path = path.ok_or_else(|| invalid("address: a Unix socket is unix:///absolute/path"))?;
    match path.len() {
        0..=SOCKET_PATH_MAX => Ok(path),
        bytes => {
            Err(invalid(format!("address: the socket path has {bytes} bytes, and the limit is {SOCKET_PATH_MAX}")))
        }
    }
}

/// Reads what follows `pipe://`. Windows normalizes slashes and dots at the end, which could reach a file.
fn pipe_path(name: &str) -> Result<String, Error> {
    let is_word =
        |part: &str| !part.is_empty() && part.bytes().all(|c| c.is_ascii_alphanumeric() || b"_-".contains(&c));
    if name.len() <= PIPE_NAME_MAX && name.split('.').all(is_word) {
        return Ok(format!("{PIPE_PREFIX}{name}"));
    }
    let form = format!("1 to {PIPE_NAME_MAX} letters, digits, _ and -, and single dots between them");
    Err(invalid(format!("address: a named pipe is pipe://NAME, with {form}")))
}

/// Replaces each `%XX` with its byte. None: an escape is malformed, or the result is not UTF-8.
fn percent_decoded(text: &str) -> Option<String> {
    let mut pieces = text.split('%');
    let mut bytes = Vec::from(pieces.next()?);
    for piece in pieces {
        let (digits, rest) = piece.split_at_checked(2).filter(|_| !piece.starts_with('+'))?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.bytes());
    }
    String::from_utf8(bytes).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn describe(address: &Address) -> String {
        if address.pipe {
            return address.host.replace(PIPE_PREFIX, "pipe://");
        }
        let (scheme, path) = match (address.unix, address.websocket, address.tls) {
            (true, ..) => ("unix", ""),
            (_, true, tls) => (if tls { "wss" } else { "ws" }, address.path.as_str()),
            (_, false, tls) => (if tls { "tls" } else { "tcp" }, ""),
        };
        let pin = address.pin.as_ref().map_or_default(|pin| format!("{PIN_PREFIX}{pin}@"));
        format!("{scheme}://{pin}{}{path}", address.server())
    }

    /// W-25.
    #[test]
    fn addresses_mean_what_the_vectors_say() {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../../conformance/vectors/testdata/addresses.json");
        let vectors: Vec<serde_json::Value> = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
        assert!(!vectors.is_empty(), "there are no vectors");
        for vector in vectors {
            match Address::parse_list(vector["text"].as_str().unwrap(), vector["tls"] == true) {
                Ok(list) => assert_eq!(vector["means"], list.iter().map(describe).collect::<serde_json::Value>()),
                Err(error) => {
                    let expected = vector["error"].as_str().is_some_and(|part| error.text().contains(part));
                    assert!(expected && !error.text().contains("secret"), "{vector}: {error}");
                }
            }
        }
    }
}
