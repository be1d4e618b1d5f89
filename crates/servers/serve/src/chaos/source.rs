//! The source of a workload's requests: those during the faults, and the last reads.
//!
//! RULES       1. Where keys come and go, each key that was ever used is read at the end.
//!             2. Reads that show everything become rarer, so that a history grows only in
//!                proportion to the time.

use splitbrain_core::Key;
use splitbrain_core::workload::{Draw, Workload};

/// Reads that show everything become rarer after this number of requests.
const ALL_READS_UNTIL: u64 = 200;
/// The keys of transactions stay in use for more than this number of requests.
const STRIDE: usize = 16;

/// The last reads of a run.
pub(super) enum Last<R> {
    /// Any client may send any of them.
    Shared(Vec<R>),
    /// Each client sends one, so that all servers are asked.
    Each(Vec<R>),
}

/// Draws requests.
pub(super) trait Source<W: Workload> {
    fn next(&mut self) -> W::Request;
    fn last(&self, clients: usize) -> Last<W::Request>;
}

/// The workload's own generator.
pub(super) struct Generator {
    pub(super) key: Key,
    pub(super) index: u32,
}

impl<W: Workload> Source<W> for Generator {
    fn next(&mut self) -> W::Request {
        loop {
            let request = W::generate(Draw::new(self.key, self.index));
            self.index += 1;
            let is_long = (W::SHOWS_ALL || W::HAS_LONG_READS) && W::is_query(&request);
            let count = u64::from(self.index);
            if !is_long || self.key.at(count) % count < ALL_READS_UNTIL {
                return request; // rule 2
            }
        }
    }

    fn last(&self, clients: usize) -> Last<W::Request> {
        let read = |index| W::last(Draw::new(self.key, index));
        if !W::HAS_TRANSACTIONS {
            return Last::Each((self.index..).take(clients).filter_map(read).collect());
        }
        let moments = (0..self.index).step_by(STRIDE).chain([self.index]);
        let mut reads: Vec<_> = moments.filter_map(read).collect(); // rule 1
        reads.dedup();
        Last::Shared(reads)
    }
}
