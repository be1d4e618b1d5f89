//! `contracts`: one order of transactions explains all answers, and no coin appears or disappears.
//!
//! PROBLEM     Every node executes all transactions itself. If two nodes disagree about a single
//!             one, their states differ from then on, and nobody notices it for a while. And a
//!             program that keeps money can be wrong although all nodes agree.
//! IDEA        A read shows the order of all transactions so far, with their receipts. So no search
//!             is needed: the longest read is the order, and all answers must fit into it. Then the
//!             judge goes through this order, and derives each result from what the contracts
//!             promise. It does not execute their programs. So it needs no virtual machine, and a
//!             node may have other programs.
//! RULES       `CONTRACT-FORK`     two answers need different orders.
//!             `CONTRACT-TWICE`    a transaction was executed twice.
//!             `CONTRACT-PHANTOM`  a transaction was executed that nobody sent, or that was refused
//!                                 with an error.
//!             `CONTRACT-LOST`     a last read lacks a transaction that was executed before.
//!             `CONTRACT-STATE`    the same transactions gave different receipts or states.
//!             `CONTRACT-GAS`      a call cost nothing or more than its gas, or did not end.
//!             `CONTRACT-MONEY`    there are more coins or tokens than before, or fewer.
//!             `CONTRACT-ROBBED`   the escrow has fewer coins than were deposited.
//!             `CONTRACT-WRONG`    a result does not follow from the transactions before it.
//! CAVEATS     Without a promise for the amount of gas, the judge accepts any amount that the nodes
//!             agree on. A transaction with little gas may end as promised, or run out of gas.

use std::collections::BTreeMap;

use splitbrain_core::workload::Workload;
use splitbrain_core::workload::contracts::{
    Contracts, Holding, Outcome, Receipt, Request, Response, Transaction, name,
};
use splitbrain_core::{End, History, SharedSort, Stamp, Time, Verdict};

use crate::Judge;
use crate::cases::Cases;

impl Judge for Contracts {
    fn judge(history: &History<Self>) -> Verdict {
        let mut verdict = Verdict::default();
        let book = match Book::new(history) {
            Ok(book) => book,
            Err(id) => {
                verdict.undecided.push(format!("there are two transactions with the id {id}"));
                return verdict;
            }
        };
        book.report_forks(&mut verdict);
        book.report_strangers(&mut verdict);
        book.report_lost(&mut verdict);
        book.report_receipts(&mut verdict);
        if verdict.findings.is_empty() {
            book.report_money(&mut verdict);
        }
        if verdict.findings.is_empty() {
            // The errors above would cause others here.
            book.follow(&mut verdict);
        }
        if !book.sent.values().any(|sent| sent.answer.is_some()) {
            verdict.undecided.push("no transaction completed".into());
        } else if !book.reads.iter().any(|read| read.last) {
            let why = "no final read completed, so lost transactions cannot be detected";
            verdict.undecided.push(why.into());
        }
        verdict
    }
}

/// A transaction that a client sent, perhaps several times.
struct Sent<'a> {
    operation: usize,
    transaction: &'a Transaction,
    invoked: Stamp,
    ended: Stamp,
    /// The outcome and the gas, if they are known.
    answer: Option<(Outcome, u64)>,
    /// Whether the client was told that it will never be executed.
    failed: bool,
}

impl Sent<'_> {
    /// The same transaction, after a client has sent it again. Fails if the client has sent another
    /// transaction with the same id.
    fn sent_again(self, again: Self) -> Result<Self, u64> {
        if self.transaction != again.transaction {
            return Err(self.transaction.id);
        }
        let (invoked, failed) = (self.invoked, self.failed && again.failed);
        let answered = if self.answer.is_some() { self } else { again };
        Ok(Self { invoked, failed, ..answered })
    }
}

struct Read<'a> {
    operation: usize,
    last: bool,
    invoked: Stamp,
    ended: Stamp,
    receipts: &'a [Receipt],
    holdings: &'a [Holding],
    digest: u64,
}

struct Book<'a> {
    history: &'a History<Contracts>,
    sent: BTreeMap<u64, Sent<'a>>,
    reads: Vec<Read<'a>>,
    /// The read with the most transactions: the order that must explain everything.
    longest: Option<usize>,
}

const NEVER: Stamp = Stamp { order: u32::MAX, at: Time::MAX };

impl<'a> Book<'a> {
    /// Fails if two different transactions have the same id.
    fn new(history: &'a History<Contracts>) -> Result<Self, u64> {
        let (mut sent, mut reads) = (BTreeMap::<u64, Sent<'_>>::new(), Vec::new());
        for (operation, it) in history.operations.iter().enumerate() {
            let (invoked, ended) = (it.invoked, it.completed.unwrap_or(NEVER));
            match (&it.request, it.response()) {
                (Request::Transact(transaction), response) => {
                    let answer = match response {
                        Some(Response::TransactOk { outcome, gas }) => Some((*outcome, *gas)),
                        _ => None,
                    };
                    let failed = it.end() == End::Failed;
                    let new = Sent { operation, transaction, invoked, ended, answer, failed };
                    let new = match sent.remove(&transaction.id) {
                        Some(first) => first.sent_again(new)?,
                        None => new,
                    };
                    sent.insert(transaction.id, new);
                }
                (Request::Read, Some(Response::ReadOk { receipts, holdings, digest })) => {
                    let (last, digest) = (it.last, *digest);
                    let read = Read { operation, last, invoked, ended, receipts, holdings, digest };
                    reads.push(read);
                }
                _ => {}
            }
        }
        let longest = (0..reads.len()).max_by_key(|nth| reads[*nth].receipts.len());
        Ok(Self { history, sent, reads, longest })
    }

    /// The order, and the read that shows it.
    fn order(&self) -> (&'a [Receipt], Option<&Read<'a>>) {
        let read = self.longest.map(|nth| &self.reads[nth]);
        (read.map_or(&[], |read| read.receipts), read)
    }

    /// Whether the read shows the beginning of the order.
    fn fits(&self, read: &Read<'_>) -> bool {
        let (order, _) = self.order();
        read.receipts.iter().zip(order).all(|(one, other)| one.id == other.id)
    }

    /// Finds `CONTRACT-FORK`.
    fn report_forks(&self, verdict: &mut Verdict) {
        let (order, Some(shown)) = self.order() else { return };
        let mut cases = Cases::new("CONTRACT-FORK");
        for read in &self.reads {
            let pairs = read.receipts.iter().zip(order).enumerate();
            let mut different = pairs.filter(|(_, (one, other))| one.id != other.id);
            if let Some((place, (one, other))) = different.next() {
                let sentence = || {
                    let (who, other_who) = (self.who(read.operation), self.who(shown.operation));
                    let (one, other) = (self.what(one.id), self.what(other.id));
                    let place = place + 1;
                    format!("{who} shows {one} at position {place}, and {other_who} shows {other}")
                };
                cases.add(sentence, [read.operation, shown.operation]);
            }
        }
        // The earliest answer to one of the transactions that come later in the order.
        let mut earliest: Option<&Sent<'_>> = None;
        for receipt in order.iter().rev() {
            let Some(sent) = self.sent.get(&receipt.id) else { continue };
            if let Some(later) = earliest.filter(|later| later.ended.order < sent.invoked.order) {
                let sentence = || {
                    let (one, other) = (self.what(receipt.id), self.what(later.transaction.id));
                    let who = self.who(shown.operation);
                    format!(
                        "{who} shows {one} before {other}, which contradicts their real-time \
                         order"
                    )
                };
                cases.add(sentence, [later.operation, sent.operation, shown.operation]);
            }
            let is_earlier = earliest.is_none_or(|it| sent.ended.order < it.ended.order);
            if sent.answer.is_some() && is_earlier {
                earliest = Some(sent);
            }
        }
        cases.into_verdict(verdict);
    }

    /// Finds `CONTRACT-TWICE` and `CONTRACT-PHANTOM`.
    fn report_strangers(&self, verdict: &mut Verdict) {
        let mut twice = Cases::new("CONTRACT-TWICE");
        let mut phantoms = Cases::new("CONTRACT-PHANTOM");
        let mut first = BTreeMap::new();
        for read in &self.reads {
            let mut places = BTreeMap::new();
            for (place, receipt) in read.receipts.iter().enumerate() {
                let sent = self.sent.get(&receipt.id);
                let made = sent.map(|sent| sent.operation);
                if let Some(before) = places.insert(receipt.id, place)
                    && first.insert(receipt.id, ()).is_none()
                {
                    let sentence = || {
                        let (who, what) = (self.who(read.operation), self.what(receipt.id));
                        format!("{who} shows {what} at positions {} and {}", before + 1, place + 1)
                    };
                    twice.add(sentence, made.into_iter().chain([read.operation]));
                }
                let why = match sent {
                    None => "nobody sent it",
                    Some(sent) if sent.failed => "it was rejected with an error",
                    Some(sent) if sent.invoked.order >= read.ended.order => "it was sent later",
                    Some(_) => continue,
                };
                if first.insert(receipt.id, ()).is_none() {
                    let sentence = || {
                        let (who, what) = (self.who(read.operation), self.what(receipt.id));
                        format!("{who} shows {what}, but {why}")
                    };
                    phantoms.add(sentence, made.into_iter().chain([read.operation]));
                }
            }
        }
        twice.into_verdict(verdict);
        phantoms.into_verdict(verdict);
    }

    /// Finds `CONTRACT-LOST`.
    fn report_lost(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("CONTRACT-LOST");
        for sent in self.sent.values().filter(|sent| sent.answer.is_some()) {
            let lacks = |read: &&Read<'_>| {
                let id = sent.transaction.id;
                let later = read.last && sent.ended.order < read.invoked.order;
                later && !read.receipts.iter().any(|receipt| receipt.id == id)
            };
            if let Some(read) = self.reads.iter().find(lacks) {
                let sentence = || {
                    let it = &self.history.operations[sent.operation];
                    let (what, who) = (self.what(sent.transaction.id), self.who(read.operation));
                    let (node, at) = (it.node, sent.ended.at);
                    format!("{node} executed {what} at {at}, but it is missing from {who}")
                };
                cases.add(sentence, [sent.operation, read.operation]);
            }
        }
        cases.into_verdict(verdict);
    }

    /// Finds `CONTRACT-STATE`: a transaction with two different receipts.
    fn report_receipts(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("CONTRACT-STATE");
        let mut known: BTreeMap<u64, ((Outcome, u64), usize)> = BTreeMap::new();
        let answers = self
            .sent
            .values()
            .filter_map(|sent| Some((sent.transaction.id, sent.answer?, sent.operation)));
        let shown = self.reads.iter().flat_map(|read| {
            read.receipts.iter().map(|it| (it.id, (it.outcome, it.gas), read.operation))
        });
        for (id, receipt, operation) in answers.chain(shown) {
            let (other, before) = *known.entry(id).or_insert((receipt, operation));
            if other != receipt {
                let sentence = || {
                    let says = |(outcome, gas): (Outcome, u64), operation: usize| {
                        let node = self.history.operations[operation].node;
                        format!("{} with gas {gas} on {node}", outcome.name())
                    };
                    let what = self.what(id);
                    format!("{what} was {}, and {}", says(other, before), says(receipt, operation))
                };
                cases.add(sentence, [before, operation]);
                break;
            }
        }
        cases.into_verdict(verdict);
    }

    /// Finds `CONTRACT-MONEY`. The sums never change, so this needs no other transaction.
    fn report_money(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("CONTRACT-MONEY");
        for read in &self.reads {
            let sum =
                |of: fn(&Holding) -> u64| read.holdings.iter().map(|it| u128::from(of(it))).sum();
            let (coins, tokens): (u128, u128) = (sum(|it| it.coins), sum(|it| it.tokens));
            for (what, now, each) in
                [("coins", coins, Contracts::COINS), ("tokens", tokens, Contracts::TOKENS)]
            {
                let before = u128::from(each * Contracts::PEOPLE);
                if now != before {
                    let who = self.who(read.operation);
                    let sentence = format!("{who} shows {now} {what}, but there were {before}");
                    cases.add(|| sentence, [read.operation]);
                    return cases.into_verdict(verdict);
                }
            }
        }
    }

    /// Follows the order from the beginning, and compares each state with the reads that show it.
    /// Stops at the first wrong state, because all later ones are wrong, too.
    fn follow(&self, verdict: &mut Verdict) {
        let (order, _) = self.order();
        let mut reads: Vec<&Read<'_>> = self.reads.iter().filter(|read| self.fits(read)).collect();
        reads.shared_sort_by_key(|read| read.receipts.len());
        let mut reads = reads.into_iter().peekable();
        let mut state = Promised::default();
        let mut digests = BTreeMap::new();
        // The first transaction with a wrong receipt. If the escrow was robbed, the robbery is the
        // reason for the receipt, and is reported instead.
        let mut wrong: Option<Complaint> = None;
        for length in 0..=order.len() {
            let mut first: Option<&Read<'_>> = None;
            while let Some(read) = reads.next_if(|read| read.receipts.len() == length) {
                let found = self
                    .differs(first, read)
                    .or_else(|| self.complaint(&state, read))
                    .or_else(|| self.alike(&state, &mut digests, read));
                if let Some(found) = found {
                    let is_cause = found.0 == "CONTRACT-ROBBED" || wrong.is_none();
                    return report(if is_cause { found } else { wrong.unwrap_or(found) }, verdict);
                }
                first = first.or(Some(read));
            }
            let next = order.get(length).and_then(|it| Some((it, self.sent.get(&it.id)?)));
            let Some((receipt, sent)) = next else { break };
            if let Some((id, why)) =
                state.refusal(sent.transaction, *receipt).filter(|_| wrong.is_none())
            {
                wrong =
                    Some((id, format!("{}: {why}", self.what(receipt.id)), vec![sent.operation]));
            }
            state.execute(sent.transaction, *receipt);
        }
        if let Some(wrong) = wrong {
            report(wrong, verdict);
        }
    }

    /// Two reads after the same transactions, with different digests.
    fn differs(&self, first: Option<&Read<'_>>, read: &Read<'_>) -> Option<Complaint> {
        let first = first.filter(|first| first.digest != read.digest)?;
        let (one, other) = (self.who(first.operation), self.who(read.operation));
        let length = read.receipts.len();
        let why = format!("after the same {length} transactions, {one} and {other} show");
        let operations = vec![first.operation, read.operation];
        Some(("CONTRACT-STATE", format!("{why} different states"), operations))
    }

    /// A read that does not show the promised state.
    fn complaint(&self, state: &Promised, read: &Read<'_>) -> Option<Complaint> {
        let (id, why) = state.difference(read.holdings)?;
        let (who, length) = (self.who(read.operation), read.receipts.len());
        let s = if length == 1 { "" } else { "s" };
        let last = read.receipts.last().filter(|_| id == "CONTRACT-WRONG");
        let rule = last.and_then(|last| course(self.sent.get(&last.id)?.transaction, last.outcome));
        let rule = rule.map_or_else(String::new, |rule| format!("; in the last one, {rule}"));
        let sentence = format!("{who} after {length} transaction{s}: {why}{rule}");
        Some((id, sentence, vec![read.operation]))
    }

    /// A read with the digest of another state.
    fn alike<'b>(
        &self,
        state: &Promised,
        digests: &mut BTreeMap<u64, (&'b Read<'b>, Property)>,
        read: &'b Read<'b>,
    ) -> Option<Complaint> {
        let property = (state.coins.clone(), state.tokens.clone());
        let (other, before) = digests.entry(read.digest).or_insert((read, property.clone()));
        let sentence =
            || format!("{} shows a digest that does not match the state", self.who(read.operation));
        let operations = vec![other.operation, read.operation];
        (*before != property).then(|| ("CONTRACT-STATE", sentence(), operations))
    }

    /// `c1's read on n2`
    fn who(&self, operation: usize) -> String {
        let it = &self.history.operations[operation];
        format!("{}'s read on {}", it.process, it.node)
    }

    /// `transaction 7 (pay 1→2: 5)`
    fn what(&self, id: u64) -> String {
        let Some(sent) = self.sent.get(&id) else { return format!("transaction {id}") };
        let request = &self.history.operations[sent.operation].request;
        format!("transaction {id} ({})", Contracts::describe_request(request))
    }
}

/// The id of a finding, a sentence, and the operations that show it.
type Complaint = (&'static str, String, Vec<usize>);

fn report((id, sentence, operations): Complaint, verdict: &mut Verdict) {
    let mut cases = Cases::new(id);
    cases.add(|| sentence, operations);
    cases.into_verdict(verdict);
}

/// What must happen inside a transaction with this outcome, if its request does not show it.
fn course(transaction: &Transaction, outcome: Outcome) -> Option<&'static str> {
    let target = Some(word(transaction, 0)).filter(|_| transaction.to == Contracts::THIEF);
    Some(match (outcome, target) {
        (Outcome::OutOfGas | Outcome::Reverted, _) => "every call's changes must be rolled back",
        (Outcome::Done, Some(Contracts::TOKEN)) => {
            "the attacker's nested token call must revert but still use gas, and the coins must \
             be returned"
        }
        (Outcome::Done, Some(Contracts::ESCROW)) => {
            "the escrow must pay only once, even if the attacker makes reentrant calls"
        }
        _ => return None,
    })
}

/// The coins and the tokens of each account.
type Property = (BTreeMap<u64, u64>, BTreeMap<u64, u64>);

/// The state that the contracts promise.
struct Promised {
    coins: BTreeMap<u64, u64>,
    tokens: BTreeMap<u64, u64>,
    /// The coins in each escrow, by buyer and seller.
    deposits: BTreeMap<(u64, u64, u64), u64>,
}

impl Default for Promised {
    fn default() -> Self {
        let all = |amount| (1..=Contracts::PEOPLE).map(|person| (person, amount)).collect();
        let (coins, tokens) = (all(Contracts::COINS), all(Contracts::TOKENS));
        Self { coins, tokens, deposits: BTreeMap::new() }
    }
}

fn of(amounts: &BTreeMap<u64, u64>, account: u64) -> u64 {
    amounts.get(&account).copied().unwrap_or(0)
}

/// Moves coins or tokens. Accounts without any are not in the map.
fn pay(amounts: &mut BTreeMap<u64, u64>, from: u64, to: u64, amount: u64) {
    amounts.insert(from, of(amounts, from).saturating_sub(amount));
    amounts.insert(to, of(amounts, to).saturating_add(amount));
    amounts.retain(|_, amount| *amount > 0);
}

const ESCROWS: [u64; 2] = [Contracts::ESCROW, Contracts::OLD_ESCROW];

/// The gas of a transaction with one inner call, at the least.
const ONE_CALL: u64 = 40;

/// Whether it calls the thief as an escrow does. An escrow is tested only if the thief attacks.
fn is_bait(it: &Transaction) -> bool {
    it.to == Contracts::THIEF && word(it, 0) == 0 && it.gas >= Contracts::ENOUGH_GAS
}

fn word(transaction: &Transaction, nth: usize) -> u64 {
    transaction.input.get(nth).copied().unwrap_or(0)
}

impl Promised {
    /// How a transaction must end if it has enough gas.
    fn outcome(&self, it: &Transaction) -> Outcome {
        let cost = it.gas.checked_add(it.value);
        if !Contracts::can_sign(it.from) || cost.is_none_or(|cost| cost > of(&self.coins, it.from))
        {
            return Outcome::Refused;
        }
        let deposited = self.deposits.get(&(it.to, it.from, word(it, 0))).copied().unwrap_or(0);
        let is_kept = match it.to {
            Contracts::TOKEN => {
                let both = word(it, 0).checked_mul(2);
                both.is_some_and(|both| both <= of(&self.tokens, it.from))
            }
            to if ESCROWS.contains(&to) && (it.value > 0 || deposited == 0) => it.value > 0,
            to if ESCROWS.contains(&to) && word(it, 0) == Contracts::ENDLESS => {
                return Outcome::OutOfGas;
            }
            Contracts::ENDLESS => return Outcome::OutOfGas,
            Contracts::THIEF if word(it, 0) == Contracts::ENDLESS => return Outcome::OutOfGas,
            _ => true,
        };
        if is_kept { Outcome::Done } else { Outcome::Reverted }
    }

    /// Compares a receipt with the promises.
    fn refusal(&self, it: &Transaction, receipt: Receipt) -> Option<(&'static str, String)> {
        let (expected, Receipt { outcome, gas, .. }) = (self.outcome(it), receipt);
        let is_paid = match outcome {
            Outcome::Refused => gas == 0,
            Outcome::OutOfGas => gas == it.gas,
            Outcome::Done | Outcome::Reverted => {
                (1..=it.gas).contains(&gas) && gas < Contracts::ENOUGH_GAS
            }
        };
        let is_short = it.gas < Contracts::ENOUGH_GAS && expected != Outcome::Refused;
        if !is_paid {
            let (name, limit) = (outcome.name(), it.gas);
            Some((
                "CONTRACT-GAS",
                format!(
                    "its outcome was '{name}', and it was charged {gas} gas with a limit of {limit}"
                ),
            ))
        } else if outcome == Outcome::Done && is_bait(it) && gas < ONE_CALL {
            let sentence = format!(
                "paying the attacker's contract should have triggered its callback, but only \
                 {gas} gas was used"
            );
            Some(("CONTRACT-WRONG", sentence))
        } else if outcome == expected || is_short && outcome == Outcome::OutOfGas {
            None
        } else if expected == Outcome::OutOfGas {
            Some(("CONTRACT-GAS", format!("it never terminates, but was {}", outcome.name())))
        } else {
            let (name, expected) = (outcome.name(), expected.name());
            Some((
                "CONTRACT-WRONG",
                format!("its outcome was '{name}', but should have been '{expected}'"),
            ))
        }
    }

    fn execute(&mut self, it: &Transaction, receipt: Receipt) {
        pay(&mut self.coins, it.from, Contracts::FEES, receipt.gas);
        if receipt.outcome != Outcome::Done {
            return;
        }
        // The token refuses the coins of the thief, who pays them back.
        if it.to == Contracts::THIEF && word(it, 0) == Contracts::TOKEN {
            return;
        }
        pay(&mut self.coins, it.from, it.to, it.value);
        if it.to == Contracts::TOKEN {
            for to in [word(it, 1), word(it, 2)] {
                pay(&mut self.tokens, it.from, to, word(it, 0));
            }
        } else if ESCROWS.contains(&it.to) {
            let seller = word(it, 0);
            let deposit = self.deposits.entry((it.to, it.from, seller)).or_default();
            if it.value > 0 {
                *deposit += it.value;
                return;
            }
            let paid = std::mem::take(deposit);
            pay(&mut self.coins, it.to, seller, paid);
            if ESCROWS.contains(&seller) {
                *self.deposits.entry((seller, it.to, 0)).or_default() += paid;
            }
        }
    }

    /// What is wrong with the coins and tokens that a read shows.
    fn difference(&self, holdings: &[Holding]) -> Option<(&'static str, String)> {
        let coins = holdings.iter().map(|it| (it.account, it.coins)).collect();
        let tokens = holdings.iter().map(|it| (it.account, it.tokens)).collect();
        for escrow in ESCROWS {
            let (held, deposited) = (of(&coins, escrow), of(&self.coins, escrow));
            if held < deposited {
                let escrow = name(escrow);
                let why = format!("the {escrow} has {held} of the {deposited} deposited coins");
                return Some(("CONTRACT-ROBBED", why));
            }
        }
        for (what, shown, right) in
            [("coins", &coins, &self.coins), ("tokens", &tokens, &self.tokens)]
        {
            let all = right.keys().chain(shown.keys());
            if let Some(account) = all.into_iter().find(|it| of(shown, **it) != of(right, **it)) {
                let (has, should) = (of(shown, *account), of(right, *account));
                let by = has.abs_diff(should);
                let many = if has < should { "few" } else { "many" };
                let mut why = format!("{} has {has} {what}, {by} too {many}", name(*account));
                let has_them = |it: &&u64| {
                    let (other_has, other_should) = (of(shown, **it), of(right, **it));
                    has < should && other_has.checked_sub(other_should) == Some(by)
                };
                if let Some(other) = shown.keys().find(has_them) {
                    why += &format!(" ({} has them)", name(*other));
                }
                return Some(("CONTRACT-WRONG", why));
            }
        }
        None
    }
}
