//! The causes and the trace that a settlement or a step's failure carries besides its reason.

use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::base::codec::cut_text;
use crate::base::error::chain;
use crate::core::method::unless_zero;
use crate::generated::bounds::{QUEUE_REASON_BYTES_MAX, QUEUE_TRACE_BYTES_MAX};

/// What replaces the middle of a long trace.
const CUT: &str = "\n...\n";

/// What is left of each cause if together they are too long.
const CUT_LINE_BYTES: u64 = 255;

/// The details of a failure, within the broker's limits.
#[derive(Clone, Default)]
pub(super) struct Traces {
    pub causes: Option<String>,
    pub trace: Option<String>,
}

impl Traces {
    pub const NONE: Self = Self { causes: None, trace: None };

    /// Describes an error. `original` is the program's own error, if the SDK has wrapped it. It comes first, so that
    /// its start survives a cut.
    pub fn of_error(error: &(dyn Error + 'static), original: Option<&(dyn Error + 'static)>) -> Self {
        let trace = || match original {
            Some(original) => format!("{original:?}\n\nwhich has led to: {error:?}"),
            None => format!("{error:?}"),
        };
        // The program's `Debug`, `Display` and `source` may panic.
        let causes = catch_unwind(AssertUnwindSafe(|| causes(error))).unwrap_or_default();
        let trace = catch_unwind(AssertUnwindSafe(trace)).unwrap_or_default();
        Self { causes: unless_zero(causes), trace: unless_zero(cut_middle(trace)) }
    }

    pub fn of_panic(message: Option<&str>, location: Option<&str>) -> Self {
        let at = location.map_or_default(|location| format!(" at {location}"));
        let message = message.map_or_default(|message| format!(":\n{message}"));
        Self { causes: None, trace: Some(cut_middle(format!("panicked{at}{message}"))) }
    }
}

/// Returns a line for each source. A wrapper that only repeats the message of its source shares that line.
fn causes(error: &(dyn Error + 'static)) -> String {
    let mut lines: Vec<_> = chain(error).map(|one| one.to_string().replace("\r\n", " ")).collect();
    lines.dedup();
    let lines: Vec<_> = lines.iter().skip(1).map(|line| line.replace(['\r', '\n'], " ")).collect();
    fit_lines(lines.iter().map(String::as_str).collect())
}

/// Joins lines within the limit. The last is the root cause, so it stays.
fn fit_lines(mut lines: Vec<&str>) -> String {
    let fit =
        |lines: &[&str]| lines.iter().map(|line| line.len() as u64 + 1).sum::<u64>() <= QUEUE_REASON_BYTES_MAX + 1;
    if !fit(&lines) {
        for line in &mut lines {
            *line = cut_text(line, CUT_LINE_BYTES);
        }
    }
    while !fit(&lines) {
        lines.remove(lines.len() - 2);
    }
    lines.join("\n")
}

fn cut_middle(trace: String) -> String {
    if trace.len() as u64 <= QUEUE_TRACE_BYTES_MAX {
        return trace;
    }
    let half = (QUEUE_TRACE_BYTES_MAX - CUT.len() as u64) / 2;
    let head = cut_text(&trace, half);
    let mut tail = trace.len() - head.len();
    while !trace.is_char_boundary(tail) {
        tail += 1;
    }
    [head, CUT, &trace[tail..]].concat()
}
