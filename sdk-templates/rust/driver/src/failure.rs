//! How a command ends.

use fitzwire::Error;
use serde_json::Value;

/// Why a command has failed.
pub enum Failure {
    Sdk(Error),
    /// A mistake of the runner.
    Mistake(String),
    Unsupported(String),
    /// An error that is none of the SDK.
    Native(String),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Sdk(error)
    }
}

pub type Outcome = Result<Value, Failure>;
