//! Decides from a serial trial whether two users' requests have any data in common.
//!
//! A wrong answer only costs trials, or leaves a pair with its most promising one.

use std::collections::BTreeSet;

use splitbrain_stack_model::config::System;
use splitbrain_stack_model::protocol::Resource;

use super::facts::{Fact, FactKind};
use super::step::Step;
use super::trial::{A, B, Trial};
use crate::record::footprint::{Footprint, is_redis};
use crate::record::{Call, Record};

/// `serial` is a trial in which two users have sent this step, one after the other.
pub(crate) fn shares_data(system: &System, record: &Record, step: &Step, serial: &Trial) -> bool {
    let calls_of = |side| {
        let calls = serial.calls_of(Some(side)).into_iter().map(|id| &record.calls[id]);
        Vec::from_iter(calls.filter(|call| call.is_work()))
    };
    let [first, second] = [A, B].map(calls_of);
    let all = || first.iter().chain(&second).copied();
    let is_understood = |call: &Call| {
        matches!(call.resource, Resource::Table(_))
            // SQLite's reads cannot be seen.
            || call.kind.signature.commit.is_some() && !call.is_file_operation()
            || is_redis(call) && matches!(call.resource, Resource::Key(_))
            || system.program(call.to).builtin.is_some()
    };
    if step.background.is_some() || !all().any(Call::may_write) || !all().all(is_understood) {
        return true;
    }
    let written = Footprint { written: Footprint::of(all()).written, ..Footprint::default() };
    let selections = |calls: &[&Call]| {
        let contested =
            calls.iter().filter(|call| Footprint::of([**call]).conflicts_with(&written));
        BTreeSet::from_iter(contested.filter_map(|call| selection(call)))
    };
    // If both users update the same row, the two requests change fewer rows than twice one.
    let is_update = |fact: &&Fact| matches!(fact.subject, (FactKind::Updated, _));
    let updates = |facts: &[Fact]| facts.iter().filter(is_update).count();
    !selections(&first).is_disjoint(&selections(&second))
        || updates(&serial.facts) < 2 * updates(&step.facts[1])
}

/// What decides which existing data a call uses: a key, or a table and a condition.
fn selection(call: &Call) -> Option<String> {
    match &call.resource {
        Resource::Key(key) => Some(key.clone()),
        Resource::Table(table) if call.kind.signature.commit.is_none() => {
            let text = call.text.to_lowercase();
            let is_plain_insert = call.kind.signature.verb == "INSERT" && !text.contains("select");
            let condition = text.split_once(" where ").map_or("", |(_, condition)| condition);
            (!is_plain_insert).then(|| format!("{table} {condition}"))
        }
        _ => None,
    }
}
