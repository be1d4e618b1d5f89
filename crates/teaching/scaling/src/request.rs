//! A request on its way through the site. It carries its next step and a log of where it has been.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use serde::{Deserialize, Serialize};
use splitbrain_core::Api;
use splitbrain_core::workload::{Draw, Workload};

use crate::scenario::Kind;

/// Times are in microseconds, and machines are indexes into the setup's list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Request {
    /// A write shares it with its retries, its reload and its delivery.
    pub(crate) id: u64,
    /// Whether its result is recorded. Only one of a post's delivery jobs is followed.
    pub(crate) is_followed: bool,
    pub(crate) kind: Kind,
    /// Counts the requests of this kind, so that machines can take turns.
    pub(crate) serial: u64,
    /// The user, conversation or photo that it is about.
    pub(crate) key: u64,
    /// The user's region.
    pub(crate) region: usize,
    /// How many real requests it stands for.
    pub(crate) weight: u64,
    pub(crate) is_celebrity: bool,
    /// Whether it comes from the one account that causes a bad day.
    pub(crate) is_hot: bool,
    /// How many attempts came before this one.
    pub(crate) retries: u8,
    pub(crate) trouble: Option<Box<Trouble>>,
    pub(crate) step: Step,
    /// The app server that handles it.
    pub(crate) app: u16,
    pub(crate) missed_cache: bool,
    pub(crate) start: u64,
    /// The same as `start`, except that a poll has the time at which it last left the user.
    pub(crate) sent: u64,
    pub(crate) end: u64,
    /// The commit time of the value that it read or wrote, or 0 for the initial value.
    pub(crate) version: u64,
    /// The version of the write that it follows.
    pub(crate) expected: u64,
    pub(crate) ticket: Option<u64>,
    /// The machine that supplied the value or the error.
    pub(crate) source: u16,
    pub(crate) error: Option<Error>,
    pub(crate) hops: Vec<Hop>,
}

/// What went wrong with a request's first attempt.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Trouble {
    pub(crate) error: Error,
    pub(crate) source: u16,
    /// Empty if the attempt disappeared in a crash.
    pub(crate) hops: Vec<Hop>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Send,
    CheckCdn,
    Balance,
    ReadPhoto,
    FillCdn,
    Render,
    CheckCache,
    Authorize,
    SendQuery,
    Query,
    Lock,
    Commit,
    Confirm,
    Respond,
    Enqueue,
    FanOut,
    UpdateFeeds,
    Receive,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Hop {
    pub(crate) machine: u16,
    pub(crate) at: u64,
    pub(crate) wait: u64,
    pub(crate) work: u64,
    pub(crate) note: Cow<'static, str>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) enum Error {
    QueueTimeout,
    Shed,
    NoResponse,
    NoServer,
    NoDatabase,
    NoReplica,
    NoWorker,
    MissingPhoto,
    TooManyConnections,
}

impl Error {
    /// Whether a queue has caused it, as opposed to something that the design lacks.
    pub(crate) const fn is_from_waiting(self) -> bool {
        matches!(self, Self::QueueTimeout | Self::Shed | Self::NoResponse)
    }

    pub(crate) const fn message(self) -> &'static str {
        match self {
            Self::QueueTimeout => "timed out in the queue",
            Self::Shed => "503: the queue is full",
            Self::NoReplica => "no replica is left to confirm the write",
            Self::NoResponse => "no response",
            Self::NoServer => "no app server is running",
            Self::NoDatabase => "the database is down",
            Self::NoWorker => "no worker is running",
            Self::MissingPhoto => "404: the photo is on another server",
            Self::TooManyConnections => "too many connections",
        }
    }
}

impl Request {
    pub(crate) const fn new(kind: Kind, key: u64, start: u64) -> Self {
        Self {
            id: 0,
            is_followed: true,
            kind,
            serial: 0,
            key,
            region: 0,
            weight: 1,
            is_celebrity: false,
            is_hot: false,
            retries: 0,
            trouble: None,
            step: Step::Send,
            app: 0,
            missed_cache: false,
            start,
            sent: start,
            end: start,
            version: 0,
            expected: 0,
            ticket: None,
            source: 0,
            error: None,
            hops: Vec::new(),
        }
    }

    /// The reload or delivery that follows this write.
    pub(crate) fn follow_up(&self, kind: Kind, now: u64) -> Self {
        let Self { id, serial, region, weight, is_celebrity, version: expected, .. } = *self;
        Self {
            id,
            serial,
            region,
            weight,
            is_celebrity,
            expected,
            ..Self::new(kind, self.key, now)
        }
    }

    /// Describes what happened at the current machine.
    pub(crate) fn note(&mut self, note: &'static str) {
        if let Some(hop) = self.hops.last_mut() {
            hop.note = note.into();
        }
    }

    /// Where it has been. If it was retried, this is the attempt that went wrong first.
    pub(crate) fn path(&self) -> &[Hop] {
        self.trouble.as_ref().map_or(&self.hops, |trouble| &trouble.hops)
    }

    pub(crate) fn first_error(&self) -> Option<Error> {
        self.trouble.as_ref().map(|trouble| trouble.error).or(self.error)
    }

    /// Whether the user was told that their write has been saved.
    pub(crate) const fn is_confirmed(&self) -> bool {
        self.error.is_none() && self.version > 0
    }

    pub(crate) const fn latency(&self) -> u64 {
        self.end - self.start
    }
}

/// The simulator hashes every message, and including the log would dominate the run time.
impl Hash for Request {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.start, self.step, self.version).hash(state);
    }
}

/// The workload. At the end of a run, it asks the users and the primaries for their logs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Audit;

/// What one machine has to tell the checker.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) struct Log {
    pub(crate) requests: Vec<Request>,
    /// How often each request's write has been saved.
    pub(crate) saved: BTreeMap<u64, usize>,
    /// The start and end of each span that the goals are about.
    pub(crate) phases: Vec<(u64, u64)>,
}

impl Api for Audit {
    type Request = ();
    type Response = Log;
}

impl Workload for Audit {
    const NAME: &'static str = "audit";

    fn generate(_: Draw) {}

    fn last(_: Draw) -> Option<()> {
        None
    }

    fn is_query((): &()) -> bool {
        true
    }

    fn describe_request((): &()) -> String {
        "audit".into()
    }

    fn describe_response(log: &Log) -> String {
        format!("{} requests and {} writes", log.requests.len(), log.saved.len())
    }
}
