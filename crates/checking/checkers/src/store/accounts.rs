//! The accounts of a store, between which transfers move money.
//!
//! RULES       `BANK-TOTAL`      a read of all accounts does not add up to 0.
//!             `BANK-OVERDRAWN`  a transfer succeeds, and leaves less than its floor.
//!             `BANK-BALANCE`    an answer shows, or a refusal implies, a balance outside the range
//!                               that the other transfers allow.
//! CAVEATS     Not every balance within that range is possible. Lists show the finer errors.

use std::ops::RangeInclusive;

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::store::{ACCOUNTS, Op, Store, Value};
use splitbrain_core::{End, ErrorCode, Operation, Outcome, Verdict};

use super::results;
use crate::cases::Cases;

/// Whether these operations are a transfer, a read of all accounts, or nothing.
pub(super) fn is_known(ops: &[Op]) -> bool {
    match ops {
        [Op::Add { key: to, amount, floor: None }, Op::Add { key: from, amount: back, .. }] => {
            let are_accounts = [from, to].iter().all(|key| ACCOUNTS.contains(&key.as_str()));
            are_accounts && from != to && amount.checked_neg() == Some(*back)
        }
        _ => ops.is_empty() || is_audit(ops),
    }
}

fn is_audit(ops: &[Op]) -> bool {
    ops.iter().map(|op| op.is_read().then(|| op.key())).eq(ACCOUNTS.map(Some))
}

pub(super) fn judge(all: &[Operation<Store>], verdict: &mut Verdict) {
    let [mut total, mut overdrawn, mut balance] =
        ["BANK-TOTAL", "BANK-OVERDRAWN", "BANK-BALANCE"].map(Cases::new);
    let accounts = ACCOUNTS.map(|name| Account::new(name, all));
    for (at, operation) in all.iter().enumerate() {
        let (ops, results) = (operation.request.ops(), results(operation));
        let who = || {
            let request = Store::describe_request(&operation.request);
            format!("{}'s {request} on {}", operation.process, operation.node)
        };
        let sum = results.filter(|_| is_audit(ops)).map_or(0, |all| all.iter().map(money).sum());
        if sum != 0_i128 {
            total.add(
                || format!("{} shows a total of {sum}, but the total must stay 0", who()),
                torn(all, operation, sum).chain([at]),
            );
        }
        for (place, op) in ops.iter().enumerate() {
            let Some(account) = accounts.iter().find(|it| it.name == op.key()) else { continue };
            let (amount, floor) = match op {
                Op::Add { amount, floor, .. } => (i128::from(*amount), floor.map(i128::from)),
                _ => (0, None),
            };
            let (name, range) = (account.name, account.before(operation, amount));
            let had = || format!("but {name} had between {} and {}", range.start(), range.end());
            if let Some(after) = results.map(|results| money(&results[place])) {
                if floor.is_some_and(|floor| after < floor) {
                    overdrawn.add(
                        || format!("{} left {after} in {name}, below its minimum", who()),
                        [at],
                    );
                } else if !range.contains(&(after - amount)) {
                    balance.add(
                        || format!("{} found {} in {name}, {}", who(), after - amount, had()),
                        [at],
                    );
                }
            } else if let Outcome::Failed { code: ErrorCode::PRECONDITION_FAILED, .. } =
                operation.outcome
                && floor.is_some_and(|floor| range.start() + amount >= floor)
            {
                balance.add(
                    || format!("{} was rejected for insufficient funds, {}", who(), had()),
                    [at],
                );
            }
        }
    }
    for cases in [total, overdrawn, balance] {
        cases.into_verdict(verdict);
    }
}

/// The last transfer that would explain the wrong total of a read, if only half of it has happened.
fn torn(
    all: &[Operation<Store>],
    read: &Operation<Store>,
    sum: i128,
) -> impl Iterator<Item = usize> {
    let fits = move |op: &Op| matches!(op, Op::Add { amount, .. } if i128::from(*amount) == sum);
    let is_it =
        move |at: &usize| !read.precedes(&all[*at]) && all[*at].request.ops().iter().any(fits);
    (0..all.len()).rev().filter(is_it).take(1)
}

fn money(value: &Value) -> i128 {
    value.as_deref().and_then(|text| text.parse::<i64>().ok()).map_or(0, i128::from)
}

/// The money that has come and gone: for certain once a transfer is acknowledged, and perhaps once
/// it is sent.
struct Account {
    name: &'static str,
    acknowledged: Sums,
    sent: Sums,
}

/// After each moment of the history, the sum of all losses and that of all gains.
struct Sums(Vec<(u32, i128, i128)>);

impl Account {
    fn new(name: &'static str, all: &[Operation<Store>]) -> Self {
        let (mut acknowledged, mut sent) = (Vec::new(), Vec::new());
        for operation in all.iter().filter(|it| it.end() != End::Failed) {
            for op in operation.request.ops().iter().filter(|op| op.key() == name) {
                let Op::Add { amount, .. } = *op else { continue };
                sent.push((operation.invoked.order, amount));
                let end = operation.completed.filter(|_| operation.end() == End::Ok);
                acknowledged.extend(end.map(|end| (end.order, amount)));
            }
        }
        Self { name, acknowledged: Sums::new(acknowledged), sent: Sums::new(sent) }
    }

    /// The balances that an operation can have found, which itself adds `amount`.
    fn before(&self, operation: &Operation<Store>, amount: i128) -> RangeInclusive<i128> {
        let own = if operation.end() == End::Failed { 0 } else { amount };
        let (lost, gained) = self.acknowledged.until(operation.invoked.order);
        let (may_lose, may_gain) =
            self.sent.until(operation.completed.map_or(u32::MAX, |it| it.order));
        gained + may_lose - own.min(0)..=lost + may_gain - own.max(0)
    }
}

impl Sums {
    fn new(mut amounts: Vec<(u32, i64)>) -> Self {
        amounts.sort_unstable();
        let (mut lost, mut gained) = (0, 0);
        let add = |(order, amount): (u32, i64)| {
            *(if amount < 0 { &mut lost } else { &mut gained }) += i128::from(amount);
            (order, lost, gained)
        };
        Self(amounts.into_iter().map(add).collect())
    }

    fn until(&self, order: u32) -> (i128, i128) {
        let earlier = &self.0[..self.0.partition_point(|(at, ..)| *at < order)];
        earlier.last().map_or((0, 0), |(_, lost, gained)| (*lost, *gained))
    }
}
