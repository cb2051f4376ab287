//! Sends a commit and reads its verdict.

use std::sync::Arc;

use super::client::{Commit, check_part, part_route};
use crate::base::codec::Refusal;
use crate::base::error::{Error, invalid, refused, violation};
use crate::base::operation::Request;
use crate::client::{Client, Core};
use crate::core::session::Session;
use crate::generated::bounds::COMMIT_PARTS_MAX;
use crate::generated::commit::{CommitApplyRequest, CommitPart, CommitPartComplete, CommitVerdict};
use crate::generated::names::operation;
use crate::transfer::bodies::{Bodies, SMALL_BODY};

impl Client {
    /// Applies all parts of a commit or none, and returns once that is durable, with one result for each part. While a
    /// keyspace or stream has another writer, this waits for its turn, at most for the request timeout.
    ///
    /// # Errors
    ///
    /// A rejected part gives the error of its own request, such as `kv.version_conflict`, with [`Error::part`].
    /// `commit.fenced` if the fence's lease is not held, and `config.invalid` for a commit that is invalid, empty or
    /// too large. After an error with the [outcome](Error::outcome) unknown the commit may have been applied, as when
    /// this is dropped. After any other it was not.
    pub async fn commit(&self, commit: &Commit) -> Result<Vec<u64>, Error> {
        let core = self.core();
        core.operation(operation::COMMIT, "", Box::pin(commit.apply(core, None))).await
    }
}

impl Commit {
    /// Sends the commit, with the completion of a message as a further part, and returns the results of its own parts.
    pub(crate) async fn apply(
        &self,
        core: &Arc<Core>,
        complete: Option<CommitPartComplete>,
    ) -> Result<Vec<u64>, Error> {
        let mut parts = self.parts.iter().cloned().collect::<Result<Vec<_>, _>>()?;
        let complete = complete.map(CommitPart::Complete);
        parts.extend(complete.clone());
        if !(1..=COMMIT_PARTS_MAX).contains(&(parts.len() as u64)) {
            let count = parts.len();
            return Err(invalid(format!(
                "a commit needs 1 to {COMMIT_PARTS_MAX} parts (commit_parts_max), not {count}"
            )));
        }
        let (fence, files) = (self.fence.clone().transpose()?, self.attachments.clone());
        let mut request = CommitApplyRequest { parts, fence, wait: core.writer_wait(), files, upload: None };
        let large = core.move_out(&mut request)?;
        for index in 0..request.parts.len() {
            let was_large = large.iter().any(|body| body.index == index);
            if was_large || request.item(index).is_some_and(|item| item.body.len() > SMALL_BODY) {
                check_part(&request.parts[index]).map_err(|error| request.blame(index, error))?;
            }
        }
        let prepared = &core.prepare(request, large).await?;
        let parts = &self.parts.iter().flatten().chain(&complete).collect::<Vec<_>>();
        let attempt = |session: Arc<Session>| async move {
            session.require(prepared.needs())?;
            let verdict = session.write_once(&prepared.request).await?.verdict;
            results(&session, parts, verdict)
        };
        let mut results = core.until_accepted("", attempt).await?;
        results.truncate(self.parts.len());
        Ok(results)
    }

    /// Whether an error is about the part that follows the commit's own.
    pub(crate) fn is_completion(&self, error: &Error) -> bool {
        error.part() == Some(self.parts.len())
    }
}

/// Returns the results of a verdict, or the error of its rejected part. One that does not fit the parts ends the
/// session.
fn results(session: &Session, parts: &[&CommitPart], verdict: CommitVerdict) -> Result<Vec<u64>, Error> {
    match verdict {
        CommitVerdict::Committed(committed) if committed.results.len() == parts.len() => Ok(committed.results),
        CommitVerdict::Rejected(rejected) if (rejected.part as usize) < parts.len() => {
            let index = rejected.part as usize;
            let refusal = Refusal { code: Some(rejected.code), message: rejected.message };
            let error = refused(CommitApplyRequest::TYPE, CommitApplyRequest::DOMAIN, refusal);
            Err(error.of_part(index, part_route(parts[index])))
        }
        _ => {
            let error = violation("a verdict that does not match the parts of the commit");
            session.end(&error);
            Err(error)
        }
    }
}
