//! Finds the errors that a server reported to a setup command or migration that exited with 0.
//!
//! The rule is the same for every protocol. An error is fatal if a write was lost. It is only
//! doubtful if a correct script may well ignore it, or if the call may not have been a write.

use std::collections::BTreeSet;

use splitbrain_stack_model::protocol::SMTP;

use crate::record::Call;

/// The errors of a script that creates what already exists, or removes what doesn't.
const ALREADY_DONE: [&[&str]; 5] = [
    // PostgreSQL: a duplicate database, schema, table, column, object, function or key.
    &["42P04", "42P06", "42P07", "42701", "42710", "42723", "23505"],
    // MySQL: a duplicate database, table, column, index, primary key, constraint or key.
    &["1007", "1050", "1060", "1061", "1068", "1826", "3822", "1022", "1062", "1586"],
    // MySQL: a duplicate routine, trigger, event, user or plugin.
    &["1304", "1359", "1537", "1396", "1125", "1968"],
    // MySQL: no such column, index, constraint or grant to remove.
    &["1091", "3821", "3940", "1141", "1147"],
    // Redis and HTTP.
    &["BUSYGROUP", "409"],
];
/// MySQL's errors for a grantee or definer that is unknown, or that only root may name.
const UNKNOWN_OWNER: [&str; 4] = ["1133", "1227", "1410", "1449"];
/// The SQLSTATE for a missing role or other object.
const UNDEFINED_OBJECT: &str = "42704";
const UNDEFINED_COLUMN: &str = "42703";
/// A syntax error is never deliberate in PostgreSQL. MySQL clients use them to detect features.
const SYNTAX_ERROR: &str = "42601";

#[derive(Default)]
pub(crate) struct HiddenErrors<'a> {
    /// The first write that failed and was never repeated successfully.
    pub(crate) fatal: Option<&'a Call>,
    /// The first error that a correct script may well ignore.
    pub doubtful: Option<&'a Call>,
}

/// `calls` are those of one command.
pub(crate) fn find<'a>(calls: &[&'a Call]) -> HiddenErrors<'a> {
    let (mut found, mut later_successes) = (HiddenErrors::default(), BTreeSet::new());
    for call in calls.iter().rev().filter(|it| it.outcome().is_some()) {
        if call.has_succeeded() {
            later_successes.insert(&call.text);
        }
        // Nothing tells whether a statement that could not be prepared was a write.
        if call.is_prepare() && call.is_error() {
            found.doubtful = Some(call);
        }
        if later_successes.contains(&call.text) || is_routine(call) {
            continue;
        }
        // A script need not care whether its mail was accepted.
        let is_mail = call.protocol.is_some_and(|it| it.name == SMTP.name);
        if is_mail || may_be_ignored(call) {
            found.doubtful = Some(call);
        } else {
            found.fatal = Some(call);
        }
    }
    found
}

/// Whether an error is not even worth a warning.
fn is_routine(call: &Call) -> bool {
    let (verb, code) = (&*call.kind.signature.verb, call.code());
    // Migration tools query their version table to find out whether it exists.
    let is_probe = !call.may_write() && code != SYNTAX_ERROR;
    let is_removal = verb.starts_with("DELETE") || verb == "PURGE";
    let is_cleanup = verb.starts_with("DROP") || is_removal && matches!(code, "404" | "NOT_FOUND");
    is_probe || is_cleanup || code == "NOSCRIPT"
}

fn may_be_ignored(call: &Call) -> bool {
    let (code, message) = (call.code(), call.result_text());
    // MariaDB has no error code of its own for a duplicate foreign key.
    let is_done =
        ALREADY_DONE.iter().any(|it| it.contains(&code)) || message.contains("(errno: 121 ");
    // Dumps name owners that don't exist on a fresh server.
    let is_ownership =
        UNKNOWN_OWNER.contains(&code) || code == UNDEFINED_OBJECT && message.contains("role ");
    let is_already_gone = [UNDEFINED_OBJECT, UNDEFINED_COLUMN].contains(&code)
        && call.kind.signature.verb.starts_with("ALTER")
        && !call.text.contains(',')
        && [" drop column ", " drop constraint "]
            .iter()
            .any(|it| call.text.to_lowercase().contains(it));
    // Whether a gRPC method writes is only a guess from its name.
    is_done || is_already_gone || is_ownership || call.kind.signature.verb.starts_with("gRPC")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::{record, system};

    fn severity(calls: &str, message: &str) -> &'static str {
        let mut record = record(&system(""), 0, &format!("app db {calls}"));
        record.calls.raw[0].response.as_mut().unwrap().text = message.into();
        match find(&Vec::from_iter(&record.calls)) {
            HiddenErrors { fatal: Some(_), .. } => "fatal",
            HiddenErrors { doubtful: Some(_), .. } => "doubtful",
            _ => "fine",
        }
    }

    #[test]
    fn only_a_lost_write_is_fatal() {
        for (calls, expected) in [
            ("INSERT t: 42P01", "fatal"),
            ("INSERT t: 42P01 ok", "fine"),
            ("INSERT t: ok 42P01", "fatal"),
            ("INSERT t: 23505", "doubtful"),
            ("CREATE t: 42P07", "doubtful"),
            ("SELECT t: 42P01", "fine"),
            ("SELECT t: 42601", "fatal"),
            ("DROP t: 42P01", "fine"),
            ("prepare: 42P01", "doubtful"),
            ("INSERT t: 1146", "fatal"),
            ("INSERT t: 1062", "doubtful"),
            ("CREATE t: 1064", "fatal"),
            ("CREATE t: 1050", "doubtful"),
            ("CREATE t: 1449", "doubtful"),
            ("ALTER t: 1091", "doubtful"),
            ("SELECT $$: 1064", "fine"),
            ("PUBLISH jobs: NOT_FOUND", "fatal"),
            ("PURGE jobs: NOT_FOUND", "fine"),
            ("PURGE jobs: ACCESS_REFUSED", "fatal"),
            ("EVALSHA: NOSCRIPT", "fine"),
            ("PUT /users: 404", "fatal"),
            ("PUT /users: 409", "doubtful"),
            ("DELETE /users: 404", "fine"),
            ("gRPC Users/Resolve: NOT_FOUND", "doubtful"),
        ] {
            assert_eq!(severity(calls, ""), expected, "{calls}");
        }
    }

    #[test]
    fn a_migration_may_drop_what_is_already_gone() {
        for (change, is_fatal) in [
            ("drop constraint c", false),
            ("alter c drop not null", true),
            ("drop column c, add d int", true),
        ] {
            let mut record = record(&system(""), 0, "app db ALTER t: 42704");
            record.calls.raw[0].text = format!("alter table t {change}");

            let found = find(&Vec::from_iter(&record.calls));
            assert_eq!(found.fatal.is_some(), is_fatal, "{change}");
        }
    }

    #[test]
    fn only_a_lost_mail_is_tolerated() {
        for (protocol, is_fatal) in [("smtp", false), ("mysql", true), ("postgres", true)] {
            let mut record = record(&system(""), 0, "app db INSERT t: 1146");
            record.calls.raw[0].protocol =
                splitbrain_stack_model::protocol::Protocol::named(protocol);
            let found = find(&Vec::from_iter(&record.calls));
            assert_eq!(found.fatal.is_some(), is_fatal, "{protocol}");
        }
    }

    #[test]
    fn the_message_decides_if_the_code_is_ambiguous() {
        for (code, message, expected) in [
            ("42704", "role \"bob\" does not exist", "doubtful"),
            ("42704", "type \"mood\" does not exist", "fatal"),
            ("1005", "Can't create table t (errno: 121 \"Duplicate key\")", "doubtful"),
            ("1005", "Can't create table t (errno: 150 \"Foreign key\")", "fatal"),
        ] {
            assert_eq!(severity(&format!("ALTER t: {code}"), message), expected, "{message}");
        }
    }
}
