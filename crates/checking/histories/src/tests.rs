//! Tests of the judges: histories that they must accept or reject.
//!
//! The self-test kit compares the judges with an algorithm that tries every order: see fuzz.rs.
//! `units/` plants bugs that one or the other must detect.

pub(crate) mod cases;
mod history_file;
pub(crate) mod isolation;
pub(crate) mod kafka;
pub(crate) mod memory;
pub(crate) mod objects;
pub(crate) mod weak_isolation;

#[test]
fn judges_accept_and_reject_as_expected() {
    let failures = cases::failures();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn logs_are_judged_as_expected() {
    let failures = kafka::failures();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
