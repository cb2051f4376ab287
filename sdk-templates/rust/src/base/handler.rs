//! Adapts async functions to the signature of handlers.
//!
//! `consume` and `serve` fix the error's type, so that a closure can end in a bare `Ok(())`. They also need `Fn`, which
//! an async closure that captures state is not: stable Rust cannot require the future of an `AsyncFn` to be `Send`. An
//! adapter does not have to require it, because the compiler sees whether its opaque future is `Send`.

use std::sync::Arc;

/// A function of one argument. Unlike `Fn`, it lets a signature return a closure with an opaque future.
pub trait Handler<M>: Fn(M) -> <Self as Handler<M>>::Future {
    /// What the function returns.
    type Future;
}

impl<M, F, H: Fn(M) -> F> Handler<M> for H {
    type Future = F;
}

/// Makes a handler of jobs or calls from an async function or closure that captures state, or has its own error type.
///
/// All calls share the captured state, which needs neither `Arc` nor `Clone`. The error can be `anyhow::Error`, a
/// string, or any other type that converts to a boxed error. A closure has to name it, as with `anyhow::Ok(())` or
/// `Ok::<_, fitzwire::Error>(())`. Typed handles have `typed::handler`.
///
/// ```no_run
/// # async fn example(client: fitzwire::Client) -> anyhow::Result<()> {
/// use fitzwire::{ConsumeOptions, QueueMessage};
///
/// let greeting = String::from("welcome");
/// let welcome = fitzwire::handler(async move |message: QueueMessage| {
///     println!("{greeting}, {}", String::from_utf8(message.body)?);
///     anyhow::Ok(())
/// });
/// let _consumer = client.queue().consume("queue://shop/mail/welcome", welcome, ConsumeOptions::default()).await?;
/// # Ok(())
/// # }
/// ```
///
/// The handler of a job returns `()`, so no value is lost. Its result is set with
/// [`set_result`](crate::QueueMessage::set_result).
pub fn handler<M, R, E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static>(
    handle: impl AsyncFn(M) -> Result<R, E>,
) -> impl Handler<M, Future = impl Future<Output = Result<R, Box<dyn std::error::Error + Send + Sync>>>> {
    let handle = Arc::new(handle);
    move |message| {
        let handle = Arc::clone(&handle);
        async move { handle(message).await.map_err(boxed) }
    }
}

/// Boxes a handler's error. The usual conversion of `anyhow::Error` would hide the type of the error inside it, whose
/// code a span reports.
pub(crate) fn boxed<E: Into<Box<dyn std::error::Error + Send + Sync>> + 'static>(
    error: E,
) -> Box<dyn std::error::Error + Send + Sync> {
    #[cfg(feature = "opentelemetry")]
    let error = match (Box::new(error) as Box<dyn std::any::Any>).downcast::<anyhow::Error>() {
        Ok(wrapper) => return super::backtraced::Backtraced::boxed(*wrapper),
        Err(other) => *other.downcast::<E>().expect("it was boxed as this type"),
    };
    error.into()
}
