//! The trials that could not be applied to a request, for the list of what was not tested.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_term::text::listed;

const NAMES_MAX: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Gap {
    Limit,
    SharedObject,
    Cut,
    MissedCall,
    Retry,
    ReadBack,
    Page,
    Burst,
    FullPool,
    DailyJob,
    Resume,
    Crash,
    LateWork,
    MissedWorker,
    /// It has the name of a check in place of a request's.
    Check,
}

/// A gap stays open unless some other trial of the same request has closed it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Gaps {
    open: BTreeSet<(Gap, String)>,
    closed: BTreeSet<(Gap, String)>,
}

impl Gaps {
    pub(crate) fn note(&mut self, gap: Gap, request: &str, was_tested: bool) {
        let all = if was_tested { &mut self.closed } else { &mut self.open };
        all.insert((gap, request.into()));
    }

    pub(crate) fn merge(&mut self, other: Self) {
        self.open.extend(other.open);
        self.closed.extend(other.closed);
    }

    pub fn has_open(&self, gap: Gap) -> bool {
        self.open.difference(&self.closed).any(|(open, _)| *open == gap)
    }

    /// One sentence for each kind of gap.
    pub fn describe(&self) -> Vec<String> {
        let open = Vec::from_iter(self.open.difference(&self.closed));
        let groups = open.chunk_by(|(one, _), (other, _)| one == other);
        let sentences = groups.map(|group| {
            let (gap, _) = group[0];
            gap.describe(&some_of(group.iter().map(|(_, request)| request.clone())))
        });
        sentences.collect()
    }
}

impl Gap {
    fn describe(self, requests: &str) -> String {
        match self {
            Self::Limit => format!(
                "any limit that {requests} checks: it was never reached. Use a small one in your \
                 test data"
            ),
            Self::SharedObject => {
                format!("two users on one object with {requests}: the second user was rejected")
            }
            Self::Cut => format!("some failed calls of {requests}: `survives` rules them out"),
            Self::MissedCall => {
                format!("some failed calls of {requests}: it doesn't make the same calls each time")
            }
            Self::Retry => format!("failed calls of {requests}: the request could not be repeated"),
            Self::Resume => format!(
                "whether the work of {requests} is finished after a fault: the services are too \
                 busy to wait for it. Poll less often"
            ),
            Self::Crash => format!("a crash during {requests} or its job: `survives` rules it out"),
            Self::LateWork => format!(
                "failures around {requests}: it comes too long after its request. Raise `settle` \
                 under [test]"
            ),
            Self::MissedWorker => format!(
                "some overlaps of two workers on the job of {requests}: the trial could not make \
                 them meet"
            ),
            Self::Check => format!(
                "the check {requests} in the race trials, which skip `model` checks, and those of \
                 your own client's operations or of a request with retries = 0"
            ),
            Self::DailyJob => {
                format!("{requests}: after one visit, no email or row was written every day")
            }
            Self::ReadBack => format!(
                "whether {requests} has done its work when it succeeds despite a failed call: no \
                 request reads the result back as JSON"
            ),
            Self::Page => format!(
                "whether {requests} has done its work when it succeeds despite a failed call: its \
                 page or redirect may show an error"
            ),
            Self::Burst => format!("a burst of {requests}: the requests were rejected"),
            Self::FullPool => format!(
                "a full pool with {requests}: no request of the burst had to wait. Raise \
                 pool-size under [test]"
            ),
        }
    }
}

/// Lists the first few names.
pub fn some_of(names: impl ExactSizeIterator<Item = String>) -> String {
    let more = (names.len() > NAMES_MAX).then(|| "others".into());
    listed(&Vec::from_iter(names.take(NAMES_MAX).chain(more)))
}
