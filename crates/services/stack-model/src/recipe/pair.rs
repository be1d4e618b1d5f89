//! The two sides of a race trial, as a recipe stores them.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// What a fault-free run does to find races.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RaceRun {
    #[default]
    None,
    /// An ordinary run, which is then compared with one that `TakesTurns`, for this request.
    Observed(String),
    /// The clients run as usual, but the services get one request at a time.
    TakesTurns,
    /// Trials of every pair take the place of the clients.
    AllPairs,
    OnePair(Box<Suspect>),
    /// The clients' requests are repeated one at a time, as ordinary users would.
    Usage,
}

/// The pairs that a run of [`RaceRun::AllPairs`] tries. The default is all of them.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Selection {
    /// Only this shard of the plan. Each shard has a system of its own, so they can run in
    /// parallel.
    pub shard: Option<usize>,
    /// Only the pairs with one of these requests, unless there are none.
    pub requests: Vec<String>,
    /// The fingerprints of the pairs whose results are already known.
    pub known: BTreeSet<u64>,
    pub skips_bursts: bool,
}

/// A pair whose overlap made a difference.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Suspect {
    pub pair: Pair,
    /// The names of its requests, which reveal whether the client has changed since.
    pub requests: [String; 2],
    /// The position of the schedule to try first.
    pub schedule: usize,
    /// How often each symptom of the race occurred in sequence. A change that makes the serial
    /// orders just as wrong is not a fix.
    pub serial: BTreeMap<String, usize>,
    /// How many of the clients' steps its trials use, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub steps_needed: Option<usize>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pair {
    pub kind: PairKind,
    /// The positions of A and B among the steps of all clients.
    pub steps: [usize; 2],
    pub start: Start,
}

/// What B is. After the double clicks, pairs are tried in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PairKind {
    /// A and B are the same timer on two instances, which both find the request's work.
    Timers,
    Background,
    Twice,
    /// The same read again.
    Reload,
    /// Another user's request, which is based on the page from this step as it was before A.
    StalePage(usize),
    /// A webhook, which arrives as soon as A has called the provider.
    Callback,
    /// A request from another user, with that user's own IDs.
    Users,
    /// A later request from the same user.
    Neighbour,
    /// The same request with another value in this field.
    Varied(String),
    /// Another user's request, with the list in this field reversed.
    Reversed(String),
    /// The same request with another user's login, but with A's IDs.
    SameObject,
    /// Another user's request for the object that A's user has created in this step.
    SharedObject(usize),
    /// A later request, which the replicas are not ready for.
    Lag,
    /// A second delivery of the same webhook.
    Redelivery,
    /// The retry after a fault has hit one of the calls of A.
    Retry,
    /// Many more requests like A, all at once.
    Burst,
    /// There is no B. After one visit, a few days pass.
    Days(ClockChange),
}

/// The start or end of daylight saving time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct ClockChange {
    /// A Unix time.
    pub at: i64,
    pub zone: String,
    /// How many seconds the zone is ahead of UTC, before and after.
    pub offsets: [i32; 2],
}

/// The data that a trial starts from.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Start {
    /// Whatever earlier trials have left.
    Current,
    /// The rows from the setup.
    Initial,
    /// The request has already been sent this often, and will be accepted only once more.
    Repeated(u64),
    /// The same, starting from the rows from the setup, for a limit that all users share.
    RepeatedFromSetup(u64),
    /// The rows from the setup, with a counter that has room for one more change.
    LastOne(Counter),
    /// A limit has been lowered until it has room for one more request.
    Lowered(Limit),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Limit {
    pub place: LimitPlace,
    pub value: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LimitPlace {
    /// A JSON pointer into the body of an earlier step.
    Field {
        step: usize,
        pointer: String,
    },
    Column {
        table: String,
        column: String,
    },
}

/// A column that a request changes by a fixed amount, towards zero or towards a `limit` column.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Counter {
    pub table: String,
    pub column: String,
    /// In millionths.
    pub change: i64,
    pub limit: Option<String>,
}

impl RaceRun {
    /// The names of the requests that a saved race is about.
    pub fn requests(&self) -> &[String] {
        match self {
            Self::Observed(request) => std::slice::from_ref(request),
            Self::OnePair(suspect) => &suspect.requests,
            _ => &[],
        }
    }

    /// Whether `found` overlaps the same requests as this race, in the same way.
    pub fn recurs_in(&self, found: &Self) -> bool {
        let Self::OnePair(found) = found else { return false };
        match self {
            Self::OnePair(own) => {
                own.requests == found.requests && own.pair.kind == found.pair.kind
            }
            Self::Observed(request) => {
                matches!(found.pair.kind, PairKind::Twice | PairKind::Users)
                    && found.requests.iter().all(|it| it == request)
            }
            _ => false,
        }
    }

    pub fn suspect(&self) -> Option<&Suspect> {
        if let Self::OnePair(suspect) = self { Some(suspect) } else { None }
    }

    pub const fn has_trials(&self) -> bool {
        matches!(self, Self::AllPairs | Self::OnePair(_) | Self::Usage)
    }
}

impl Start {
    /// Whether every trial first puts back the rows from the setup.
    pub const fn restores(&self) -> bool {
        self.edits_rows() || matches!(self, Self::Initial | Self::RepeatedFromSetup(_))
    }

    /// Whether it changes rows in a way that the next trial has to undo.
    pub const fn edits_rows(&self) -> bool {
        matches!(
            self,
            Self::LastOne(_) | Self::Lowered(Limit { place: LimitPlace::Column { .. }, .. })
        )
    }

    /// How often the request is sent before the pair.
    pub const fn repetitions(&self) -> u64 {
        match self {
            Self::Repeated(times) | Self::RepeatedFromSetup(times) => *times,
            _ => 0,
        }
    }
}

impl Suspect {
    /// The only symptom that a fix may add on purpose.
    pub const REJECTION: &str = "a rejection";

    /// In place of a schedule's position, for a check that a serial order breaks.
    pub const IN_SEQUENCE: usize = 1_000_000;

    /// Whether both came from the same trial, whatever has been learned since.
    pub fn is_same(&self, other: &Self) -> bool {
        self.pair == other.pair && self.schedule == other.schedule
    }
}

impl PairKind {
    pub const fn has_two_users(&self) -> bool {
        self.shares_object() || matches!(self, Self::Users | Self::Reversed(_) | Self::StalePage(_))
    }

    pub const fn shares_object(&self) -> bool {
        matches!(self, Self::SameObject | Self::SharedObject(_))
    }

    /// Whether its trials may leave a service broken, so that they have to come last.
    pub const fn is_disruptive(&self) -> bool {
        matches!(self, Self::Retry | Self::Burst | Self::Days(_))
    }

    /// Whether B is made up, so that the service may well reject it.
    pub const fn is_guess(&self) -> bool {
        self.shares_object() || matches!(self, Self::Varied(_) | Self::Reversed(_))
    }

    /// Whether either request could come first.
    pub const fn has_two_orders(&self) -> bool {
        self.is_guess() || matches!(self, Self::Twice | Self::Users | Self::Neighbour)
    }
}
