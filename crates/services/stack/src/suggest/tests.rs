//! What is learned from small databases, and what is not.

mod links;

use std::collections::BTreeSet;

use serde_json::json;
use splitbrain_stack_model::config::Dialect;
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_model::protocol::Signature;
use splitbrain_stack_run::record::CallKind;

use super::learn::{Writers, learn};
use super::*;

/// Tables are written as `name: column column | value value | ...`, with `#` after number columns.
fn snapshot(tables: &[&str]) -> Snapshot {
    let (mut columns, mut rows) = (String::new(), String::new());
    for (index, table) in BTreeSet::from_iter(tables).into_iter().enumerate() {
        let (name, rest) = table.split_once(':').unwrap();
        let mut lines = rest.split('|').map(str::split_whitespace);
        for column in lines.next().unwrap() {
            let (column, kind) =
                column.strip_suffix('#').map_or((column, "text"), |it| (it, "numeric"));
            columns += &format!("{}\n", json!([name, column, name, column, kind]));
        }
        for line in lines {
            rows += &format!(
                "{}\n",
                json!(Vec::from_iter(
                    [index.to_string()].into_iter().chain(line.map(String::from))
                ))
            );
        }
    }
    let mut snapshot = Snapshot::default();
    snapshot.read(ProgramId(0), Dialect::Postgres, &columns, |_| Some(rows));
    snapshot
}

/// The invariants of the first two states that the third one breaks.
fn broken(states: [&[&str]; 3], writers: &Writers<'_>) -> Vec<String> {
    let [before, after, faulty] = states.map(snapshot);
    learn(&before, &after, &after, writers, None)
        .iter()
        .filter(|it| !it.holds(&faulty))
        .map(Invariant::name)
        .collect()
}

#[test]
fn identifiers_must_be_unique_but_amounts_and_times_need_not() {
    let empty = "charges: payment amount# paid_at";
    let good = format!("{empty} | pay-1 17 day-1 | pay-2 4 day-2 | pay-3 90 day-3");
    let bad = format!("{good} | pay-3 90 day-3");
    assert_eq!(
        broken([&[empty], &[&good], &[&bad]], &Writers::default()),
        ["unique-charges-payment"]
    );
}

#[test]
fn a_parent_needs_a_child_only_if_one_request_writes_both() {
    let items = "items: id# orderId# | 1 1 | 2 2 | 3 3";
    let states: [&[&str]; 3] = [
        &["items: id# orderId#", "orders: id#"],
        &[items, "orders: id# | 1 | 2 | 3"],
        &[items, "orders: id# | 1 | 2 | 3 | 4"],
    ];
    let [post, put] = ["POST", "PUT"].map(|it| CallKind {
        from: ProgramId(0),
        to: ProgramId(0),
        signature: Signature::verb(it),
    });
    let writers = |kind| {
        Writers([("orders".into(), [Some(&post)].into()), ("items".into(), [kind].into())].into())
    };
    assert_eq!(broken(states, &writers(Some(&post))), ["all-orders-in-items"]);
    assert_eq!(broken(states, &writers(None)), ["all-orders-in-items"]);
    assert!(broken(states, &writers(Some(&put))).is_empty());
}

#[test]
fn counters_follow_their_rows_but_unrelated_sequences_do_not() {
    let sales = "sales: item price# | tea 0.5 | tea 2 | jam 1.25";
    let states: [&[&str]; 3] = [
        &[
            "sales: item price#",
            "stock: item left# revenue# | tea 9 0 | jam 5 0",
            "fences: fence# | 0",
        ],
        &[sales, "stock: item left# revenue# | tea 7 2.50 | jam 4 1.25", "fences: fence# | 3"],
        &[sales, "stock: item left# revenue# | tea 8 2 | jam 4 1.25", "fences: fence# | 5"],
    ];
    assert_eq!(broken(states, &Writers::default()), ["total-stock-left", "total-stock-revenue"]);
}

#[test]
fn transfers_keep_the_sum() {
    let states: [&[&str]; 3] =
        [&["bank: cash# | 5 | 5"], &["bank: cash# | -2 | 12"], &["bank: cash# | -2 | 5"]];
    assert_eq!(broken(states, &Writers::default()), ["total-bank-cash"]);
}

#[test]
fn secrets_logs_and_garbled_output_are_not_read() {
    for table in ["users: password | hunter2", "audit_logs: id | 1", "short: a b | 1"] {
        assert_eq!(snapshot(&[table]), Snapshot::default(), "{table}");
    }
}

#[test]
fn unix_times_are_not_summed_whatever_their_names() {
    let empty = ["visits: since#", "devices: since#"];
    for (start, is_time) in [("170000000", true), ("170000000000", true), ("100000000", false)] {
        let [a, b] = empty.map(|it| format!("{it} | {start}1 | {start}2 | {start}3 | 0"));
        let found = broken([&empty, &[&a, &b], &[&a, &b.replace('3', "4")]], &Writers::default());
        assert_eq!(found.is_empty(), is_time, "{start}");
    }
}
