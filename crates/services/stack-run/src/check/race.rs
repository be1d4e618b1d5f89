//! What a report says about a race, and the patterns that races follow.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::CallId;

pub const RACE_ERROR: &str = "RACE-ERROR";
pub const RACE_DATA: &str = "RACE-DATA";
pub(crate) const RACE_RETRY: &str = "RACE-RETRY";
pub(crate) const RACE_SUCCESS: &str = "RACE-SUCCESS";
pub(crate) const RACE_BURST: &str = "RACE-BURST";
pub const DAILY_JOB: &str = "DAILY-JOB";

/// Whether a finding is a difference in data.
pub fn is_about_data(id: &str) -> bool {
    [RACE_DATA, RACE_RETRY, RACE_SUCCESS, DAILY_JOB].contains(&id)
}

/// Every finding does, except for a leftover, or a difference in data with `strict = false`.
pub fn fails_test(system: &System, id: &str, harm: Option<Harm>) -> bool {
    let is_tolerated = harm == Some(Harm::Leftover) || !system.races.is_strict;
    !(is_about_data(id) && is_tolerated)
}

#[derive(Clone)]
pub struct Race {
    /// The name of request A, which `[accepted]` refers to.
    pub at: String,
    /// The names of the tables and calls that it has damaged, which `[accepted]` refers to as well.
    pub data: BTreeSet<String>,
    pub has_two_users: bool,
    pub pattern: Pattern,
    pub harm: Harm,
    /// Whether each call belongs to A (0) or B (1).
    pub sides: BTreeMap<CallId, usize>,
    /// The calls to show, starting with the most important.
    pub calls: Vec<CallId>,
    pub differences: Vec<Contrast>,
    /// The columns that have ended up wrong, in lowercase.
    pub columns: BTreeSet<String>,
    pub script: Option<Script>,
}

/// A Python script that shows a race against the running application.
#[derive(Clone)]
pub struct Script {
    pub text: String,
    /// The command that runs it, with capitals for what its user must fill in.
    pub usage: String,
}

/// What a race does to the people who use the service, starting with the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Harm {
    /// Something outside the system happens twice, such as a payment or an email.
    RepeatedEffect,
    FailedCheck,
    /// Money or stock is wrong, or a limit is exceeded.
    WrongAmount,
    /// The service stops serving everyone.
    Outage,
    /// One user's request damages the data of another.
    OthersData,
    /// Something that a user asked for is done twice, such as an order.
    RepeatedWork,
    WrongData,
    /// A request fails, but the user knows.
    Error,
    /// Only a table that sounds like a log is wrong.
    Bookkeeping,
    /// A row is left over, and nothing was seen to use it.
    Leftover,
}

/// One table or response, in the failing run and in the most similar serial one. The field names
/// are part of the JSON output.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Contrast {
    pub subject: String,
    pub actual: String,
    pub serial: String,
    /// What kind of run `serial` comes from.
    #[serde(skip)]
    pub label: &'static str,
}

/// Where a request keeps the data that a race has damaged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Store {
    SqlServer,
    Sqlite,
    Redis,
    Files,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pattern {
    pub name: &'static str,
    pub fix: &'static str,
    /// The chapter of the guide that teaches it.
    pub lesson: &'static str,
}

impl Contrast {
    pub const fn new(subject: String, actual: String, serial: String) -> Self {
        Self { subject, actual, serial, label: "in sequence" }
    }

    /// The label and the text for each run.
    pub fn lines(&self) -> [(&'static str, String); 2] {
        [("this run", &self.actual), (self.label, &self.serial)]
            .map(|(label, text)| (label, format!("{}: {text}", self.subject)))
    }
}

impl Pattern {
    pub(crate) const LOST_UPDATE: Self = Self {
        name: "lost update",
        fix: "read the row with FOR UPDATE, or, for a counter, add to it in the UPDATE itself",
        lesson: "sql-races",
    };
    pub(crate) const CHECK_THEN_INSERT: Self = Self {
        name: "check then insert",
        fix: "rely on a unique constraint, and handle its error or use an upsert",
        lesson: "sql-races",
    };
    pub(crate) const UNHANDLED_DUPLICATE: Self = Self {
        fix: "catch the error of the constraint that you already have, or use an upsert",
        ..Self::CHECK_THEN_INSERT
    };
    /// Normal use also has several rows with the values that the request looks for.
    pub(crate) const CONDITIONAL_INSERT: Self = Self {
        fix: "lock the parent row with FOR UPDATE before the check, and insert in that transaction",
        ..Self::CHECK_THEN_INSERT
    };
    pub(crate) const CHECK_THEN_ACT: Self = Self {
        name: "check then act",
        fix: "read with FOR UPDATE, or repeat the condition in the write and check its row count",
        lesson: "sql-races",
    };
    pub(crate) const WRITE_SKEW: Self = Self {
        name: "write skew",
        fix: "lock a row that both requests share before the check, or use SERIALIZABLE and retry",
        lesson: "sql-races",
    };
    pub(crate) const INCONSISTENT_READ: Self = Self {
        name: "inconsistent read",
        fix: "read everything in one query or snapshot, or allow for rows that have just changed",
        lesson: "sql-races",
    };
    pub(crate) const DEADLOCK: Self = Self {
        name: "deadlock",
        fix: "lock the rows in a fixed order, and retry the transaction",
        lesson: "sql-races",
    };
    pub(crate) const UNHANDLED_CONFLICT: Self = Self {
        name: "unhandled conflict",
        fix: "retry the whole transaction, or respond with 409",
        lesson: "sql-races",
    };
    pub const JOB_BEFORE_COMMIT: Self = Self {
        name: "job before commit",
        fix: "enqueue the job after the last commit, or use an outbox",
        lesson: "queues",
    };
    pub(crate) const UNCLAIMED_WORK: Self = Self {
        name: "unclaimed work",
        fix: "claim each row first, with a conditional UPDATE or FOR UPDATE SKIP LOCKED",
        lesson: "queues",
    };
    pub const EARLY_WEBHOOK: Self = Self {
        name: "webhook before commit",
        fix: "commit before calling the provider, or reject the webhook so that it is retried",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const REPEATED_WEBHOOK: Self = Self {
        name: "repeated webhook",
        fix: "store its ID under a unique constraint, in the same transaction as its effect",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const PARTIAL_WRITE: Self = Self {
        name: "partial write",
        fix: "make the writes in one transaction, or let a retry finish the rest",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const UNRECORDED_EFFECT: Self = Self {
        fix: "let a retry repeat the call with the same idempotency key, and then finish the rest",
        ..Self::PARTIAL_WRITE
    };
    pub(crate) const STALE_CACHE: Self = Self {
        name: "stale cache",
        fix: "invalidate after the commit, and guard the fill with a lease or a version",
        lesson: "redis",
    };
    pub(crate) const STALE_REPLICA: Self = Self {
        name: "stale replica",
        fix: "read from the primary after a write, or wait for the replica to catch up",
        lesson: "postgres-replicas",
    };
    pub(crate) const REPEATED_CALL: Self = Self {
        name: "repeated side effect",
        fix: "send an idempotency key that is the same for every retry of the request",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const REPEATED_EMAIL: Self = Self {
        name: "repeated side effect",
        fix: "commit a record of the email before you send it, and check that on a retry",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const IGNORED_KEY: Self = Self {
        name: "ignored idempotency key",
        fix: "store the key under a unique constraint, in the same transaction as its effect",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const SWALLOWED_ERROR: Self = Self {
        name: "swallowed error",
        fix: "respond with an error, or retry the call from an outbox until it succeeds",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const STUCK_JOB: Self = Self {
        name: "stuck job",
        fix: "keep a job in durable storage until it is done, and hand it out again when its lease \
              expires, or mark it as failed",
        lesson: "queues",
    };
    pub(crate) const REPEATED_JOB: Self = Self {
        name: "repeated job",
        fix: "commit a job's writes together with the record that it is done",
        lesson: "queues",
    };
    pub(crate) const UNSAFE_READ: Self = Self {
        name: "read with a side effect",
        fix: "do the work in the request that causes it, or first claim it with a conditional write",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const STALE_PAGE: Self = Self {
        name: "stale page",
        fix: "check again when you write, under a lock or with a constraint, and respond with 409",
        lesson: "sql-races",
    };
    pub(crate) const UNENFORCED_RULE: Self = Self {
        name: "unenforced rule",
        fix: "reject or ignore the second request, ideally with a constraint in the database",
        lesson: "idempotent-endpoint",
    };
    pub(crate) const POOL_DEADLOCK: Self = Self {
        name: "pool deadlock",
        fix: "pass on the connection or worker that a request has, instead of waiting for another",
        lesson: "load",
    };
    pub(crate) const CLOCK_CHANGE: Self = Self {
        name: "daylight saving time",
        fix: "compute each run from the local date in its time zone, and record the dates that are done",
        lesson: "time",
    };
    pub(crate) const UNCLAIMED_DAY: Self = Self {
        name: "unclaimed work",
        fix: "claim each day's run first, with an INSERT under a unique constraint",
        lesson: "queues",
    };

    /// The same pattern, with advice that a store can follow.
    pub(crate) fn for_store(self, store: Store) -> Self {
        let is_about_locks = [
            Self::LOST_UPDATE,
            Self::CONDITIONAL_INSERT,
            Self::CHECK_THEN_ACT,
            Self::WRITE_SKEW,
            Self::UNHANDLED_CONFLICT,
        ];
        match store {
            _ if !is_about_locks.contains(&self) => self,
            Store::SqlServer => self,
            Store::Sqlite => Self {
                fix: "put the read and the write in one transaction that starts with BEGIN IMMEDIATE",
                ..self
            },
            Store::Redis => Self {
                fix: "use one atomic command such as INCR or SET XX, a script, or WATCH with a retry",
                lesson: "redis",
                ..self
            },
            Store::Files => Self {
                fix: "hold a lock such as flock from the read to the write, or claim a file by renaming it",
                ..self
            },
        }
    }

    /// The pattern behind a PostgreSQL or MySQL error that concurrency can cause.
    pub fn of_error(code: &str) -> Option<Self> {
        match code {
            "23505" | "23P01" | "1062" => Some(Self::UNHANDLED_DUPLICATE),
            "23503" | "23514" | "1451" | "1452" | "3819" | "4025" => Some(Self::CHECK_THEN_ACT),
            "40P01" | "1213" => Some(Self::DEADLOCK),
            "40001" | "55P03" | "1020" | "1205" | "3572" => Some(Self::UNHANDLED_CONFLICT),
            _ => None,
        }
    }
}
