//! Ranks a finding by its damage. Names may help with that, because they never decide a verdict.

use splitbrain_stack_model::recipe::pair::{Pair, Start};
use splitbrain_stack_model::text::{sounds_like_bookkeeping, words};

use super::bookkeeping::{is_amount, is_amount_column};
use super::compare::Difference;
use super::facts::FactKind;
use crate::check::race::{Harm, RACE_BURST};

/// `is_checked` says whether the requests read one of the tables that differ.
pub(super) fn of(pair: &Pair, difference: &Difference, is_checked: bool) -> Harm {
    let has_extra = |wanted| difference.surplus.iter().any(|(kind, _)| *kind == wanted);
    let adds_rows = has_extra(FactKind::Inserted) || has_extra(FactKind::NewFile);
    let only_adds_rows = difference.subjects.iter().all(|subject @ (kind, _)| {
        matches!(kind, FactKind::Inserted | FactKind::NewFile)
            && difference.surplus.contains(subject)
    });

    let names = || difference.subjects.iter().map(|(_, name)| name);
    let exceeds_limit = !matches!(pair.start, Start::Current | Start::Initial);

    if has_extra(FactKind::Called) {
        Harm::RepeatedEffect
    } else if difference.id == RACE_BURST {
        Harm::Outage
    } else if difference.error.is_some() {
        Harm::Error
    } else if adds_rows && only_adds_rows && !is_checked && difference.has_loser {
        Harm::Leftover
    } else if exceeds_limit || names().any(|name| holds_amounts(name, difference)) {
        Harm::WrongAmount
    } else if names().len() > 0 && names().all(|name| sounds_like_bookkeeping(name)) {
        Harm::Bookkeeping
    } else if pair.kind.has_two_users() {
        Harm::OthersData
    } else if adds_rows {
        Harm::RepeatedWork
    } else {
        Harm::WrongData
    }
}

/// Orders the tables of one finding, starting with what its reader cares about most.
pub(super) fn rank(name: &str, difference: &Difference) -> (bool, bool) {
    (sounds_like_bookkeeping(name), !holds_amounts(name, difference))
}

fn holds_amounts(table: &str, difference: &Difference) -> bool {
    let has_wrong_rows = difference.subjects.iter().any(|subject| {
        subject.1 == table
            && (subject.0 == FactKind::Updated || difference.surplus.contains(subject))
    });
    let mut columns = difference.wrong_columns.iter().filter(|(name, _)| name == table);

    has_wrong_rows
        && (words(table).last().is_some_and(|word| is_amount(word))
            || columns.any(|(_, column)| is_amount_column(column)))
}
