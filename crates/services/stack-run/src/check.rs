//! The checkers. Each is a function of a run's record.
//!
//! `failure` defines their results. `once`, `followed_by`, `response_time` and `model` implement
//! the user's checks.
//!
//! `series` groups calls by kind for the built-in ones: `baseline` validates the fault-free run,
//! and `recovery` requires everything to work again after faults. `deploy` and `blocking` check a
//! deploy step, and `hidden_errors` and `vacuous` find tests that prove nothing. `cause` and
//! `lost_connections` only add notes to a finding. `client_failure`, `deploy_coverage` and
//! `requests` gather evidence, and `rejections` decides when a fault excuses an unexpected 2xx.

pub mod baseline;
mod blocking;
pub mod cause;
pub mod client_failure;
pub mod deploy;
pub mod deploy_coverage;
mod failure;
#[cfg(any(test, feature = "testing"))]
pub mod fixture;
mod followed_by;
pub(crate) mod handover;
pub(crate) mod hidden_errors;
pub mod lost_connections;
mod model;
mod once;
pub mod race;
pub mod recovery;
pub(crate) mod rejections;
pub mod requests;
mod response_time;
pub mod series;
#[cfg(test)]
mod tests;
pub mod vacuous;

use splitbrain_term::text::plural;

pub use failure::{
    CHECK, CheckResult, DEPLOY_FAILED, EXIT, Failure, LOST, NO_PROGRESS, Unrecovered,
};
pub use followed_by::{Rows, followed_by, side_effects};
pub(crate) use followed_by::{Tally, tally};
pub use model::{history, model};
pub(crate) use once::unattributed;
pub use once::{checks_of, once};
pub(crate) use response_time::response_time;

/// The rows that `psql -x` has printed, in words; `None` if there are none.
pub fn rows(printed: &str) -> Option<String> {
    let rows = Vec::from_iter(printed.split("\n\n").map(str::trim).filter(|it| !it.is_empty()));
    let first = rows.first()?.replace('\n', ", ");
    Some(match rows.len() {
        1 => format!("the query returns {first}"),
        count => format!("the query returns {}, such as {first}", plural(count as u64, "row")),
    })
}
