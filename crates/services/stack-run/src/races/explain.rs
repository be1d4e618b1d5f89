//! Turns a difference into a finding: its message and its pattern.

mod blame;

use std::collections::BTreeSet;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::ids::{CallId, Side};
use splitbrain_stack_model::messages::mail::SEND;
use splitbrain_stack_model::protocol::Resource;
use splitbrain_stack_model::recipe::pair::{Limit, LimitPlace, Pair, PairKind, Start};
use splitbrain_stack_model::text::words;

use super::compare::{Difference, RESPONSES, status_text};
use super::effects::repetition;
use super::facts::{FactKind, Subject};
use super::harm;
use super::points::{Cut, Stage};
use super::trial::{A, B, Trial};
use crate::check::Failure;
use crate::check::race::{Harm, Pattern, RACE_BURST, RACE_DATA, RACE_SUCCESS, Race, Store};
use crate::record::footprint::{Footprint, is_redis, target};
use crate::record::{Call, Record};

/// `names` are those of the two requests.
pub fn failure(
    record: &Record,
    pair: &Pair,
    names: &[String; 2],
    trial: &Trial,
    difference: &Difference,
) -> Failure {
    // Of equally important tables, the one that is written first is usually the cause.
    let writes = || trial.calls.iter().map(|it| &record.calls[it.0]).filter(|it| it.may_write());
    let rank = |name: &str| {
        let first_write = writes().position(|it| name.split('.').next() == Some(target(it)));
        (harm::rank(name, difference), first_write.unwrap_or(usize::MAX))
    };
    let difference = &mut difference.clone();
    difference.subjects.shared_sort_by_key(|it| rank(&it.1));
    difference.contrasts.shared_sort_by_key(|it| (it.subject != RESPONSES, rank(&it.subject)));
    let sentence = sentence(record, pair, names, trial, difference);
    let race = race(record, pair, &names[A], trial, difference);
    let calls = difference.error.iter().filter_map(|it| it.call).collect();
    Failure { calls, race: Some(Box::new(race)), ..Failure::new(difference.id, sentence) }
}

/// A check's failure, as the result of a race.
pub(crate) fn failed_check(
    check: Failure,
    race: Failure,
    pair: &Pair,
    (names, trial): (&[String; 2], &Trial),
    is_in_sequence: bool,
) -> Failure {
    let mut failure = Failure { race: race.race, ..check };
    let mut situation = disturbance(pair, names, trial);
    if is_in_sequence {
        situation = situation.replace(" at once", " in a row").replace(" overlaps ", " precedes ");
    }

    failure.finding.sentence = format!("{situation}, a check fails. {}", failure.finding.sentence);
    if let Some(race) = &mut failure.race {
        race.harm = race.harm.min(Harm::FailedCheck);
        race.pattern = if is_in_sequence { Pattern::UNENFORCED_RULE } else { race.pattern };
    }
    failure
}

/// A repeated payment or email comes first, because it is what the reader needs to know.
fn sentence(
    record: &Record,
    pair: &Pair,
    names: &[String; 2],
    trial: &Trial,
    difference: &Difference,
) -> String {
    if let Some(headline) = &difference.headline {
        return headline.clone();
    }

    let situation = disturbance(pair, names, trial);
    let effect = effect(record, trial, difference);
    match difference.repeated_effect().filter(|_| difference.error.is_none()) {
        Some(name) => format!("{} {situation}", repetition(name)),
        None if trial.has_background_fault() && difference.id == RACE_SUCCESS => {
            format!("{situation}, the job is never finished: {effect}")
        }
        None => format!("{situation}, {effect}"),
    }
}

fn disturbance(pair: &Pair, names: &[String; 2], trial: &Trial) -> String {
    match (&trial.cut, &trial.replies) {
        (Some(cut), [Some(reply), None]) if cut.stage != Stage::Background => {
            format!("when {} responds with {} although {}", names[A], reply.status, fault(cut))
        }
        (Some(cut), _) if cut.stage == Stage::Background => {
            format!(
                "when the background work of {} is interrupted because {}",
                names[A],
                fault(cut)
            )
        }
        (Some(cut), _) => format!("when {} is retried after {}", names[A], fault(cut)),
        (None, _) => situation(pair, names),
    }
}

fn fault(cut: &Cut) -> String {
    let call = &cut.name;
    match (cut.stage, cut.point.sender) {
        _ if cut.is_crash => format!("a crash prevents its {call}"),
        (Stage::Response, _) => "its response is lost".into(),
        (_, Side::Callee) => format!("the response to its {call} is lost"),
        (_, Side::Caller) => format!("its {call} fails"),
    }
}

pub fn situation(pair: &Pair, [a, b]: &[String; 2]) -> String {
    let name = |field: &str| field.trim_start_matches('/').replace('/', ".");
    let what = match &pair.kind {
        PairKind::Timers => format!("two instances pick up the work from {a} at once"),
        PairKind::Background => format!("the background work of {a} starts early"),
        PairKind::Twice => format!("{a} is sent twice at once"),
        PairKind::Reload => format!("{a} is reloaded"),
        PairKind::StalePage(_) => {
            format!("two users load the same page, and then send {a} in turn")
        }
        PairKind::Callback => format!("{b} arrives before {a} has finished"),
        PairKind::SharedObject(_) => format!("two users send {a} for the same object at once"),
        PairKind::Users | PairKind::SameObject if a == b => format!("two users send {a} at once"),
        PairKind::Neighbour if a == b => format!("two {a} requests overlap"),
        PairKind::Users | PairKind::SameObject | PairKind::Neighbour => format!("{a} overlaps {b}"),
        PairKind::Varied(field) => format!("{a} overlaps one with a different {}", name(field)),
        PairKind::Reversed(field) => {
            format!("two users send {a} with {} in opposite orders", name(field))
        }
        PairKind::Lag if a == b => format!("{a} is sent twice while a replica lags"),
        PairKind::Lag => format!("{b} follows {a} while a replica lags"),
        PairKind::Redelivery => format!("the webhook {a} is delivered again"),
        PairKind::Retry => format!("{a} fails halfway and is retried"),
        PairKind::Burst => format!("many {a} requests arrive at once"),
        PairKind::Days(change) if change.offsets[0] == change.offsets[1] => "days pass".into(),
        PairKind::Days(change) => format!("days pass and the clocks change in {}", change.zone),
    };
    match &pair.start {
        Start::Current | Start::Initial => format!("when {what}"),
        Start::Lowered(Limit { place: LimitPlace::Field { pointer, .. }, value }) => {
            format!("when {what} and its {} is {value}", name(pointer))
        }
        Start::Lowered(Limit { place: LimitPlace::Column { table, column }, value }) => {
            format!("when {what} and {table}.{column} is {value}")
        }
        Start::Repeated(_) | Start::RepeatedFromSetup(_) => {
            format!("when {what} and only one more is allowed")
        }
        Start::LastOne(it) => {
            format!("when {what} and {}.{} allows only one more", it.table, it.column)
        }
    }
}

fn effect(record: &Record, trial: &Trial, difference: &Difference) -> String {
    if let Some(error) = &difference.error {
        let later = error.call.filter(|call| trial.requests.iter().all(|it| it.0 != *call));
        let who = later.map_or("one request".into(), |it| {
            format!("a later {}", record.calls[it].kind.signature)
        });
        return format!("{who} gets {}", status_text(error.status));
    }
    if let Some(value) = difference.wrong_value.as_ref().filter(|_| trial.cut.is_some()) {
        return value.clone();
    }

    let is_lost = difference.id == RACE_SUCCESS;
    let read = difference.subjects.iter().find(|(kind, _)| is_lost && *kind == FactKind::Read);
    match read.or(difference.subjects.first()) {
        Some((FactKind::Read, name)) if is_lost => format!("{name} does not return its result"),
        Some((FactKind::Called, name)) if is_lost => format!("it acts as if {name} had succeeded"),
        None => "both succeed, although only one should".into(),
        Some((FactKind::Read, name)) => format!("{name} returns different data"),
        Some((FactKind::Called, name)) => format!("the calls to {name} differ"),
        Some(subject @ (FactKind::Duplicate, name)) if difference.surplus.contains(subject) => {
            format!("two rows get the same {name}")
        }
        Some((FactKind::Duplicate, name)) => format!("two rows no longer share their {name}"),
        Some((FactKind::Key, name)) => format!("the key {name} ends up with a different value"),
        Some((FactKind::NewFile | FactKind::File, name)) => {
            format!("{name} ends up with different contents")
        }
        Some((_, name)) => {
            let others =
                difference.subjects.iter().filter(|it| it.0 <= FactKind::Deleted && it.1 != *name);
            match &Vec::from_iter(set_of(others.map(|it| &it.1)))[..] {
                [] => format!("the table {name} ends up with different rows"),
                [other] => format!("the tables {name} and {other} end up with different rows"),
                all => format!("{name} and {} other tables end up with different rows", all.len()),
            }
        }
    }
}

fn race(record: &Record, pair: &Pair, at: &str, trial: &Trial, difference: &Difference) -> Race {
    let worker = (pair.kind == PairKind::Background).then_some(B);
    let mut sides = map_of(trial.calls.iter().filter_map(|it| Some((it.0, it.1.or(worker)?))));
    sides.extend(trial.requests.iter().copied());
    Race {
        at: at.into(),
        data: damaged_data(record, trial, difference),
        has_two_users: pair.kind.has_two_users(),
        pattern: pattern(record, pair, trial, difference)
            .for_store(store(record, trial, difference)),
        harm: harm(record, pair, trial, difference),
        sides,
        calls: blame::key_calls(record, trial, difference),
        differences: difference.contrasts.clone(),
        columns: set_of(difference.wrong_columns.iter().map(|(_, name)| name.to_lowercase())),
        script: None,
    }
}

/// The tables, updated columns and calls that differ, or the statement behind an error. A later
/// read only counts if nothing else shows the damage.
pub(crate) fn damaged_data(
    record: &Record,
    trial: &Trial,
    difference: &Difference,
) -> BTreeSet<String> {
    let parts = |(kind, name): &Subject| {
        let columns = difference.wrong_columns.iter().filter(|(table, _)| table == name);
        let columns = Vec::from_iter(columns.map(|(_, column)| format!("{name}.{column}")));
        if *kind == FactKind::Updated && !columns.is_empty() { columns } else { vec![name.clone()] }
    };
    let names = |are_reads: bool| {
        let subjects = difference.subjects.iter();
        let subjects = subjects.filter(|(kind, _)| (*kind == FactKind::Read) == are_reads);
        set_of(subjects.flat_map(parts))
    };

    let mut data = names(false);
    if difference.error.is_some() {
        data.extend(conflict(record, trial).map(|call| call.kind.signature.to_string()));
    } else if data.is_empty() {
        data = names(true);
    }

    if data.is_empty() { [RESPONSES.into()].into() } else { data }
}

pub(crate) fn harm(record: &Record, pair: &Pair, trial: &Trial, difference: &Difference) -> Harm {
    // An unwanted row matters if a request checks that table, or if both users were told it worked.
    let reads =
        trial.calls.iter().map(|(id, _)| &record.calls[*id]).filter(|call| !call.may_write());
    let read = Footprint::of(reads).touched;
    let is_checked = difference.subjects.iter().any(|(_, table)| read.contains(table))
        || store(record, trial, difference) == Store::Sqlite;

    harm::of(pair, difference, is_checked)
}

/// Whether a difference is a bug of its own, even if another overlap of its pair gets an error. A
/// lock stops a lost write to a file, but not a reader from seeing that file half written.
pub(crate) fn stands_alone(record: &Record, trial: &Trial, difference: &Difference) -> bool {
    let is_in_file = difference.id == RACE_DATA && store(record, trial, difference) == Store::Files;
    is_in_file || difference.repeated_effect().is_some()
}

/// The last statement that the database rejected because of the other side.
pub(crate) fn conflict<'a>(record: &'a Record, trial: &Trial) -> Option<&'a Call> {
    trial
        .calls
        .iter()
        .map(|it| &record.calls[it.0])
        .rfind(|it| Pattern::of_error(it.code()).is_some())
}

/// If only later reads differ, the held side's last write has usually overwritten something.
fn last_write(record: &Record, trial: &Trial) -> Option<CallId> {
    let own = trial.calls_of(trial.held.as_ref().map(|(side, ..)| *side));
    own.into_iter().rfind(|id| record.calls[*id].may_write() && !record.calls[*id].is_commit())
}

fn differs_only_in_reads(difference: &Difference) -> bool {
    let mut kinds = difference.subjects.iter().map(|(kind, _)| *kind);
    difference.id == RACE_DATA && kinds.len() > 0 && kinds.all(|kind| kind == FactKind::Read)
}

fn store(record: &Record, trial: &Trial, difference: &Difference) -> Store {
    let calls = Vec::from_iter(trial.calls.iter().map(|(id, _)| &record.calls[*id]));
    let last = last_write(record, trial).filter(|_| differs_only_in_reads(difference));
    let suspects = last.map_or(calls, |id| vec![&record.calls[id]]);
    let has_sql = suspects.iter().any(|call| matches!(call.resource, Resource::Table(_)));
    let has =
        |is_wanted: fn(&Call) -> bool| !has_sql && suspects.iter().any(|call| is_wanted(call));
    if has(Call::is_sqlite_commit) {
        Store::Sqlite
    } else if has(Call::is_file_operation) {
        Store::Files
    } else if has(is_redis) {
        Store::Redis
    } else {
        Store::SqlServer
    }
}

/// Whether the held side's last write replaces a value that it had read, unlike a cache fill.
fn overwrites_its_read(record: &Record, trial: &Trial) -> bool {
    let Some(write) = last_write(record, trial).map(|id| &record.calls[id]) else { return false };
    let own = trial.calls_of(trial.held.as_ref().map(|(side, ..)| *side));
    let mut reads = own.iter().map(|id| &record.calls[*id]).filter(|call| !call.may_write());
    let has_found = |read: &Call| read.response.as_ref().is_some_and(|it| !it.is_empty());
    write.is_file_operation()
        || is_redis(write) && reads.any(|read| read.resource == write.resource && has_found(read))
}

/// Whether both sides run the same updates, but never with the same condition. A lock on its own
/// row then doesn't protect either from the other.
fn change_different_rows(record: &Record, trial: &Trial) -> bool {
    let [one, other] = [A, B].map(|side| {
        let calls = trial.calls_of(Some(side)).into_iter().map(|id| &record.calls[id]);
        set_of(calls.filter(|call| call.may_write()).filter_map(|call| {
            let text = call.text.to_lowercase();
            Some((&call.kind, text.split_once(" where ")?.1.to_owned()))
        }))
    });

    let is_shared = |kind| other.iter().any(|(other, _)| *other == kind);
    one.iter().any(|(kind, _)| is_shared(*kind)) && one.is_disjoint(&other)
}

fn pattern_of_cut(trial: &Trial, difference: &Difference) -> Pattern {
    let Some(cut) = &trial.cut else { return Pattern::PARTIAL_WRITE };
    let is_lost = difference.id == RACE_SUCCESS;

    match (difference.repeated_effect(), cut.stage) {
        (Some(SEND), _) => Pattern::REPEATED_EMAIL,
        (Some(_), _) => Pattern::REPEATED_CALL,
        (None, Stage::Background) if is_lost => Pattern::STUCK_JOB,
        (None, Stage::Background) => Pattern::REPEATED_JOB,
        _ if is_lost => Pattern::SWALLOWED_ERROR,
        (None, Stage::Response) if cut.has_key => Pattern::IGNORED_KEY,
        (None, Stage::AfterEffect) => Pattern::UNRECORDED_EFFECT,
        _ => Pattern::PARTIAL_WRITE,
    }
}

/// A unique constraint only fits if the request has looked for a row by its values, and found none.
/// A condition on a range or a state means that other rows may have the same values.
fn pattern_of_insert(record: &Record, trial: &Trial, difference: &Difference) -> Pattern {
    const FILTERS: [&str; 12] = [
        "active", "between", "deleted", "false", "like", "not", "null", "or", "state", "status",
        "sum", "true",
    ];

    let is_lookup = |read: &Call| {
        let text = read.text.to_lowercase();
        let unquoted = String::from_iter(text.split('\'').step_by(2));
        let Some((_, condition)) = unquoted.split_once(" where ") else { return false };
        let condition = condition.split(" order by ").next().unwrap_or(condition);

        let has_found = read.response.as_ref().is_some_and(|it| !it.is_empty());
        let is_count = ["count(", "exists"].iter().any(|word| unquoted.contains(word));
        let has_filter = condition.contains(['<', '>'])
            || unquoted.contains("sum(")
            || words(condition).iter().any(|word| FILTERS.contains(&word.as_str()));
        (is_count || !has_found) && !has_filter
    };

    let is_about_extra_row = |read: &&Call| {
        let subject = (FactKind::Inserted, target(read).to_owned());
        !read.may_write() && difference.surplus.contains(&subject)
    };
    let mut reads = trial.calls.iter().map(|(id, _)| &record.calls[*id]).filter(is_about_extra_row);
    let is_unique =
        |read: &Call| is_lookup(read) && !difference.shared_tables.contains(target(read));

    match reads.next() {
        Some(read) if !is_unique(read) => Pattern::CONDITIONAL_INSERT,
        _ => Pattern::CHECK_THEN_INSERT,
    }
}

fn pattern(record: &Record, pair: &Pair, trial: &Trial, difference: &Difference) -> Pattern {
    let calls = || trial.calls.iter().map(|it| &record.calls[it.0]);
    let read = Footprint::of(calls().filter(|it| !it.may_write())).touched;
    let error = conflict(record, trial).and_then(|it| Pattern::of_error(it.code()));
    let has_surplus = |kind| difference.surplus.iter().any(|it| it.0 == kind);
    let inserts_what_it_checked =
        difference.surplus.iter().any(|it| it.0 == FactKind::Inserted && read.contains(&it.1));
    let is_same_row = matches!(pair.kind, PairKind::Twice | PairKind::Users)
        && pair.start.repetitions() == 0
        && !matches!(pair.start, Start::Lowered(_));
    let has_failed_reader = trial.requests.iter().any(|&(id, side)| {
        difference.error.as_ref().is_some_and(|it| it.call == Some(id))
            && trial
                .calls_of(Some(side))
                .into_iter()
                .chain([id])
                .all(|it| !record.calls[it].may_write())
    });
    let first = difference.subjects.first().map(|it| it.0);
    match (&pair.kind, error) {
        (PairKind::Timers, _) => Pattern::UNCLAIMED_WORK,
        (PairKind::Background, _) => Pattern::JOB_BEFORE_COMMIT,
        (PairKind::Callback, _) => Pattern::EARLY_WEBHOOK,
        (PairKind::Reload, _) => Pattern::UNSAFE_READ,
        (PairKind::StalePage(_), _) => Pattern::STALE_PAGE,
        (PairKind::Lag, _) => Pattern::STALE_REPLICA,
        (PairKind::Redelivery, _) => Pattern::REPEATED_WEBHOOK,
        (PairKind::Retry, _) => pattern_of_cut(trial, difference),
        (PairKind::Burst, _) if difference.id == RACE_BURST => Pattern::POOL_DEADLOCK,
        (PairKind::Days(_), _) if difference.is_on_each_instance => Pattern::UNCLAIMED_DAY,
        (PairKind::Days(_), _) => Pattern::CLOCK_CHANGE,
        (_, Some(pattern)) => pattern,
        _ if has_failed_reader && calls().any(Call::is_file_operation) => Pattern::CHECK_THEN_ACT,
        _ if has_failed_reader => Pattern::INCONSISTENT_READ,
        _ if matches!(pair.start, Start::LastOne(_)) => Pattern::CHECK_THEN_ACT,
        _ if has_surplus(FactKind::Duplicate) => Pattern::CHECK_THEN_INSERT,
        _ if inserts_what_it_checked && is_same_row => pattern_of_insert(record, trial, difference),
        _ if inserts_what_it_checked => Pattern::WRITE_SKEW,
        (PairKind::Neighbour, _) if change_different_rows(record, trial) => Pattern::WRITE_SKEW,
        _ if [FactKind::Inserted, FactKind::NewFile, FactKind::Called]
            .map(has_surplus)
            .contains(&true) =>
        {
            Pattern::CHECK_THEN_ACT
        }
        _ if !is_same_row && (has_surplus(FactKind::Updated) || has_surplus(FactKind::Deleted)) => {
            Pattern::WRITE_SKEW
        }
        _ if difference.has_only_wrong_new_rows() => Pattern::CHECK_THEN_ACT,
        _ if difference.error.is_some() || first.is_none() => Pattern::CHECK_THEN_ACT,
        _ if calls().next().is_some() && calls().all(is_redis) => Pattern::LOST_UPDATE,
        _ if overwrites_its_read(record, trial) => Pattern::LOST_UPDATE,
        _ if first == Some(FactKind::Read) && calls().next().is_some() => Pattern::STALE_CACHE,
        _ => Pattern::LOST_UPDATE,
    }
}
