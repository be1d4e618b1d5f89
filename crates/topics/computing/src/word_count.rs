//! The `word-count` workload: a coordinator runs MapReduce jobs on provided workers.
//!
//! If the coordinator could read the input, it could count the words itself in zero simulated time.
//! A [`Job`] therefore only identifies its input. Only a [`Worker`] can read it and produce an
//! output [`File`].
//!
//! Read `message.rs` first, then `worker.rs`, `text.rs` and `judge.rs`.

mod judge;
mod message;
mod text;
mod worker;

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Spelling, Workload};

pub use message::{Message, Shuffle, Source, Status};
pub use worker::Worker;

/// Clients submit jobs, and wait for their output.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct WordCount;

/// A client's request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Count the words in a document.
    Count {
        /// The job to run.
        job: Job,
    },
}

/// The coordinator's response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The job is done.
    CountOk {
        /// One output file per reduce task, in any order.
        files: Vec<File>,
    },
}

/// An input document, and the number of map and reduce tasks that process it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Job {
    text: u64,
    maps: u16,
    reduces: u16,
}

/// A unit of work in a job. Map and reduce tasks are each numbered from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Task {
    /// Counts the words in one input split.
    Map(u16),
    /// Sums the counts from all map tasks for one partition of the words.
    Reduce(u16),
}

/// The output of a reduce task. Only a [`Worker`] can create one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct File {
    job: Job,
    reduce: u16,
    /// The map tasks whose output went into it, to explain a wrong count.
    maps: Vec<u16>,
    counts: Counts,
}

/// How often each word occurs.
type Counts = BTreeMap<String, u64>;

impl Job {
    /// The number of map tasks.
    pub const fn maps(self) -> u16 {
        self.maps
    }

    /// The number of reduce tasks, which is at least one.
    pub fn reduces(self) -> u16 {
        self.reduces.max(1)
    }
}

impl fmt::Debug for Job {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "text {}", self.text)
    }
}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "file {}", self.reduce)
    }
}

impl Api for WordCount {
    type Request = Request;
    type Response = Response;
}

impl Workload for WordCount {
    const NAME: &'static str = "word-count";
    const SCENARIO_REQUESTS: &'static [Spelling<Request>] = &[("count", |words| {
        let [text, maps, reduces] = *words else { return None };
        let tasks = |count| u16::try_from(count).ok().filter(|it| (1..=1_000).contains(it));
        Some(Request::Count { job: Job { text, maps: tasks(maps)?, reduces: tasks(reduces)? } })
    })];

    fn generate(draw: Draw) -> Request {
        let mut rng = draw.rng();
        let (maps, reduces) = (*rng.pick(&[1, 3, 6]), *rng.pick(&[1, 2, 3]));
        Request::Count { job: Job { text: draw.index.into(), maps, reduces } }
    }

    /// There is no final request. Jobs that must finish are submitted as the deployment's orders.
    fn last(_: Draw) -> Option<Request> {
        None
    }

    fn is_query(_: &Request) -> bool {
        false
    }

    fn describe_request(Request::Count { job }: &Request) -> String {
        format!("count {job:?}")
    }

    fn describe_response(Response::CountOk { files }: &Response) -> String {
        let counts = files.iter().flat_map(|file| &file.counts);
        let top = counts.max_by_key(|(_, count)| **count);
        top.map_or_else(|| "no words".into(), |(word, count)| format!("{word}={count} …"))
    }
}
