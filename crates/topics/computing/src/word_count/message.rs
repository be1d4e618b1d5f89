//! The messages between the coordinator and the workers, and among the workers.

use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::{Counts, File, Job, Task};

/// A map task, and the worker that has its output.
pub type Source = (u16, NodeId);

/// A message to or from a worker.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Message {
    /// To a worker: abandon the current task and run this one.
    Run {
        /// The attempt number. The worker ignores the message unless this exceeds its current one.
        attempt: u64,
        /// The task.
        task: Task,
        /// Its job.
        job: Job,
        /// Where a reduce task fetches its input from. Map tasks ignore this.
        sources: Vec<Source>,
    },
    /// To the coordinator: a status report, sent every 200 ms and whenever an attempt ends.
    Report {
        /// The worker's latest attempt number, which resets to 0 when it restarts.
        attempt: u64,
        /// The status of that attempt.
        status: Status,
    },
    /// Between workers: fetches or returns map output.
    Shuffle(Shuffle),
}

/// The status of a task attempt.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Status {
    /// The worker has not received a task since it started.
    Idle,
    /// The task is in progress.
    Running,
    /// The map task is done. The worker keeps the output until it crashes.
    Mapped,
    /// The reduce task is done.
    Reduced(File),
    /// The reduce task failed because it could not fetch these sources.
    Missing(Vec<Source>),
}

/// A request for map output, or the response to one. It is opaque to the coordinator.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Shuffle {
    pub(super) job: Job,
    pub(super) reduce: u16,
    pub(super) maps: Vec<u16>,
    /// In a response, the combined counts and the map tasks whose output the sender lacks.
    pub(super) found: Option<(Counts, Vec<u16>)>,
}

impl fmt::Debug for Shuffle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.found {
            None => write!(f, "fetch maps {:?}", self.maps),
            Some((_, lacking)) if lacking.is_empty() => write!(f, "counts of maps {:?}", self.maps),
            Some((_, lacking)) => write!(f, "no output of maps {lacking:?}"),
        }
    }
}
