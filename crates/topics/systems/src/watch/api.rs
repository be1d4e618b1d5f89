//! The workload's requests and responses, and their text formats.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::ms;
use splitbrain_core::workload::{Spelling, key_name};

/// The maximum number of events in a response, unless they all belong to one revision.
pub const EVENTS_MAX: usize = 4;
/// How long a watch waits for an event.
pub const WAIT: Duration = ms(200);

/// A client's request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Request {
    /// Changes several keys atomically. The response is `Written` or `NoLease`.
    Write {
        /// Distinct keys, each with its new value or `None` to delete it.
        changes: Vec<(u64, Option<u64>)>,
        /// The lease to attach the new values to. They are deleted when it expires.
        lease: Option<u64>,
    },
    /// Reads all keys. The response is `Listed`.
    List,
    /// Waits for the next events. The response is `Events` or `TooOld`.
    Watch {
        /// The last revision that the client has seen.
        after: u64,
    },
    /// Discards old events. The response is `Compacted`.
    Compact {
        /// The last revision whose events are discarded.
        revision: u64,
    },
    /// Creates a lease. The response is `Granted`.
    Grant {
        /// The lease ID, which is never reused.
        lease: u64,
        /// Its time to live.
        ttl_ms: u64,
    },
    /// Resets a lease's time to live. The response is `Renewed` or `NoLease`.
    Renew {
        /// The lease ID.
        lease: u64,
    },
}

/// A node's response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Response {
    /// The write was applied.
    Written {
        /// The store's revision after the write.
        revision: u64,
        /// The existing keys that the write deleted, in any order.
        deleted: Vec<u64>,
    },
    /// The whole store.
    Listed {
        /// Its revision.
        revision: u64,
        /// Its keys and their values, in any order.
        rows: Vec<(u64, u64)>,
    },
    /// The next events for a watch.
    Events {
        /// The events, or an empty list if nothing happened within [`WAIT`].
        events: Vec<Event>,
    },
    /// The next revision that the watch needs has been compacted.
    TooOld,
    /// The events were discarded.
    Compacted {
        /// The revision from the request.
        revision: u64,
    },
    /// The lease was created.
    Granted {
        /// The lease ID from the request.
        lease: u64,
    },
    /// The lease's time to live was reset.
    Renewed,
    /// The lease has expired or never existed. The request had no effect.
    NoLease,
}

/// A change to one key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Event {
    /// The revision in which the key changed.
    pub revision: u64,
    /// The key.
    pub key: u64,
    /// The new value, or `None` if the key was deleted.
    pub value: Option<u64>,
}

/// `put x=1 y=2`, `delete x`, `attach x=1 7`, `list`, `watch 3`, `compact 3`, `grant 7 500` and
/// `renew 7`.
pub(super) const SPELLINGS: &[Spelling<Request>] = &[
    ("put", |numbers| {
        let changes = numbers.chunks(2).map(|pair| Some((pair[0], Some(*pair.get(1)?))));
        Some(Request::Write { changes: changes.collect::<Option<_>>()?, lease: None })
    }),
    ("delete", |keys| {
        Some(Request::Write { changes: keys.iter().map(|key| (*key, None)).collect(), lease: None })
    }),
    ("attach", |numbers| {
        let [key, value, lease] = exactly(numbers)?;
        Some(Request::Write { changes: vec![(key, Some(value))], lease: Some(lease) })
    }),
    ("list", |numbers| exactly(numbers).map(|[]| Request::List)),
    ("watch", |numbers| exactly(numbers).map(|[after]| Request::Watch { after })),
    ("compact", |numbers| exactly(numbers).map(|[revision]| Request::Compact { revision })),
    ("grant", |numbers| exactly(numbers).map(|[lease, ttl_ms]| Request::Grant { lease, ttl_ms })),
    ("renew", |numbers| exactly(numbers).map(|[lease]| Request::Renew { lease })),
];

fn exactly<const N: usize>(numbers: &[u64]) -> Option<[u64; N]> {
    numbers.try_into().ok()
}

/// Formats changes as `x=1 -y`.
pub(super) fn words(changes: impl IntoIterator<Item = (u64, Option<u64>)>) -> String {
    let word = |(key, value)| match value {
        Some(value) => format!("{}={value}", key_name(key)),
        None => format!("-{}", key_name(key)),
    };
    changes.into_iter().map(word).collect::<Vec<_>>().join(" ")
}

impl Request {
    /// Returns the lease that this request grants or renews.
    pub(super) const fn renews(&self) -> Option<u64> {
        match *self {
            Self::Grant { lease, .. } | Self::Renew { lease } => Some(lease),
            _ => None,
        }
    }
}

impl Response {
    /// Returns the latest revision that a write, list or watch response reports.
    pub fn revision(&self) -> Option<u64> {
        match self {
            Self::Written { revision, .. } | Self::Listed { revision, .. } => Some(*revision),
            Self::Events { events } => events.last().map(|event| event.revision),
            _ => None,
        }
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write { changes, lease } => {
                write!(f, "write {}", words(changes.iter().copied()))?;
                lease.iter().try_for_each(|lease| write!(f, " lease {lease}"))
            }
            Self::List => f.write_str("list"),
            Self::Watch { after } => write!(f, "watch after r{after}"),
            Self::Compact { revision } => write!(f, "compact r{revision}"),
            Self::Grant { lease, ttl_ms } => write!(f, "grant {lease} for {ttl_ms}ms"),
            Self::Renew { lease } => write!(f, "renew {lease}"),
        }
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Written { revision, .. } => write!(f, "r{revision}"),
            Self::Listed { revision, rows } => {
                write!(f, "r{revision} {{{}}}", words(rows.iter().map(|row| (row.0, Some(row.1)))))
            }
            Self::Events { events } if events.is_empty() => f.write_str("no events"),
            Self::Events { events } => {
                let revisions = events.chunk_by(|a, b| a.revision == b.revision).map(|all| {
                    let changes = words(all.iter().map(|event| (event.key, event.value)));
                    format!("r{} {changes}", all[0].revision)
                });
                f.write_str(&revisions.collect::<Vec<_>>().join(", "))
            }
            Self::TooOld => f.write_str("too old"),
            Self::NoLease => f.write_str("no lease"),
            Self::Compacted { .. } | Self::Granted { .. } | Self::Renewed => Ok(()),
        }
    }
}

/// `x=1`, or `-x` for a deletion.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&words([(self.key, self.value)]))
    }
}

/// A short form for reports: `r3 x=1`.
impl fmt::Debug for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "r{} {self}", self.revision)
    }
}
