//! Finds where a handler has panicked. Only a panic hook is told that.

use std::any::Any;
use std::cell::Cell;
use std::panic::{set_hook, take_hook};
use std::sync::Once;

thread_local! {
    /// The message and location of the thread's latest panic.
    static LATEST: Cell<Option<(Option<String>, String)>> = const { Cell::new(None) };
}

/// A panic that was caught.
pub(super) struct Panic {
    pub message: Option<String>,
    pub location: Option<String>,
}

impl Panic {
    /// Describes the panic that this thread has just caught.
    pub fn caught(payload: Box<dyn Any + Send>) -> Self {
        let message = message(&*payload);
        // `resume_unwind` calls no hook, so the latest panic can be an unrelated one.
        let location = LATEST.take().filter(|(latest, _)| *latest == message).map(|(_, location)| location);
        Self { message, location }
    }
}

/// Adds a hook, once per process, that records the location of each panic and then calls the previous hook.
pub(super) fn record_locations() {
    static HOOK: Once = Once::new();
    if std::thread::panicking() {
        return; // the hook cannot be changed
    }
    HOOK.call_once(|| {
        let previous = take_hook();
        set_hook(Box::new(move |panic| {
            let record = panic.location().map(|location| (message(panic.payload()), location.to_string()));
            let _ = LATEST.try_with(|latest| latest.set(record)); // the thread may be exiting
            previous(panic);
        }));
    });
}

fn message(payload: &(dyn Any + Send)) -> Option<String> {
    payload.downcast_ref::<String>().cloned().or_else(|| payload.downcast_ref::<&str>().map(ToString::to_string))
}
