//! What a test with `--changed` took over from an earlier one.

use serde::Serialize;
use splitbrain_term::text::{listed, plural};

const REQUESTS_SHOWN: usize = 3;

/// The field names are part of the JSON output.
#[derive(Default, Serialize)]
pub(crate) struct Reused {
    pub(crate) pairs: usize,
    pub(crate) fault_points: usize,
    /// The requests whose code or calls have changed.
    pub(crate) changed: Vec<String>,
    /// Why everything was tested again, if it was.
    pub(crate) reason: Option<String>,
}

impl Reused {
    pub(crate) const fn is_empty(&self) -> bool {
        self.pairs == 0 && self.fault_points == 0
    }

    pub(crate) fn describe(&self) -> String {
        if let Some(reason) = &self.reason {
            return format!("nothing, because {reason}");
        }
        let counts = [(self.pairs, "request pair"), (self.fault_points, "fault point")];
        let counts = counts.iter().filter(|(count, _)| *count > 0);
        let counts = Vec::from_iter(counts.map(|(count, noun)| plural(*count as u64, noun)));
        let results = match counts.is_empty() {
            true => "nothing".into(),
            false => format!("the results of {}", listed(&counts)),
        };
        let mut changed = Vec::from_iter(self.changed.iter().take(REQUESTS_SHOWN).cloned());
        if let more @ 1.. = self.changed.len() - changed.len() {
            changed.push(plural(more as u64, "other request"));
        }
        match changed.is_empty() {
            true => format!("{results}; no code has changed"),
            false => format!("{results}; retested {}", listed(&changed)),
        }
    }
}
