//! Sends a commit and reads its verdict.

use std::sync::Arc;

use super::client::{Commit, check_part, part_body};
use crate::base::codec::{EncodeError, Record, Refusal};
use crate::base::error::{Error, invalid, refused, violation};
use crate::base::operation::Request;
use crate::core::engine::Engine;
use crate::core::options::Headers;
use crate::core::session::Session;
use crate::durable::headers::add_headers;
use crate::durable::propagation::{Carrier, add_to_record};
use crate::durable::sending::prepare;
use crate::durable::writing::{until_accepted, write_once, writer_wait};
use crate::generated::bounds::COMMIT_PARTS_MAX;
use crate::generated::commit::{
    CommitApplyRequest, CommitFile, CommitHeader, CommitPart, CommitPartComplete, CommitVerdict,
};
use crate::transfer::bodies::{Bodies, Item, SMALL_BODY, move_out};
use crate::transfer::packing::{Packable, Packed};

impl Commit {
    /// Sends the commit, with the completion of a message as a further part, and returns the results of its own parts.
    pub(crate) async fn apply(
        &self,
        engine: &Arc<Engine>,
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
        let mut request = CommitApplyRequest { parts, fence, wait: writer_wait(engine), files, ..Default::default() };
        let large = move_out(engine, &mut request)?;
        for index in 0..request.parts.len() {
            let was_large = large.iter().any(|body| body.index == index);
            if was_large || request.item(index).is_some_and(|item| item.body.len() > SMALL_BODY) {
                check_part(&request.parts[index]).map_err(|error| request.blame(index, error))?;
            }
        }
        let prepared = &prepare(engine, request, large).await?;
        let parts = &self.parts.iter().flatten().chain(&complete).collect::<Vec<_>>();
        let attempt = |session: Arc<Session>| async move {
            session.require(prepared.needs)?;
            let verdict = write_once(&session, &prepared.request).await?.verdict;
            results(&session, parts, verdict)
        };
        let mut results = until_accepted(engine, "", attempt).await?;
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
            Err(error.of_part(index, parts[index].route()))
        }
        _ => {
            let error = violation("a verdict that does not match the parts of the commit");
            session.end(&error);
            Err(error)
        }
    }
}

impl Bodies for CommitApplyRequest {
    type File = CommitFile;

    fn files(&mut self) -> &mut Option<Vec<CommitFile>> {
        &mut self.files
    }

    fn count(&self) -> usize {
        self.parts.len()
    }

    fn item(&mut self, index: usize) -> Option<Item<'_>> {
        part_body(&mut self.parts[index])
    }

    fn blame(&self, index: usize, error: Error) -> Error {
        error.of_part(index, self.parts[index].route())
    }
}

impl Carrier for CommitApplyRequest {
    fn takes_headers(&self) -> bool {
        self.parts.iter().any(|part| matches!(part, CommitPart::Send(_) | CommitPart::Append(_)))
    }

    fn add_headers(&mut self, added: &Headers) {
        for index in 0..self.parts.len() {
            if let CommitPart::Send(send) = &mut self.parts[index] {
                add_headers(&mut send.headers, added);
            } else {
                let encodes = |commit: &Self| commit.parts[index].encode().is_ok();
                add_to_record(self, index, |commit| record_headers(&mut commit.parts[index]), added, encodes);
            }
        }
    }
}

fn record_headers(part: &mut CommitPart) -> Option<&mut Option<Vec<CommitHeader>>> {
    if let CommitPart::Append(append) = part { Some(&mut append.headers) } else { None }
}

impl Packable for CommitApplyRequest {
    fn pack(&mut self) -> Option<Result<Packed, Error>> {
        let written = self.parts.iter().find(|part| !matches!(part, CommitPart::Check(_)));
        let route = written.or(self.parts.first())?.route().to_owned();
        let alone = |part| Self { parts: vec![part], ..Self::default() };
        Some(Packed::new(&route, self.parts.drain(..).map(alone)))
    }

    fn set_upload(&mut self, id: [u8; 16]) {
        self.upload = Some(id);
    }

    fn unfit(error: EncodeError) -> Error {
        invalid(format!("the commit does not fit one record: {error}"))
    }
}
