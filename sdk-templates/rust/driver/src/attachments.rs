//! The commands of sources and attachments.

use std::io::{self, Cursor};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, ready};

use fitzwire::Attachment;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;

use crate::call::Call;
use crate::commands::{client, mistake, unsupported};
use crate::driver::{Handle, lock};
use crate::failure::{Failure, Outcome};
use crate::values::hex;

type Reader = Pin<Box<dyn AsyncRead + Send>>;

/// The last bytes of a source that was held, and the message with which it then fails.
type End = (Vec<u8>, Option<String>);

/// A source until a command takes it, and the way to end it.
pub struct Source {
    reader: Option<Reader>,
    end: Option<oneshot::Sender<End>>,
}

/// Yields nothing until `source.end`.
struct Held {
    end: Option<oneshot::Receiver<End>>,
    last: Cursor<Vec<u8>>,
    fail: Option<String>,
}

impl AsyncRead for Held {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if let Some(end) = &mut self.end {
            let (last, fail) = ready!(Pin::new(end).poll(context)).unwrap_or_default();
            *self = Self { end: None, last: Cursor::new(last), fail };
        }
        let before = out.filled().len();
        ready!(Pin::new(&mut self.last).poll_read(context, out))?;
        let failure = self.fail.take_if(|_| out.filled().len() == before);
        Poll::Ready(failure.map_or(Ok(()), |text| Err(io::Error::other(text))))
    }
}

/// Counts what is written to it, and keeps it unless it discards.
#[derive(Clone, Default)]
pub struct Sink {
    written: Arc<Mutex<(usize, Vec<u8>)>>,
    discards: bool,
}

impl Sink {
    pub fn hex(&self) -> String {
        hex(&lock(&self.written).1)
    }
}

impl AsyncWrite for Sink {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let (size, kept) = &mut *lock(&self.written);
        *size += bytes.len();
        if !self.discards {
            kept.extend(bytes);
        }
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Returns the argument `attachment`.
pub fn attachment(call: &Call) -> Result<Option<Attachment>, Failure> {
    let Some(given) = call.args.get("attachment").map(|given| call.nested(given)) else { return Ok(None) };
    Ok(Some(Attachment::new(given.word("id"), given.number("size")?.unwrap_or_default())?))
}

/// Adds an attachment to a result, if there is one.
pub fn with(mut written: Value, attachment: Option<Attachment>) -> Value {
    if let Some(attachment) = attachment {
        written["attachment"] = json!({ "id": attachment.id(), "size": attachment.size() });
    }
    written
}

/// Takes the source that the argument `source` names.
pub fn source(call: &Call) -> Result<Reader, Failure> {
    let Handle::Source(source) = call.handle(&call.word("source"))? else { return mistake(call) };
    lock(&source).reader.take().ok_or_else(|| Failure::Mistake("the source was read already".to_owned()))
}

pub fn source_command(act: &str, call: &Call) -> Outcome {
    match act {
        "open" => {
            let (end, ended) = oneshot::channel();
            let held = Held { end: call.flag("hold").then_some(ended), last: Cursor::default(), fail: None };
            let zeros = Zeros.take(call.number("zeros")?.unwrap_or_default());
            let reader = Box::pin(Cursor::new(call.bytes("bytes")?).chain(zeros).chain(held));
            call.keep(Handle::Source(Arc::new(Mutex::new(Source { reader: Some(reader), end: Some(end) }))));
        }
        "end" => {
            let Handle::Source(source) = call.handle(&call.of)? else { return mistake(call) };
            let end = lock(&source).end.take().ok_or_else(|| Failure::Mistake("the source has ended".to_owned()))?;
            let _ = end.send((call.bytes("bytes")?, call.text("fail"))); // its reader may be gone
        }
        _ => return unsupported(act),
    }
    Ok(Value::Null)
}

/// Yields zeros without end. `tokio::io::repeat` is too slow without optimization.
struct Zeros;

impl AsyncRead for Zeros {
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        static PIECE: [u8; 1 << 16] = [0; 1 << 16];
        out.put_slice(&PIECE[..out.remaining().min(PIECE.len())]);
        Poll::Ready(Ok(()))
    }
}

pub async fn command(act: &str, call: &Call) -> Outcome {
    match act {
        "upload" => Ok(with(json!({}), Some(client(call)?.upload(call.word("route"), source(call)?).await?))),
        "download" => {
            let attachment = attachment(call)?.ok_or_else(|| Failure::Mistake("no attachment".to_owned()))?;
            let sink = Sink { discards: call.flag("discard"), ..Sink::default() };
            client(call)?.download(attachment, sink.clone()).await?;
            Ok(if sink.discards { json!({ "size": lock(&sink.written).0 }) } else { json!({ "bytes": sink.hex() }) })
        }
        _ => unsupported(act),
    }
}
