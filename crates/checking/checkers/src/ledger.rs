//! `ledger`: no coin is spent twice, and no accepted payment is forgotten.
//!
//! PROBLEM     Two payments spend the same coin, and two nodes accept one each. Later the nodes
//!             agree on one of them. Which answers were wrong?
//! IDEA        In the end, every known coin is spent by one of its payments, and all nodes name the
//!             same one. A payment that a read has shown can still lose to another one: it is
//!             *reversed*. A ledger with proof of work promises only that this is rare, so the
//!             judge counts such payments. A ledger with finality promises that it never happens.
//! RULES       `LEDGER-DOUBLE-SPEND`  one read shows a coin twice.
//!             `LEDGER-LOST`          a coin was spent, and a last read does not show it.
//!             `LEDGER-FORK`          two last reads show different payments of a coin.
//!             `LEDGER-PHANTOM`       a read shows a payment that nobody made, or that was refused.
//!             `LEDGER-REVERSED`      two reads show different payments of a coin. Only with
//!                                    finality: [`judge_final`].

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::ledger::{Ledger, Payment, Request, Response};
use splitbrain_core::{End, History, Stamp, Time, Verdict, remark};

use crate::Judge;
use crate::cases::Cases;

impl Judge for Ledger {
    /// Finds `LEDGER-DOUBLE-SPEND`, `LEDGER-LOST`, `LEDGER-FORK` and `LEDGER-PHANTOM`.
    fn judge(history: &History<Self>) -> Verdict {
        Book::new(history).judge(false)
    }

    fn judge_final(history: &History<Self>) -> Verdict {
        judge_final(history)
    }
}

/// Judges a ledger that never reverses a payment that it has shown. Finds `LEDGER-REVERSED`, too.
pub fn judge_final(history: &History<Ledger>) -> Verdict {
    Book::new(history).judge(true)
}

/// A payment that a client asked for.
struct Asked {
    operation: usize,
    invoked: Stamp,
    acknowledged: Option<Stamp>,
    refused: bool,
}

struct Read<'a> {
    operation: usize,
    last: bool,
    invoked: Stamp,
    ended: Stamp,
    shown: &'a [Payment],
}

/// All payments and all answered reads of a history.
struct Book<'a> {
    history: &'a History<Ledger>,
    asked: BTreeMap<Payment, Asked>,
    reads: Vec<Read<'a>>,
}

const NEVER: Stamp = Stamp { order: u32::MAX, at: Time::MAX };

impl<'a> Book<'a> {
    fn new(history: &'a History<Ledger>) -> Self {
        let (mut asked, mut reads) = (BTreeMap::new(), Vec::new());
        for (operation, it) in history.operations.iter().enumerate() {
            let (invoked, ended) = (it.invoked, it.completed.unwrap_or(NEVER));
            match (&it.request, it.response()) {
                (Request::Pay(payment), _) => {
                    let acknowledged = (it.end() == End::Ok).then_some(ended);
                    let refused = it.end() == End::Failed;
                    let new = Asked { operation, invoked, acknowledged, refused };
                    asked.entry(*payment).or_insert(new);
                }
                (Request::Read, Some(Response::ReadOk { payments: shown })) => {
                    reads.push(Read { operation, last: it.last, invoked, ended, shown });
                }
                _ => {}
            }
        }
        Self { history, asked, reads }
    }

    fn judge(&self, is_final: bool) -> Verdict {
        let mut verdict = Verdict::default();
        self.report_double_spends(&mut verdict);
        let winners = self.report_forks(&mut verdict);
        self.report_lost(&mut verdict);
        self.report_phantoms(&mut verdict);
        if is_final {
            self.report_reversed(&mut verdict);
        }
        if self.known().is_empty() {
            verdict.undecided.push("no payment was accepted or seen".into());
        } else if !self.reads.iter().any(|read| read.last) {
            let why = "no final read completed, so lost payments cannot be detected";
            verdict.undecided.push(why.into());
        } else {
            self.count(&winners, &mut verdict);
        }
        verdict
    }

    fn report_double_spends(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("LEDGER-DOUBLE-SPEND");
        for read in &self.reads {
            let mut spent = BTreeMap::new();
            for Payment { coin, to } in read.shown {
                let Some(other) = spent.insert(coin, to) else { continue };
                let sentence = || {
                    format!("{} shows coin {coin} paid to both {other} and {to}", self.who(read))
                };
                let payments =
                    [other, to].map(|to| self.asked.get(&Payment { coin: *coin, to: *to }));
                let made = payments.into_iter().flatten().map(|asked| asked.operation);
                cases.add(sentence, made.chain([read.operation]));
                break;
            }
        }
        cases.into_verdict(verdict);
    }

    /// Finds `LEDGER-FORK`. Returns the payment of each coin at the end.
    fn report_forks(&self, verdict: &mut Verdict) -> BTreeMap<u64, u64> {
        let mut cases = Cases::new("LEDGER-FORK");
        let mut winners: BTreeMap<u64, (u64, &Read<'_>)> = BTreeMap::new();
        for read in self.reads.iter().filter(|read| read.last) {
            for Payment { coin, to } in read.shown {
                let (other, first) = *winners.entry(*coin).or_insert((*to, read));
                if other != *to && first.operation != read.operation {
                    let sentence = || {
                        let (one, two) = (self.who(first), self.who(read));
                        format!(
                            "the final reads disagree: {one} shows coin {coin} paid to {other}, \
                             but {two} shows it paid to {to}"
                        )
                    };
                    cases.add(sentence, [first.operation, read.operation]);
                }
            }
        }
        cases.into_verdict(verdict);
        winners.into_iter().map(|(coin, (to, _))| (coin, to)).collect()
    }

    /// The moment at which each coin was first known to be spent, and the operation that shows it.
    fn known(&self) -> BTreeMap<u64, (Stamp, usize)> {
        let accepted = self.asked.iter().filter_map(|(payment, asked)| {
            Some((payment.coin, asked.acknowledged?, asked.operation))
        });
        let shown = self.reads.iter().flat_map(|read| {
            read.shown.iter().map(|payment| (payment.coin, read.ended, read.operation))
        });
        let mut known: BTreeMap<u64, (Stamp, usize)> = BTreeMap::new();
        for (coin, at, operation) in accepted.chain(shown) {
            let first = known.entry(coin).or_insert((at, operation));
            if at.order < first.0.order {
                *first = (at, operation);
            }
        }
        known
    }

    fn report_lost(&self, verdict: &mut Verdict) {
        let known = self.known();
        let mut cases = Cases::new("LEDGER-LOST");
        let mut reported = BTreeSet::new();
        for read in self.reads.iter().filter(|read| read.last) {
            let spent: BTreeSet<u64> = read.shown.iter().map(|payment| payment.coin).collect();
            for (coin, (since, operation)) in &known {
                if since.order >= read.invoked.order
                    || spent.contains(coin)
                    || !reported.insert(*coin)
                {
                    continue;
                }
                let sentence = || {
                    let it = &self.history.operations[*operation];
                    let how = match it.request {
                        Request::Pay(Payment { to, .. }) => {
                            format!("coin {coin} to {to} was accepted")
                        }
                        Request::Read => format!("coin {coin} was shown"),
                    };
                    let (node, who) = (it.node, self.who(read));
                    format!(
                        "a payment of {how} by {node} at {}, but is missing from {who}",
                        since.at
                    )
                };
                cases.add(sentence, [*operation, read.operation]);
            }
        }
        cases.into_verdict(verdict);
    }

    fn report_phantoms(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("LEDGER-PHANTOM");
        let mut reported = BTreeSet::new();
        for read in &self.reads {
            for payment in read.shown {
                let asked = self.asked.get(payment);
                let why = match asked {
                    None => "nobody made it",
                    Some(asked) if asked.refused => "it was rejected",
                    Some(asked) if asked.invoked.order >= read.ended.order => "it was made later",
                    Some(_) => continue,
                };
                if reported.insert(*payment) {
                    let Payment { coin, to } = payment;
                    let sentence = || {
                        format!(
                            "{} shows a payment of coin {coin} to {to}, but {why}",
                            self.who(read)
                        )
                    };
                    let made = asked.map(|asked| asked.operation);
                    cases.add(sentence, made.into_iter().chain([read.operation]));
                }
            }
        }
        cases.into_verdict(verdict);
    }

    fn report_reversed(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("LEDGER-REVERSED");
        let mut first: BTreeMap<u64, (u64, &Read<'_>)> = BTreeMap::new();
        let mut reported = BTreeSet::new();
        for read in &self.reads {
            for Payment { coin, to } in read.shown {
                let (other, before) = *first.entry(*coin).or_insert((*to, read));
                if other != *to && !(before.last && read.last) && reported.insert(*coin) {
                    let sentence = || {
                        let (one, two) = (self.who(before), self.who(read));
                        format!(
                            "{one} shows coin {coin} paid to {other}, but {two} shows it paid to \
                             {to}"
                        )
                    };
                    cases.add(sentence, [before.operation, read.operation]);
                }
            }
        }
        cases.into_verdict(verdict);
    }

    /// Counts confirmed and reversed payments, and measures how long confirmations took.
    fn count(&self, winners: &BTreeMap<u64, u64>, verdict: &mut Verdict) {
        let shown = self.reads.iter().flat_map(|read| read.shown);
        let confirmed: BTreeSet<Payment> = shown.copied().collect();
        let lost = confirmed.iter().filter(|it| winners.get(&it.coin) != Some(&it.to)).count();
        verdict.remarks.push((remark::CONFIRMED.into(), confirmed.len().to_string()));
        verdict.remarks.push((remark::REVERSED.into(), lost.to_string()));
        for (coin, to) in winners {
            let payment = Payment { coin: *coin, to: *to };
            let Some(accepted) = self.asked.get(&payment).and_then(|it| it.acknowledged) else {
                continue;
            };
            let lacks = |read: &&Read<'_>| !read.shown.contains(&payment);
            let absent = self.reads.iter().rev().find(lacks).map_or(Time::ZERO, |it| it.invoked.at);
            let nanos = absent.since(accepted.at).as_nanos();
            verdict.spread_ns.push(u64::try_from(nanos).unwrap_or(u64::MAX));
        }
    }

    /// `c1's read on n2`
    fn who(&self, read: &Read<'_>) -> String {
        let it = &self.history.operations[read.operation];
        format!("{}'s read on {}", it.process, it.node)
    }
}
