//! Chooses the calls that tell a race's story, starting with the one to blame.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{CallClass, DataEffect, Resource};

use super::{conflict, differs_only_in_reads, last_write};
use crate::races::compare::Difference;
use crate::races::facts::{FactKind, Subject};
use crate::races::trial::{A, B, Trial};
use crate::record::footprint::target;
use crate::record::{Call, Record};

/// The requests, then each side's read, write and commit of the affected tables, and then the rest.
pub(super) fn key_calls(record: &Record, trial: &Trial, difference: &Difference) -> Vec<CallId> {
    let (calls, held) = (&record.calls, trial.held.as_ref().map(|it| it.1));
    let all = || trial.calls.iter().map(|it| it.0);
    let mut chosen = Vec::from_iter(trial.requests.iter().map(|it| it.0));
    let last_write = last_write(record, trial);
    chosen.extend(last_write.filter(|_| differs_only_in_reads(difference)));
    let repeated = difference.repeated_effect();
    chosen.extend(all().filter(|it| Some(&*calls[*it].kind.signature.to_string()) == repeated));
    chosen.extend(held.filter(|_| trial.cut.is_some()));
    chosen
        .extend(all().filter(|it| !calls[*it].has_succeeded() && !calls[*it].is_blocking).take(2));
    chosen.extend(difference.error.iter().filter_map(|it| it.call));
    if let Some((FactKind::Read, name)) = difference.subjects.first() {
        let mut reads = trial.reads.values().filter_map(|it| it.call);
        chosen.extend(reads.find(|it| calls[*it].kind.signature.to_string() == *name));
    }
    // The read that went stale, and the other side's version of it. If the held side has read the
    // damaged table before, that read is the one.
    let damaged = difference.subjects.first().map(|(_, name)| name.as_str());
    let has_read_damaged_table = |read: CallId| {
        let mut earlier = all().take_while(|id| *id < read).map(|id| &calls[id]);
        Some(target(&calls[read])) != damaged
            && earlier.any(|call| !call.may_write() && Some(target(call)) == damaged)
    };
    let is_stale =
        |read: &CallId| !calls[*read].may_write() && last_write.is_none_or(|last| *read < last);
    let held = held.filter(|call| calls[*call].may_write() || !has_read_damaged_table(*call));
    if let Some(read) = held.filter(is_stale) {
        let twin = all().find(|it| *it > read && calls[*it].kind == calls[read].kind);
        chosen.extend([read].into_iter().chain(twin));
    }
    let stale_write = stale_write(record, trial, difference);
    let stale_write = stale_write.filter(|[_, read, _]| !has_read_damaged_table(*read));
    chosen.extend(stale_write.into_iter().flatten());
    // A write that matched nothing makes no sense without the one that got there first.
    let is_empty = |id: &CallId| {
        let call = &calls[*id];
        call.has_succeeded()
            && call.effect() == DataEffect::Unchanged
            && !difference.has_only_wrong_new_rows()
    };
    if let Some((loser, winner)) = all().filter(is_empty).find_map(|loser| {
        Some((
            loser,
            all()
                .find(|it| *it < loser && calls[*it].text == calls[loser].text && !is_empty(it))?,
        ))
    }) {
        chosen.extend([winner, loser]);
    }
    let tables = difference.subjects.iter().filter_map(|it| it.1.split('.').next());
    let mut tables = Vec::from_iter(conflict(record, trial).map(target).into_iter().chain(tables));
    tables.splice(tables.len().min(1)..tables.len().min(1), held.map(|it| target(&calls[it])));
    tables.extend(all().filter(|it| calls[*it].may_write()).map(|it| target(&calls[it])));
    let mut seen = BTreeSet::new();
    for table in tables.into_iter().filter(|it| seen.insert(*it)) {
        let sides = [Some(A), Some(B), None]
            .map(|side| accesses(record, &trial.calls_of(side), table, difference));
        chosen.extend((0..3).flat_map(|rank| sides.iter().filter_map(move |it| it[rank])));
    }
    chosen.extend(all());
    chosen
}

/// The write that acts on the held request's last read, that read, and the other request's write
/// which has made it stale. Damage to another table is only its consequence, unless it comes first.
fn stale_write(record: &Record, trial: &Trial, difference: &Difference) -> Option<[CallId; 3]> {
    let (side, held, _) = trial.held.as_ref().filter(|_| trial.cut.is_none())?;
    let calls = &record.calls;
    let statements = |side: usize| {
        let ids = trial.calls_of(Some(side)).into_iter();
        ids.filter(|id| matches!(calls[*id].resource, Resource::Table(_)))
    };
    let first_write = |side: usize, table: &str| {
        statements(side).find(|id| calls[*id].may_write() && target(&calls[*id]) == table)
    };

    let read = statements(*side).rfind(|id| id <= held && !calls[*id].may_write())?;
    let table = target(&calls[read]);
    let rival = first_write(1 - side, table).filter(|rival| *rival > read)?;
    let write = first_write(*side, table).filter(|write| write >= held)?;

    let is_in_table = |(kind, _): &&Subject| *kind <= FactKind::Duplicate;
    let (_, damaged) = difference.subjects.first().filter(is_in_table)?;
    let damage = first_write(*side, damaged.split('.').next()?);
    damage.is_none_or(|damage| write < damage).then_some([write, read, rival])
}

/// Whether a write assigns one of the columns that have ended up wrong.
fn sets_wrong_column(write: &Call, difference: &Difference) -> bool {
    let text = write.text.to_lowercase();
    let Some((_, rest)) = text.split_once(" set ") else { return false };
    let assignments = rest.split(" where ").next().unwrap_or_default().split(',');
    let targets = assignments.filter_map(|assignment| Some(assignment.split_once('=')?.0));
    let is_punctuation = |letter: char| !letter.is_alphanumeric() && letter != '_';
    let names = targets.filter_map(|name| name.split(is_punctuation).rfind(|it| !it.is_empty()));
    let names = set_of(names);

    // If there is a row too many, its insert has done the damage.
    let has_extra_row = difference.surplus.contains(&(FactKind::Inserted, target(write).into()));
    let mut columns = difference.wrong_columns.iter().filter(|(table, _)| table == target(write));
    !has_extra_row && columns.any(|(_, column)| names.contains(column.to_lowercase().as_str()))
}

/// One side's last write of a wrong value to a table, or else its first, with the read before it
/// and the commit after it. If it never read the table, its second write may explain a deadlock.
fn accesses(
    record: &Record,
    ids: &[CallId],
    table: &str,
    difference: &Difference,
) -> [Option<CallId>; 3] {
    let is_commit = |it: &CallId| record.calls[*it].kind.signature.commit.is_some();
    let own =
        ids.iter().copied().filter(|it| target(&record.calls[*it]) == table && !is_commit(it));
    let mut writes = own.clone().filter(|it| record.calls[*it].may_write());
    let harmful = writes.clone().rfind(|it| sets_wrong_column(&record.calls[*it], difference));
    let write = harmful.or(writes.clone().next());
    let mut reads = own.filter(|it| !record.calls[*it].may_write());
    let first_write = writes.clone().next();
    let read = reads
        .clone()
        .take_while(|it| first_write.is_none_or(|write| *it < write))
        .last()
        .or(reads.next());
    let uncommitted = write.filter(|it| record.calls[*it].class == CallClass::UncommittedWrite);
    let commit =
        uncommitted.and_then(|write| ids.iter().copied().find(|it| *it > write && is_commit(it)));
    [write, read.or(writes.find(|it| Some(*it) != write)), commit]
}
