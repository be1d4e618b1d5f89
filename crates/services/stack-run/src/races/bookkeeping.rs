//! Finds the tables that may rightly differ between two trials, by how a visit uses them.
//!
//! A table's name plays no part in that. It only ranks a finding, with `sounds_like_bookkeeping`.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::text::words;

use super::facts::{Fact, FactKind};
use super::objects::has_credentials;
use super::step::Step;
use super::tables::{Bookkeeping, Table};

/// The words, without a plural's `s`, for tables and columns that hold money or stock.
const AMOUNTS: [&str; 22] = [
    "allocated",
    "amount",
    "balance",
    "booking",
    "cent",
    "charge",
    "coupon",
    "credit",
    "inventory",
    "invoice",
    "ledger",
    "order",
    "paid",
    "payment",
    "payout",
    "price",
    "quantity",
    "refund",
    "seat",
    "stock",
    "total",
    "voucher",
];

pub(crate) fn classify(table: &Table, tables: &[Table], steps: &[Step]) -> Option<Bookkeeping> {
    // A ledger is used like a log, and a welcome voucher like a session.
    if table.column_names().any(is_amount_column) {
        return None;
    }

    if holds_sessions(table, steps)
        && !table.has_column(&["pass"])
        && !is_referred_to(table, tables)
    {
        Some(Bookkeeping::Sessions)
    } else {
        is_log(table, steps).then_some(Bookkeeping::Log)
    }
}

fn holds_sessions(table: &Table, steps: &[Step]) -> bool {
    let is_temporary = table.has_column(&["expir"]) || table.has_column(&["user", "agent"]);
    let is_start = |position: &usize| {
        let step = &steps[*position];
        let has_reason = match step.is_read {
            true => is_temporary || step.sets_cookie && is_looked_up(table, &steps[*position..]),
            false => is_temporary && has_credentials(steps, *position),
        };
        has_reason && facts(step, table).any(|fact| fact.subject.0 == FactKind::Inserted)
    };
    let Some(start) = (0..steps.len()).find(is_start) else { return false };

    // Credits and invitations expire too, but other requests then work on them.
    let is_session = is_looked_up(table, &steps[start..]);
    let is_upkeep = |step: &Step, fact: &Fact| match fact.subject.0 {
        _ if fact.changes_amount() => false,
        _ if step.is_read || step.has_cookie_header => true,
        FactKind::Updated => is_session,
        FactKind::Deleted => is_session || steps[start].is_read,
        _ => false,
    };
    let mut others = (0..steps.len()).filter(|position| !is_start(position)).map(|it| &steps[it]);
    others.all(|step| facts(step, table).all(|fact| is_upkeep(step, fact)))
}

/// Nothing shows which of SQLite's tables a request reads, so none of them counts as a log.
fn is_log(table: &Table, steps: &[Step]) -> bool {
    let is_used = steps.iter().any(|step| {
        step.reads(&table.name) || facts(step, table).any(|it| it.subject.0 != FactKind::Inserted)
    });

    let writers = steps.iter().filter(|step| facts(step, table).next().is_some());
    let is_log_of_requests = writers.clone().any(|step| step.is_read)
        && set_of(writers.map(|step| &step.name)).len() > 1;
    let is_log_of_timer =
        table.grows_when_idle && steps.iter().all(|step| !step.stores.contains(&table.name));

    !table.is_sqlite() && !is_used && (is_log_of_requests || is_log_of_timer)
}

fn facts<'a>(step: &'a Step, table: &'a Table) -> impl Iterator<Item = &'a Fact> {
    step.facts.iter().flatten().filter(|fact| fact.is_row() && fact.subject.1 == table.name)
}

/// Whether most of the requests that follow the first of these read a table.
fn is_looked_up(table: &Table, steps: &[Step]) -> bool {
    let later =
        steps[1..].iter().filter(|step| step.session == steps[0].session && step.has_succeeded);
    2 * later.clone().filter(|step| step.reads(&table.name)).count() > later.count()
}

/// Whether another table has a column such as `cart_id` for `shop_carts`.
fn is_referred_to(table: &Table, tables: &[Table]) -> bool {
    let Some(noun) = words(&table.name).pop() else { return false };
    let mut others = tables.iter().filter(|other| !other.is_same(table));
    others.any(|other| other.has_column(&[noun.trim_end_matches('s'), "id"]))
}

/// Makes the steps look as if they had never written to these tables, or to some files.
pub(crate) fn forget(
    steps: &mut [Step],
    names: &BTreeSet<String>,
    is_file_set_aside: impl Fn(&Fact) -> bool,
) {
    let is_set_aside = |fact: &Fact| names.contains(&fact.subject.1) || is_file_set_aside(fact);
    let is_affected = |step: &&mut Step| {
        step.facts.iter().flatten().any(is_set_aside) || !step.stores.is_disjoint(names)
    };

    for step in steps.iter_mut().filter(is_affected) {
        for facts in &mut step.facts {
            facts.retain(|fact| !is_set_aside(fact));
        }

        let has_facts = step.facts.iter().any(|facts| !facts.is_empty());
        let stores_data = step.stores.is_empty() || !step.stores.is_subset(names);
        step.writes = has_facts || !step.is_read && stores_data;
    }
}

pub(super) fn is_amount(word: &str) -> bool {
    AMOUNTS.contains(&word.trim_end_matches('s'))
}

pub(super) fn is_amount_column(name: &str) -> bool {
    !name.to_lowercase().ends_with("id") && words(name).iter().any(|word| is_amount(word))
}
