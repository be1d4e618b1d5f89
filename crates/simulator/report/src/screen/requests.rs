//! What a latency leaves out: requests that did not succeed, and operations that were never sent.

use splitbrain_term::text::count;

/// From this share of the planned operations on, those that were never sent get a sentence.
const MANY_PERCENT: u64 = 50;

/// The requests of a run, whatever their outcome.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Requests {
    /// The number of requests that were sent; zero if it is not known.
    pub sent: u64,
    /// The number of those that have succeeded, and so have a latency.
    pub succeeded: u64,
    /// The number of planned operations that were never sent.
    pub unsent: u64,
}

impl Requests {
    /// The share of the requests that have succeeded: `87 %`. It is rounded down, so 100 means all.
    pub(super) fn share(self) -> Option<String> {
        Some(match (self.succeeded * 100).checked_div(self.sent)? {
            0 => "<1 %".into(),
            percent => format!("{percent} %"),
        })
    }

    /// A few words on the operations that were never sent, if they are few.
    pub(super) fn few_unsent(self) -> Option<String> {
        (self.unsent > 0 && !self.has_many_unsent())
            .then(|| format!("{} never sent", count(self.unsent)))
    }

    /// A sentence on the operations that were never sent, if they are many.
    pub fn many_unsent(self) -> Option<String> {
        let operations = if self.unsent == 1 { "operation was" } else { "operations were" };
        self.has_many_unsent().then(|| {
            format!(
                "{} planned {operations} never sent, because each client waits for a response \
                 before its next request. Use --rate to send requests without waiting.",
                count(self.unsent)
            )
        })
    }

    const fn has_many_unsent(self) -> bool {
        self.unsent > 0 && self.unsent * 100 >= (self.sent + self.unsent) * MANY_PERCENT
    }
}
