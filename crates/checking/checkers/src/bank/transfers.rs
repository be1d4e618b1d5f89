//! The workload `bank`: transfers explain every balance, and no transfer is half done.
//!
//! PROBLEM     A balance is one number, and some transfers may or may not have happened. Which
//!             numbers are correct?
//! IDEA        A balance includes every transfer that was acknowledged before the balance was
//!             requested, and no transfer that was refused. Of all other transfers requested before
//!             the response, it may include any subset. All subsets are tried. After the faults,
//!             each client reads all balances while no client waits for a transfer. So these
//!             balances belong to one state, and each transfer is in both of its accounts or in
//!             neither. There is one exception: an overloaded bank may still work on a transfer
//!             whose client has given up. It may happen between two reads, and then only the second
//!             one includes it.
//! RULES       `BANK-TOTAL`, `BANK-OVERDRAWN`  as in bank.rs. The total is that of the reads at the
//!                                             end.
//!             `BANK-BALANCE`                  no subset of the transfers explains the balances.
//! CAVEATS     Two transfers of the same amount cannot be told apart. If there are too many
//!             subsets, the judge does not decide.
//! READ NEXT   transfers/subsets.rs

mod subsets;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::bank::{self, Request, Response};
use splitbrain_core::workload::{Workload, key_name};
use splitbrain_core::{History, Operation, Outcome, ProcessId, Verdict};

use super::{Balances, Bank};
use crate::Judge;
use crate::cases::Cases;

const ACCOUNTS: usize = 6;
const _: () = assert!(ACCOUNTS as u64 == bank::Bank::ACCOUNTS, "a change has all accounts");

/// The amount that is added to each account.
type Change = [i128; ACCOUNTS];

impl Judge for bank::Bank {
    /// Finds `BANK-TOTAL`, `BANK-BALANCE` and `BANK-OVERDRAWN`.
    fn judge(history: &History<Self>) -> Verdict {
        let ledger = Ledger::new(history);
        let mut verdict = Verdict::default();
        ledger.report_balances(&mut verdict);
        ledger.report_overdrawn(&mut verdict);
        if !ledger.transfers.iter().any(|transfer| transfer.acknowledged.is_some()) {
            verdict.undecided.push("no transfer was acknowledged".into());
        } else if !ledger.sights.iter().any(Sight::is_whole) {
            let why =
                "no client read all balances at the end, so lost transfers cannot be detected";
            verdict.undecided.push(why.into());
        }
        verdict
    }
}

/// A history, as transfers and as groups of balances that belong together.
struct Ledger<'a> {
    history: &'a History<bank::Bank>,
    transfers: Vec<Transfer>,
    sights: Vec<Sight>,
}

struct Transfer {
    operation: usize,
    taken: Change,
    given: Change,
    invoked: u32,
    /// The time of the acknowledgement, if there was one.
    acknowledged: Option<u32>,
    refused: bool,
}

/// Balances that belong to the same state.
#[derive(Default)]
struct Sight {
    /// The operations that read the balances.
    operations: Vec<usize>,
    /// The balance of each account, after the position of its read.
    of: BTreeMap<usize, (usize, i64)>,
    /// The time of the first request, and of the last response.
    invoked: u32,
    ended: u32,
}

impl Sight {
    fn is_whole(&self) -> bool {
        self.of.len() == ACCOUNTS
    }

    fn total(&self) -> i128 {
        self.of.values().map(|(_, balance)| i128::from(*balance)).sum()
    }

    fn has_right_total(&self) -> bool {
        !self.is_whole() || self.total() == total()
    }

    /// Returns `change` for the accounts in this sight, and 0 for all others.
    fn only(&self, change: Change) -> Change {
        std::array::from_fn(|at| if self.of.contains_key(&at) { change[at] } else { 0 })
    }

    /// Returns the difference between the balances and the opening balances.
    fn change(&self) -> Change {
        let opening = i128::from(bank::Bank::OPENING);
        std::array::from_fn(|at| self.of.get(&at).map_or(0, |(_, it)| i128::from(*it) - opening))
    }
}

fn total() -> i128 {
    i128::from(bank::Bank::ACCOUNTS) * i128::from(bank::Bank::OPENING)
}

fn plus(one: Change, other: Change) -> Change {
    std::array::from_fn(|at| one[at] + other[at])
}

fn minus(one: Change, other: Change) -> Change {
    std::array::from_fn(|at| one[at] - other[at])
}

impl Transfer {
    fn new(operation: usize, it: &Operation<bank::Bank>) -> Option<Self> {
        let Request::Transfer { from, to, amount } = it.request else { return None };
        // Money for an account that does not exist is lost.
        let at = |account: u64, amount: i128| {
            std::array::from_fn(|at| if at as u64 == account { amount } else { 0 })
        };
        let amount = i128::from(amount);
        Some(Self {
            operation,
            taken: at(from, -amount),
            given: at(to, amount),
            invoked: it.invoked.order,
            acknowledged: it.response().map(|_| ended(it)),
            refused: matches!(it.outcome, Outcome::Failed { .. }),
        })
    }

    fn change(&self) -> Change {
        plus(self.taken, self.given)
    }

    fn must_be_in(&self, sight: &Sight) -> bool {
        self.acknowledged.is_some_and(|end| end < sight.invoked)
    }

    fn may_be_in(&self, sight: &Sight) -> bool {
        let asked = self.invoked < sight.ended;
        asked && !self.refused && !self.must_be_in(sight)
    }

    /// The change that the sight shows if the transfer happens between the reads of its two
    /// accounts. Returns `None` if this is impossible, because the transfer has already ended.
    fn change_between_reads(&self, sight: &Sight) -> Option<Change> {
        let read = |change: &Change| {
            let account = change.iter().position(|amount| *amount != 0)?;
            sight.of.get(&account).map(|(order, _)| *order)
        };
        let (taken, given) = (read(&self.taken)?, read(&self.given)?);
        let is_open = self.acknowledged.is_none() && !self.refused && taken != given;
        is_open.then_some(if taken < given { self.given } else { self.taken })
    }
}

fn ended(operation: &Operation<bank::Bank>) -> u32 {
    operation.completed.map_or(u32::MAX, |stamp| stamp.order)
}

/// A possible mistake of the bank with a transfer. Returns the change of the accounts that the
/// mistake causes, the words before the name of the transfer in its description, and the words
/// after the name. The second argument says whether the sight must include the transfer.
type Slip = fn(&Transfer, bool) -> Option<(Change, &'static str, &'static str)>;

const NOTHING: Change = [0; ACCOUNTS];

const SLIPS: [Slip; 7] = [
    |it, must| must.then(|| (minus(NOTHING, it.change()), "without", ", which was acknowledged")),
    |it, _| it.refused.then(|| (it.change(), "with", ", which was rejected")),
    |it, must| {
        let only = if must { minus(NOTHING, it.given) } else { it.taken };
        (!it.refused).then_some((only, "as if", " was debited but not credited"))
    },
    |it, must| {
        let only = if must { minus(NOTHING, it.taken) } else { it.given };
        (!it.refused).then_some((only, "as if", " was credited but not debited"))
    },
    |it, _| (!it.refused).then(|| (it.change(), "with", " twice")),
    |it, must| must.then_some((it.given, "as if", " was credited twice")),
    |it, must| must.then_some((it.taken, "as if", " was debited twice")),
];

impl<'a> Ledger<'a> {
    fn new(history: &'a History<bank::Bank>) -> Self {
        let operations = || history.operations.iter().enumerate();
        let transfers = operations().filter_map(|(at, it)| Transfer::new(at, it)).collect();
        let mut ledger = Self { history, transfers, sights: Vec::new() };
        let mut last: BTreeMap<ProcessId, Sight> = BTreeMap::new();
        for (at, operation) in operations() {
            let Some((account, balance)) = balance(operation) else { continue };
            let (invoked, ended) = (operation.invoked.order, ended(operation));
            let alone = Sight {
                operations: vec![at],
                of: [(account, (0, balance))].into(),
                invoked,
                ended,
            };
            if !operation.last || ledger.is_busy(invoked, ended) {
                ledger.sights.push(alone);
                continue;
            }
            // While no transfer is in progress, the balances that one client reads belong to one
            // state.
            match last.get_mut(&operation.process) {
                Some(sight)
                    if !sight.of.contains_key(&account)
                        && !ledger.is_busy(sight.invoked, ended) =>
                {
                    sight.of.insert(account, (sight.operations.len(), balance));
                    sight.operations.push(at);
                    sight.ended = ended;
                }
                _ => ledger.sights.extend(last.insert(operation.process, alone)),
            }
        }
        ledger.sights.extend(last.into_values());
        ledger
    }

    /// Whether a transfer may have been in progress between two moments. A transfer that was never
    /// acknowledged counts only if it was requested between them.
    fn is_busy(&self, from: u32, to: u32) -> bool {
        self.transfers.iter().filter(|transfer| transfer.invoked < to).any(|transfer| {
            transfer.invoked > from || transfer.acknowledged.is_some_and(|end| end > from)
        })
    }

    /// Finds `BANK-TOTAL` and `BANK-BALANCE`.
    fn report_balances(&self, verdict: &mut Verdict) {
        let (mut totals, mut balances) = (Cases::new("BANK-TOTAL"), Cases::new("BANK-BALANCE"));
        let mut undecided = false;
        for sight in &self.sights {
            match self.explains(sight, sight.change()) {
                Some(true) => continue,
                None if sight.has_right_total() || self.may_total(sight) => {
                    undecided = true;
                    continue;
                }
                _ => {}
            }
            let (why, operations) = self.nearest(sight);
            let who = self.who(sight.operations[0]);
            if sight.has_right_total() {
                let found = self.found(&operations);
                balances.add(|| format!("{who} found {found}, {why}"), operations);
            } else {
                let (found, right) = (sight.total(), total());
                let found = || {
                    format!("{who} found a total of {found}, but the total must be {right}, {why}")
                };
                totals.add(found, operations);
            }
        }
        totals.into_verdict(verdict);
        balances.into_verdict(verdict);
        if undecided {
            let why = "the balances cannot be checked: too many transfers have unknown outcomes";
            verdict.undecided.push(why.into());
        }
    }

    /// Finds `BANK-OVERDRAWN`.
    fn report_overdrawn(&self, verdict: &mut Verdict) {
        let names = (0..bank::Bank::ACCOUNTS).map(key_name);
        let reads = self.sights.iter().map(balances).collect();
        let bank = Bank { reads, accounts: names.collect(), total: None };
        bank.report_overdrawn(&|at| self.who(at), verdict);
    }

    /// Whether some subset of the transfers explains this change of the accounts in the sight.
    /// Returns `None` if there are too many subsets.
    fn explains(&self, sight: &Sight, change: Change) -> Option<bool> {
        let certain = self.transfers.iter().filter(|it| it.must_be_in(sight));
        let certain = certain.fold(NOTHING, |sum, it| plus(sum, it.change()));
        let possible = self.transfers.iter().filter(|it| it.may_be_in(sight));
        let possible =
            possible.map(|it| [Some(sight.only(it.change())), it.change_between_reads(sight)]);
        subsets::sum_to(possible.collect(), minus(change, sight.only(certain)))
    }

    /// Whether transfers between the reads of their accounts may explain the total.
    fn may_total(&self, sight: &Sight) -> bool {
        let mut totals = BTreeSet::from([total()]);
        for transfer in self.transfers.iter().filter(|it| it.may_be_in(sight)) {
            let Some(change) = transfer.change_between_reads(sight) else { continue };
            let amount: i128 = change.iter().sum();
            totals.extend(totals.clone().into_iter().map(|total| total + amount));
        }
        totals.contains(&sight.total())
    }

    /// Returns a single mistake that would explain the sight, in words, and the operations that
    /// show it: the transfer, and the reads of the accounts that it changed.
    fn nearest(&self, sight: &Sight) -> (String, Vec<usize>) {
        for slip in SLIPS {
            for it in self.transfers.iter().rev().filter(|it| it.invoked < sight.ended) {
                let Some((change, before, after)) = slip(it, it.must_be_in(sight)) else {
                    continue;
                };
                let change = sight.only(change);
                if change == NOTHING
                    || self.explains(sight, minus(sight.change(), change)) != Some(true)
                {
                    continue;
                }
                let request = &self.history.operations[it.operation].request;
                let (who, request) =
                    (self.who(it.operation), bank::Bank::describe_request(request));
                let is_changed = |at: &&usize| {
                    let shown = balance(&self.history.operations[**at]);
                    shown.is_some_and(|(account, _)| change[account] != 0)
                };
                let shown = sight.operations.iter().find(is_changed);
                let operations = std::iter::once(it.operation).chain(shown.copied()).collect();
                return (format!("{before} {who}'s {request}{after}"), operations);
            }
        }
        ("which no combination of transfers explains".into(), sight.operations.clone())
    }

    /// `45 in x, 55 in y`
    fn found(&self, operations: &[usize]) -> String {
        let shown = operations.iter().filter_map(|at| balance(&self.history.operations[*at]));
        let shown = shown.map(|(account, it)| format!("{it} in {}", key_name(account as u64)));
        shown.collect::<Vec<_>>().join(", ")
    }

    fn who(&self, operation: usize) -> String {
        self.history.operations[operation].process.to_string()
    }
}

fn balance(operation: &Operation<bank::Bank>) -> Option<(usize, i64)> {
    match (&operation.request, operation.response()) {
        (Request::Balance { account }, Some(Response::BalanceOk { balance })) => {
            let account = usize::try_from(*account).ok().filter(|account| *account < ACCOUNTS)?;
            Some((account, *balance))
        }
        _ => None,
    }
}

fn balances(sight: &Sight) -> Balances {
    let number = |account: usize| u32::try_from(account).unwrap_or(u32::MAX);
    let of = sight.of.iter().map(|(account, (_, balance))| (number(*account), Some(*balance)));
    Balances { operation: sight.operations[0], of: of.collect() }
}
