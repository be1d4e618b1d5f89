//! Sets, counters and accounts that agree in the end: compares every finding of their judges with
//! its definition.

use std::collections::BTreeSet;

use splitbrain_core::workload::bank::{self, Bank};
use splitbrain_core::workload::g_set::{self, GSet};
use splitbrain_core::workload::pn_counter::{self, PnCounter};
use splitbrain_core::{
    Api, ErrorCode, History, NodeId, Operation, Outcome as Answer, ProcessId, Rng, Stamp, Time,
};

use super::{Model, Outcome, Tally, below, number, without_bugs};
use crate::Judge;

/// Sets, which only grow, and counters and accounts, which only add up.
pub(super) const MODELS: &[Model] = &[
    Model { name: "growing-set", run: |rng, count| run(rng, count, random_set, set) },
    Model { name: "growing-counter", run: |rng, count| run(rng, count, random_counter, counter) },
    Model { name: "growing-bank", run: |rng, count| run(rng, count, random_bank, accounts) },
];

fn run<W: Judge>(
    rng: &mut Rng,
    count: u64,
    random: impl Fn(&mut Rng) -> History<W>,
    definition: impl Fn(&History<W>) -> BTreeSet<&'static str>,
) -> Outcome {
    let mut tally = Tally::default();
    for number in 0..count {
        let history = random(rng);
        let expected = without_bugs(|| definition(&history));
        let verdict = W::judge(&history);
        let found: BTreeSet<&str> = verdict.findings.iter().map(|it| &*it.id).collect();
        if found != expected {
            return Err(format!(
                "history {number}: found {found:?}, expected {expected:?}: {history:?}"
            ));
        }
        tally.histories += 1;
        tally.invalid += u64::from(!expected.is_empty());
    }
    Ok(tally)
}

/// Draws operations in the order of their requests. `ask` gives each request and its answer. Some
/// operations fail, and some get no answer. The last few belong to the last phase.
fn drawn<A: Api>(
    rng: &mut Rng,
    mut ask: impl FnMut(&mut Rng, bool) -> (A::Request, A::Response),
) -> History<A> {
    let count = 2 + below(rng, 7);
    let settled = below(rng, count + 1);
    let operations = (0..count).map(|at| {
        let (request, response) = ask(rng, at >= settled);
        let outcome = match rng.below(10) {
            0 => Answer::Failed { code: ErrorCode::TEMPORARILY_UNAVAILABLE, text: String::new() },
            1 => Answer::Unknown,
            _ => Answer::Ok(response),
        };
        let stamp = |order| Stamp { order, at: Time::from_nanos(u64::from(order)) };
        let end = number(2 * at + 1 + 2 * below(rng, 3));
        Operation {
            process: ProcessId(number(below(rng, 3))),
            node: NodeId(1),
            request,
            invoked: stamp(number(2 * at)),
            completed: (rng.below(12) > 0).then(|| stamp(end)),
            outcome,
            last: at >= settled,
        }
    });
    History { operations: operations.collect() }
}

fn random_set(rng: &mut Rng) -> History<GSet> {
    let wrong = rng.below(3);
    let mut added: Vec<u64> = Vec::new();
    drawn(rng, |rng, last| {
        if rng.below(if last { 8 } else { 2 }) == 0 {
            let element = rng.below(9);
            added.push(element);
            return (g_set::Request::Add { element }, g_set::Response::AddOk);
        }
        let all: BTreeSet<u64> = added.iter().copied().collect();
        let mut value: Vec<u64> = all.into_iter().filter(|_| last || rng.below(3) > 0).collect();
        if rng.below(6) < wrong {
            match rng.below(4) {
                0 => value.push(rng.below(12)),
                1 if !value.is_empty() => value.push(value[0]),
                _ => drop(value.pop()),
            }
        }
        (g_set::Request::Read, g_set::Response::ReadOk { value })
    })
}

/// The findings of a set, each by its definition.
fn set(history: &History<GSet>) -> BTreeSet<&'static str> {
    type Op = Operation<GSet>;
    let ended = |it: &Op| it.completed.map_or(u32::MAX, |stamp| stamp.order);
    let shown = |it: &Op| match it.response() {
        Some(g_set::Response::ReadOk { value }) => Some(value.clone()),
        _ => None,
    };
    let adds = |value: u64| {
        let of = move |it: &&Op| match it.request {
            g_set::Request::Add { element } => element == value,
            g_set::Request::Read => false,
        };
        history.operations.iter().filter(of)
    };
    let reads = || history.operations.iter().filter_map(|it| Some((it, shown(it)?)));
    // Whether the add was requested before the read ended, and is not known to have failed.
    let may_show = |value: u64, read: &Op| {
        let mut may = adds(value).filter(|it| !matches!(it.outcome, Answer::Failed { .. }));
        may.any(|it| it.invoked.order < ended(read))
    };
    let known_before = |value: u64, read: &Op| {
        let acknowledged = adds(value).filter(|it| it.response().is_some());
        // If an answer has no time, it counts as given at once.
        let acknowledged = acknowledged.map(|it| it.completed.unwrap_or(it.invoked).order);
        let seen = reads().filter(|(_, shown)| shown.contains(&value)).map(|(it, _)| ended(it));
        acknowledged.chain(seen).any(|order| order < read.invoked.order)
    };
    let lost = |value: u64| {
        let misses = |(read, shown): &(&Op, Vec<u64>)| {
            read.last && !shown.contains(&value) && known_before(value, read)
        };
        reads().filter(misses).any(|(read, _)| may_show(value, read))
    };
    let phantom =
        |value: u64| reads().any(|(read, shown)| shown.contains(&value) && !may_show(value, read));
    let twice = |value: u64| {
        let count = |shown: &[u64]| shown.iter().filter(|it| **it == value).count();
        adds(value).next().is_some() && reads().any(|(_, shown)| count(&shown) > 1)
    };
    let any = |holds: &dyn Fn(u64) -> bool| (0..20).any(holds);
    let all =
        [("SET-LOST", any(&lost)), ("SET-PHANTOM", any(&phantom)), ("SET-DUPLICATED", any(&twice))];
    all.into_iter().filter(|(_, is)| *is).map(|(id, _)| id).collect()
}

fn random_counter(rng: &mut Rng) -> History<PnCounter> {
    let wrong = rng.below(3);
    let mut deltas: Vec<i64> = Vec::new();
    drawn(rng, |rng, last| {
        if rng.below(if last { 8 } else { 2 }) == 0 {
            let delta = i64::from(number(below(rng, 12))) - 4;
            deltas.push(delta);
            return (pn_counter::Request::Add { delta }, pn_counter::Response::AddOk);
        }
        let mut value: i64 = deltas.iter().filter(|_| last || rng.below(3) > 0).sum();
        if rng.below(6) < wrong {
            value += i64::from(number(below(rng, 9))) - 4;
        }
        (pn_counter::Request::Read, pn_counter::Response::ReadOk { value })
    })
}

/// The findings of a counter, each by its definition.
fn counter(history: &History<PnCounter>) -> BTreeSet<&'static str> {
    type Op = Operation<PnCounter>;
    let ended = |it: &Op| it.completed.map_or(u32::MAX, |stamp| stamp.order);
    let added = |it: &Op| match it.request {
        pn_counter::Request::Add { delta } => {
            Some(delta).filter(|_| !matches!(it.outcome, Answer::Failed { .. }))
        }
        pn_counter::Request::Read => None,
    };
    let wrong = |read: &Op| {
        let Some(pn_counter::Response::ReadOk { value }) = read.response() else { return false };
        let must = |it: &Op| read.last && it.response().is_some() && ended(it) < read.invoked.order;
        let asked: Vec<(&Op, i64)> = history
            .operations
            .iter()
            .filter(|it| it.invoked.order < ended(read))
            .filter_map(|it| Some((it, added(it)?)))
            .collect();
        !(0..1_u32 << asked.len()).any(|mask| {
            let taken = |at: &usize| mask >> at & 1 == 1;
            let all: Vec<usize> = (0..asked.len()).filter(taken).collect();
            let sum: i64 = all.iter().map(|at| asked[*at].1).sum();
            sum == *value
                && asked.iter().enumerate().all(|(at, (it, _))| all.contains(&at) || !must(it))
        })
    };
    let any = |last: bool| history.operations.iter().any(|it| it.last == last && wrong(it));
    let all = [("COUNTER-WRONG", any(true)), ("COUNTER-IMPOSSIBLE", any(false))];
    all.into_iter().filter(|(_, is)| *is).map(|(id, _)| id).collect()
}

/// Transfers between three accounts. Some of them go wrong.
fn random_bank(rng: &mut Rng) -> History<Bank> {
    let wrong = rng.below(3);
    let mut balances = [Bank::OPENING; 6];
    let mut history = drawn(rng, |rng, last| {
        if !last && rng.below(3) > 0 {
            let (from, way, amount) = (below(rng, 3), 1 + below(rng, 2), 1 + number(below(rng, 3)));
            let (to, amount) = ((from + way) % 3, i64::from(amount));
            let (takes, gives) = match rng.below(8) {
                0 if wrong > 0 => (1, 0),
                1 if wrong > 0 => (0, 1),
                2 if wrong > 0 => (2, 2),
                3 => (0, 0),
                _ => (1, 1),
            };
            balances[from] -= takes * amount;
            balances[to] += gives * amount;
            let (from, to) = (from as u64, to as u64);
            return (bank::Request::Transfer { from, to, amount }, bank::Response::TransferOk);
        }
        let account = below(rng, 3);
        let (account, balance) = (account as u64, balances[account]);
        (bank::Request::Balance { account }, bank::Response::BalanceOk { balance })
    });
    // In the end, one client reads all balances.
    let stamp = |order| Stamp { order, at: Time::from_nanos(u64::from(order)) };
    for (account, balance) in (0..).zip(balances) {
        let order = number(100 + 2 * history.operations.len());
        history.operations.push(Operation {
            process: ProcessId(7),
            node: NodeId(1),
            request: bank::Request::Balance { account },
            invoked: stamp(order),
            completed: Some(stamp(order + 1)),
            outcome: Answer::Ok(bank::Response::BalanceOk { balance }),
            last: true,
        });
    }
    history
}

fn ended(operation: &Operation<Bank>) -> u32 {
    operation.completed.map_or(u32::MAX, |stamp| stamp.order)
}

/// The account and the balance that a client read.
fn seen(operation: &Operation<Bank>) -> Option<(usize, i64)> {
    match (&operation.request, operation.response()) {
        (bank::Request::Balance { account }, Some(bank::Response::BalanceOk { balance })) => {
            Some((usize::try_from(*account).unwrap_or(0), *balance))
        }
        _ => None,
    }
}

fn is_transfer(operation: &&Operation<Bank>) -> bool {
    matches!(operation.request, bank::Request::Transfer { .. })
}

/// The findings of a bank, each by its definition. Each transfer may have happened before the
/// reads, after them or, if its client has given up, between them: all combinations are tried.
fn accounts(history: &History<Bank>) -> BTreeSet<&'static str> {
    let transfers: Vec<_> = history.operations.iter().filter(is_transfer).collect();
    let together = together(history);
    let wrong = |reads: &[&Operation<Bank>]| {
        let count = 3_u32.pow(u32::try_from(transfers.len()).unwrap_or(u32::MAX));
        !(0..count).any(|cases| explains(&transfers, cases, reads))
    };
    let total = |reads: &[&Operation<Bank>]| {
        let all = reads.iter().filter_map(|it| seen(it));
        reads.len() == 6 && all.map(|(_, balance)| balance).sum::<i64>() != 300
    };
    let overdrawn = |it: &Operation<Bank>| seen(it).is_some_and(|(_, balance)| balance < 0);
    let all = [
        ("BANK-TOTAL", together.iter().any(|reads| total(reads) && wrong(reads))),
        ("BANK-BALANCE", together.iter().any(|reads| !total(reads) && wrong(reads))),
        ("BANK-OVERDRAWN", history.operations.iter().any(overdrawn)),
    ];
    all.into_iter().filter(|(_, is)| *is).map(|(id, _)| id).collect()
}

/// Groups the balances that show one state: the last reads of one client, until it reads an account
/// again. Every other balance is a group of its own.
fn together(history: &History<Bank>) -> Vec<Vec<&Operation<Bank>>> {
    let is_quiet = |it: &Operation<Bank>| {
        history.operations.iter().filter(is_transfer).all(|transfer| {
            let end = transfer.response().map_or(0, |_| ended(transfer));
            transfer.invoked.order < it.invoked.order && end < it.invoked.order
        })
    };
    let mut together: Vec<Vec<&Operation<Bank>>> = Vec::new();
    for read in history.operations.iter().filter(|it| seen(it).is_some()) {
        let account = |it: &Operation<Bank>| seen(it).map(|(account, _)| account);
        let is_new = |it: &&Operation<Bank>| account(it) != account(read);
        let mut rows = together.iter_mut().rev().filter(|row| row[0].last && is_quiet(row[0]));
        match rows.find(|row| row[0].process == read.process) {
            Some(row) if read.last && row.iter().all(is_new) => row.push(read),
            _ => together.push(vec![read]),
        }
    }
    together
}

/// Whether the transfers may have happened in this way, and explain the balances. `cases` has one
/// digit for each transfer, in base 3: after the reads, before them, or between them.
fn explains(transfers: &[&Operation<Bank>], mut cases: u32, reads: &[&Operation<Bank>]) -> bool {
    let end = ended(reads[reads.len() - 1]);
    let mut balances = [Bank::OPENING; 6];
    let place = |account: u64| {
        reads.iter().position(|it| seen(it).is_some_and(|(of, _)| of as u64 == account))
    };
    for transfer in transfers {
        let case = cases % 3;
        cases /= 3;
        let is_in = case > 0;
        let acknowledged = transfer.response().is_some();
        let must = acknowledged && ended(transfer) < reads[0].invoked.order;
        let refused = matches!(transfer.outcome, Answer::Failed { .. });
        let may = !refused && transfer.invoked.order < end;
        if is_in && !may || must && !is_in {
            return false;
        }
        if let (true, bank::Request::Transfer { from, to, amount }) = (is_in, &transfer.request) {
            let (first, second) = (place(*from), place(*to));
            if case == 2 && (acknowledged || first.is_none() || second.is_none()) {
                return false;
            }
            // Only the second of the two reads includes a transfer between them.
            if case == 1 || first > second {
                balances[usize::try_from(*from).unwrap_or(0)] -= amount;
            }
            if case == 1 || second > first {
                balances[usize::try_from(*to).unwrap_or(0)] += amount;
            }
        }
    }
    reads.iter().filter_map(|it| seen(it)).all(|(account, balance)| balances[account] == balance)
}
