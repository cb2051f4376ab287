//! Runs a client until the process is asked to stop.

use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows::{CtrlBreak, CtrlC, CtrlShutdown, ctrl_break, ctrl_c, ctrl_shutdown};

use crate::base::error::{Error, invalid};
use crate::base::logging;
use crate::client::Client;
use crate::queue::outbox::Outboxes;
use crate::queue::service::Consumers;
use crate::rpc::service::Workers;
use crate::shutdown;

/// When a drain is logged as slow: before a supervisor would usually kill the process.
const SLOW_DRAIN: Duration = Duration::from_secs(5);

#[cfg(unix)]
struct Signals(Signal, Signal);
#[cfg(windows)]
struct Signals(CtrlShutdown, CtrlC, CtrlBreak);

impl Signals {
    #[cfg(unix)]
    fn catch() -> io::Result<Self> {
        Ok(Self(signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?))
    }

    #[cfg(windows)]
    fn catch() -> io::Result<Self> {
        Ok(Self(ctrl_shutdown()?, ctrl_c()?, ctrl_break()?))
    }

    async fn next(&mut self) {
        #[cfg(unix)]
        let ctrl_break = std::future::pending::<Option<()>>();
        #[cfg(windows)]
        let ctrl_break = self.2.recv(); // `fitz` stops its children with it
        tokio::select! {
            _ = self.0.recv() => {}
            _ = self.1.recv() => {}
            _ = ctrl_break => {}
        }
    }
}

impl Client {
    /// Waits for SIGTERM, Ctrl-C or, on Windows, Ctrl-Break, and then [drains](Self::drain) the client. A second signal
    /// closes it at once. Keep the handles of consumers and workers meanwhile, because dropping one closes it. It logs
    /// a warning if none is running when it begins.
    ///
    /// After the signal, flows begin no further step. Their running steps finish, and their jobs are then released to
    /// other workers without using an attempt. A job that has an expiry or has been replaced finishes here instead.
    ///
    /// Call it last in `main`: tokio never uninstalls a signal handler, so these signals do not terminate the process
    /// afterwards.
    ///
    /// # Errors
    ///
    /// If a consumer of this client has stopped with an error, it drains the rest and returns that error.
    /// `auth.rejected` if the client's [fixed JWT](crate::ConnectOptions::token) has expired, `conn.closed` if
    /// something else closes the client, and `config.invalid` if the signals cannot be caught. Without any of these,
    /// `outbox.abandoned` as for [`close`](Self::close).
    pub async fn run_until_signal(&self) -> Result<(), Error> {
        let engine = self.open.engine();
        let mut signals = Signals::catch().map_err(|error| invalid("cannot catch signals").because_io(error))?;
        let consumers = engine.state::<Consumers>();
        let ends_at_once = consumers.failed.happened() || engine.closed.happened();
        if !ends_at_once && !consumers.is_serving() && !engine.state::<Workers>().is_serving() {
            logging::warn("waiting for a signal, but no consumer or RPC worker is running");
        }
        let result = tokio::select! {
                   biased;
                   () = signals.next() => {
        consumers.note_signal();
        Ok(())
        }
                   error = consumers.failed.wait() => Err(error),
                   error = engine.closed.wait() => Err(error),
               };
        let second_signal = async {
            if result.is_err() {
                signals.next().await; // the first one
                consumers.note_signal();
            }
            signals.next().await;
        };
        tokio::select! {
            biased;
            () = report_slow_drain(self) => {}
            () = shutdown::drain(engine) => {}
            () = second_signal => {}
            _ = engine.ended.wait() => {} // a closed client does not wait for handlers that block
        }
        shutdown::request_close(engine).await;
        consumers.failed.get().or_else(|| engine.close_reason().lockout()).map_or(result, Err)?;
        engine.state::<Outboxes>().close_result()
    }
}

/// Logs once what a slow drain is waiting for. It never returns.
async fn report_slow_drain(client: &Client) {
    let engine = client.open.engine();
    engine.clock().sleep(SLOW_DRAIN).await;
    logging::warn(&format!(
        "still draining (busy consumers: {}, outboxes with messages: {}, connection: {}); a second signal closes",
        engine.state::<Consumers>().running.receiver_count(),
        engine.state::<Outboxes>().sending.load(Ordering::Relaxed),
        client.status().state,
    ));
    std::future::pending::<()>().await;
}
