//! A bank: money moves between accounts, and no transfer creates or destroys money.
//!
//! PROBLEM     A transfer takes money from one account and adds it to another. A read of all
//!             accounts must never show half of a transfer.
//! IDEA        The sum of all balances is the same in every state. A read with another sum shows a
//!             state that never existed, whatever the transfers were.
//! RULES       `BANK-TOTAL`      a read shows more or less money in total than there is.
//!             `BANK-OVERDRAWN`  a read shows a negative balance, and the bank gives no credit.
//!             `BANK-ACCOUNT`    a read shows an account without a balance, not even 0. Or it omits
//!                               an account, and the other accounts do not hold all the money.
//! CAVEATS     A read that omits only empty accounts is correct: the other accounts hold all the
//!             money. A correct total alone proves little: a transfer may be lost, or visible first
//!             and gone later. If the transfers are known, too, they show more errors
//!             (bank/transfers.rs). So do transactions on lists (list_append.rs).
//!
//! This is Jepsen's bank test. If the total is not given, it is the total that most reads show. If
//! two reads have different totals, at least one of them is wrong.

mod transfers;

use std::collections::BTreeMap;

use splitbrain_core::Verdict;

use crate::cases::Cases;

/// The results of reads of a bank.
#[derive(Clone, Default, Debug)]
pub struct Bank {
    /// The answered reads, in the order of their requests.
    pub reads: Vec<Balances>,
    /// The names of the accounts, by number.
    pub accounts: Vec<String>,
    /// The total amount of money, if it is given.
    pub total: Option<i128>,
}

/// The result of one read.
#[derive(Clone, Default, Debug)]
pub struct Balances {
    /// The index of the operation in the history.
    pub operation: usize,
    /// The accounts that the read showed, with their balances.
    pub of: BTreeMap<u32, Option<i64>>,
}

impl Balances {
    fn total(&self) -> i128 {
        self.of.values().flatten().map(|balance| i128::from(*balance)).sum()
    }
}

/// Returns everything that is wrong with the reads of a bank. `what` describes an operation: `c1's
/// read`.
///
/// ```
/// use splitbrain_checkers::bank::{Balances, Bank, judge};
///
/// let read = |operation, a, b| Balances { operation, of: [(0, Some(a)), (1, Some(b))].into() };
/// let accounts = vec!["a".into(), "b".into()];
/// let reads = vec![read(0, 5, 5), read(1, 3, 5), read(2, 3, 7)];
/// let verdict = judge(&Bank { reads, accounts, total: None }, &|_| "a read".into());
/// assert_eq!(verdict.findings.len(), 1);
/// assert_eq!(verdict.findings[0].id, "BANK-TOTAL");
/// ```
pub fn judge(bank: &Bank, what: &dyn Fn(usize) -> String) -> Verdict {
    judged(bank, false, what)
}

/// Like [`judge`], for a bank that gives credit: a balance may be negative.
pub fn judge_with_credit(bank: &Bank, what: &dyn Fn(usize) -> String) -> Verdict {
    judged(bank, true, what)
}

fn judged(bank: &Bank, gives_credit: bool, what: &dyn Fn(usize) -> String) -> Verdict {
    let mut verdict = Verdict::default();
    let whole: Vec<&Balances> = bank.reads.iter().filter(|read| bank.odd(read).is_none()).collect();
    let right = bank.right(&whole);
    bank.report_totals(&whole, right, what, &mut verdict);
    if !gives_credit {
        bank.report_overdrawn(what, &mut verdict);
    }
    bank.report_accounts(right, what, &mut verdict);
    if bank.reads.is_empty() {
        verdict.undecided.push("no read completed".into());
    } else if bank.reads.len() == 1 && bank.total.is_none() && verdict.findings.is_empty() {
        let why =
            "a single read cannot be checked unless you pass the total balance with --initial";
        verdict.undecided.push(why.into());
    }
    verdict
}

impl Bank {
    /// Returns an account that the read omits or shows without a balance.
    fn odd(&self, read: &Balances) -> Option<u32> {
        let accounts = 0..u32::try_from(self.accounts.len()).unwrap_or(u32::MAX);
        accounts.into_iter().find(|account| !matches!(read.of.get(account), Some(Some(_))))
    }

    /// Returns the correct total, and a read that shows the most frequent total. If the total is
    /// not given, the most frequent one is correct. Reads that show every account take precedence.
    fn right(&self, whole: &[&Balances]) -> Option<(i128, usize)> {
        let mut found: BTreeMap<i128, (usize, usize)> = BTreeMap::new();
        let all: Vec<&Balances> = self.reads.iter().collect();
        for read in if whole.is_empty() { &all } else { whole } {
            found.entry(read.total()).or_insert((0, read.operation)).0 += 1;
        }
        let most = found.iter().max_by_key(|(total, (count, _))| (*count, **total));
        most.map(|(total, (_, read))| (self.total.unwrap_or(*total), *read))
    }

    fn report_totals(
        &self,
        whole: &[&Balances],
        right: Option<(i128, usize)>,
        what: &dyn Fn(usize) -> String,
        verdict: &mut Verdict,
    ) {
        let Some((right, other)) = right else { return };
        let mut cases = Cases::new("BANK-TOTAL");
        for read in whole.iter().filter(|read| read.total() != right) {
            let sentence = || {
                let (read, total) = (what(read.operation), read.total());
                match self.total {
                    Some(_) => {
                        format!("{read} found a total of {total}, but the total must be {right}")
                    }
                    None => format!(
                        "{read} found a total of {total}, and {} found {right}: transfers must not change the total",
                        what(other)
                    ),
                }
            };
            let other = self.total.is_none().then_some(other);
            cases.add(sentence, other.into_iter().chain([read.operation]));
        }
        cases.into_verdict(verdict);
    }

    fn report_overdrawn(&self, what: &dyn Fn(usize) -> String, verdict: &mut Verdict) {
        let mut cases = Cases::new("BANK-OVERDRAWN");
        for read in &self.reads {
            let below =
                |(_, balance): &(&u32, &Option<i64>)| balance.is_some_and(|balance| balance < 0);
            let Some((account, Some(balance))) = read.of.iter().find(below) else { continue };
            let sentence = || {
                format!(
                    "{} found {balance} in account {}: the account is overdrawn",
                    what(read.operation),
                    self.account(*account)
                )
            };
            cases.add(sentence, [read.operation]);
        }
        cases.into_verdict(verdict);
    }

    fn report_accounts(
        &self,
        right: Option<(i128, usize)>,
        what: &dyn Fn(usize) -> String,
        verdict: &mut Verdict,
    ) {
        let mut cases = Cases::new("BANK-ACCOUNT");
        for read in &self.reads {
            let Some(account) = self.odd(read) else { continue };
            let is_complete = read.of.values().all(Option::is_some);
            if is_complete && right.is_some_and(|(right, _)| read.total() == right) {
                continue; // The omitted accounts are empty.
            }
            let name = self.account(account);
            let sentence = || match read.of.get(&account) {
                Some(_) => format!("{} found no balance for account {name}", what(read.operation)),
                None => format!(
                    "{} is missing account {name}; the other accounts hold {} in total",
                    what(read.operation),
                    read.total()
                ),
            };
            cases.add(sentence, [read.operation]);
        }
        cases.into_verdict(verdict);
    }

    fn account(&self, account: u32) -> &str {
        self.accounts.get(account as usize).map_or("?", String::as_str)
    }
}
