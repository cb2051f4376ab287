//! Stores the time on the job's clock.

use super::call::{Call, Kind};
use super::names::Names;
use super::order::Write;
use super::scope::{Ended, Scope};
use super::step::Stored;
use crate::base::error::violation;
use crate::generated::defaults::FLOW_OTHER_KIND_MESSAGE;
use crate::generated::session::capability::FLOW_JOURNAL;

const NOW: &str = "clock:now";

impl Scope {
    /// Returns the time at which a run first made this call, in Unix milliseconds as JSON.
    pub async fn now(&self, number: usize) -> Result<Stored, Ended> {
        let mut call = Call::begin(self, number, NOW, Names::begin_step, Kind::Plain)?;
        call.shield = true;
        if let Some(stored) = self.replay_step(&mut call).await? {
            return stored.map_err(|_| self.reject(Some(&call.step), FLOW_OTHER_KIND_MESSAGE));
        }
        let Some(clock) = call.clock else {
            let unsupported = self.engine().latest().and_then(|session| session.require(FLOW_JOURNAL).err());
            return Err(self.end(unsupported.unwrap_or_else(|| violation("a read of a step without the job's clock"))));
        };
        let value = clock.to_string().into_bytes();
        let value = call.store(Write::Value { step: call.step.clone(), value, entry: call.entry.clone() }).await?;
        Ok(self.return_value(&call, value))
    }
}
