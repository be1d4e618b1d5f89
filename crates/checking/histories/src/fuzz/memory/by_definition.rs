//! The definition of every model of single operations: try every set of open writes that may have
//! happened, every write that a read may have returned, and every order.

use splitbrain_core::{End, Validity};

use crate::memory::{Access, Model};
use crate::spec::RegisterCall;

/// One possible explanation of a history: which write each operation read.
struct World<'a> {
    accesses: &'a [Access],
    /// The operations that happened, as a set.
    happened: u32,
    /// By operation: its session.
    session: Vec<usize>,
    /// By operation: the write that it read, if any; `Some(None)` stands for the initial state.
    found: Vec<Option<Option<usize>>>,
}

/// The verdict by the definition of the model. It is unknown only for `Eventual`, if there was
/// nothing to compare.
pub(super) fn validity(accesses: &[Access], model: Model) -> Validity {
    match model {
        Model::Eventual => eventual(accesses),
        model if holds(accesses, model) => Validity::Valid,
        _ => Validity::Invalid,
    }
}

fn holds(accesses: &[Access], model: Model) -> bool {
    let is = |at: &usize, end: End| accesses[*at].end == end;
    let all = 0..accesses.len();
    let sure = all.clone().filter(|at| is(at, End::Ok)).fold(0, |set, at| set | 1 << at);
    let open = all.filter(|at| is(at, End::Unknown) && accesses[*at].call.written().is_some());
    let open: u32 = open.fold(0, |set, at| set | 1 << at);
    // Try every subset of the open writes, the empty one last.
    let mut subset = open;
    loop {
        if attributed(accesses, sure | subset, 0, &mut Vec::new(), model) {
            return true;
        }
        if subset == 0 {
            return false;
        }
        subset = (subset - 1) & open;
    }
}

/// Tries every write that the reads from `at` on may have returned. Returns whether one of these
/// explanations satisfies the model.
fn attributed(
    accesses: &[Access],
    happened: u32,
    at: usize,
    found: &mut Vec<Option<Option<usize>>>,
    model: Model,
) -> bool {
    if at == accesses.len() {
        let (session, found) = (sessions(accesses), found.clone());
        return World { accesses, happened, session, found }.satisfies(model);
    }
    let access = &accesses[at];
    let choices: Vec<Option<Option<usize>>> = match access.call.observed() {
        _ if happened >> at & 1 == 0 => vec![None],
        None => vec![None],
        Some(None) => vec![Some(None)],
        Some(Some(value)) => (0..accesses.len())
            .filter(|other| *other != at && happened >> other & 1 == 1)
            .filter(|other| accesses[*other].key == access.key)
            .filter(|other| accesses[*other].call.written() == Some(value))
            .map(|other| Some(Some(other)))
            .collect(),
    };
    choices.into_iter().any(|choice| {
        found.push(choice);
        let holds = attributed(accesses, happened, at + 1, found, model);
        found.pop();
        holds
    })
}

/// A process begins a new session after an operation of unknown outcome.
fn sessions(accesses: &[Access]) -> Vec<usize> {
    (0..accesses.len())
        .map(|at| {
            let earlier = accesses[..at].iter().filter(|a| a.process == accesses[at].process);
            let lost = earlier.filter(|access| access.end == End::Unknown).count();
            accesses[at].process.0 as usize * 100 + lost
        })
        .collect()
}

impl World<'_> {
    fn satisfies(&self, model: Model) -> bool {
        match model {
            Model::Linearizable => {
                let before = self.real_time();
                self.some_order(self.happened, &before, &|placed, at| self.is_legal(placed, at))
            }
            Model::Sequential => {
                let before = self.program_order();
                self.some_order(self.happened, &before, &|placed, at| self.is_legal(placed, at))
            }
            Model::Causal => self.causal_order().is_some_and(|before| {
                self.all().all(|at| {
                    let past = before[at] | 1 << at;
                    self.some_order(past, &before, &|placed, next| {
                        next != at || self.is_refusal(at) || self.is_legal(placed, at)
                    })
                })
            }),
            Model::CausalConvergence => self.causal_order().is_some_and(|before| {
                self.some_order(self.happened, &before, &|placed, at| {
                    let past = |other: &usize| before[at] >> other & 1 == 1;
                    let known: Vec<usize> = placed.iter().copied().filter(past).collect();
                    self.is_refusal(at) || self.is_legal(&known, at)
                })
            }),
            Model::CausalMemory => {
                self.causal_order().is_some_and(|before| self.each_session_has_an_order(&before))
            }
            Model::Pram => self.each_session_has_an_order(&self.program_order()),
            _ => self.all().all(|at| {
                let own: Vec<usize> =
                    self.all().filter(|other| self.session[*other] == self.session[at]).collect();
                let keys: Vec<u64> = own.iter().map(|at| self.accesses[*at].key).collect();
                keys.iter().all(|key| self.has_version_order(model, &own, *key))
            }),
        }
    }

    fn all(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.accesses.len()).filter(|at| self.happened >> at & 1 == 1)
    }

    /// By operation: the set of the earlier operations of its session.
    fn program_order(&self) -> Vec<u32> {
        let earlier = |at: usize| {
            self.all().filter(move |other| *other < at && self.session[*other] == self.session[at])
        };
        (0..self.accesses.len())
            .map(|at| earlier(at).fold(0, |set, other| set | 1 << other))
            .collect()
    }

    /// By operation: the set of the operations that had been answered before its request.
    fn real_time(&self) -> Vec<u32> {
        let ended = |at: &usize| {
            let ended = self.accesses[*at].completed.unwrap_or(u32::MAX);
            (self.accesses[*at].end == End::Ok).then_some(ended)
        };
        let before = |access: &Access| {
            let earlier = self.all().filter(|at| ended(at).is_some_and(|end| end < access.invoked));
            earlier.fold(0, |set, at| set | 1 << at)
        };
        self.accesses.iter().map(before).collect()
    }

    /// By operation: the set of the operations that are causally before it. `None` if an operation
    /// is before itself.
    fn causal_order(&self) -> Option<Vec<u32>> {
        let mut before = self.program_order();
        for (at, found) in self.found.iter().enumerate() {
            if let Some(Some(writer)) = found {
                before[at] |= 1 << writer;
            }
        }
        for _ in 0..before.len() {
            for at in 0..before.len() {
                let known = (0..before.len()).filter(|other| before[at] >> other & 1 == 1);
                before[at] = known.fold(before[at], |set, other| set | before[other]);
            }
        }
        let acyclic = before.iter().enumerate().all(|(at, set)| set >> at & 1 == 0);
        acyclic.then_some(before)
    }

    /// The causal models ignore refused compare-and-sets.
    fn is_refusal(&self, at: usize) -> bool {
        matches!(self.accesses[at].call, RegisterCall::Differs(_) | RegisterCall::Refused(_))
    }

    /// Whether the operation returns the last write of its key among those placed.
    fn is_legal(&self, placed: &[usize], at: usize) -> bool {
        let key = self.accesses[at].key;
        let writes = |other: &&usize| {
            self.accesses[**other].key == key && self.accesses[**other].call.written().is_some()
        };
        let last = placed.iter().rev().find(writes).copied();
        let holds = last.and_then(|write| self.accesses[write].call.written());
        match self.accesses[at].call {
            RegisterCall::Differs(value) => return holds.is_some_and(|holds| holds != value),
            RegisterCall::Refused(value) => return holds != Some(value),
            _ => (),
        }
        self.found[at].is_none_or(|found| found == last)
    }

    /// Whether the set has an order that respects `before`, and in which each operation fits.
    fn some_order(&self, set: u32, before: &[u32], fits: &dyn Fn(&[usize], usize) -> bool) -> bool {
        fn place(
            left: u32,
            before: &[u32],
            placed: &mut Vec<usize>,
            fits: &dyn Fn(&[usize], usize) -> bool,
        ) -> bool {
            left == 0
                || (0..before.len()).any(|at| {
                    if left >> at & 1 == 0 || before[at] & left != 0 || !fits(placed, at) {
                        return false;
                    }
                    placed.push(at);
                    let done = place(left & !(1 << at), before, placed, fits);
                    placed.pop();
                    done
                })
        }
        place(set, before, &mut Vec::new(), fits)
    }

    /// Whether each session has an order of all writes and its own operations.
    fn each_session_has_an_order(&self, before: &[u32]) -> bool {
        self.all().all(|one| {
            let own = |at: usize| self.session[at] == self.session[one];
            let seen = |at: &usize| own(*at) || self.accesses[*at].call.written().is_some();
            let set = self.all().filter(seen).fold(0, |set, at| set | 1 << at);
            self.some_order(set, before, &|placed, at| {
                self.is_refusal(at) || !own(at) || self.is_legal(placed, at)
            })
        })
    }

    /// Whether the writes of the key have an order that keeps the order of each writer, and in
    /// which no read of the session misses a write that the guarantee covers.
    fn has_version_order(&self, model: Model, own: &[usize], key: u64) -> bool {
        let writes = self.all().filter(|at| {
            self.accesses[*at].key == key && self.accesses[*at].call.written().is_some()
        });
        let set = writes.fold(0, |set, at| set | 1 << at);
        // The write that a read returned comes after all writes that the read must not miss.
        let mut before = self.program_order();
        for (place, &read) in own.iter().enumerate() {
            let Some(found) = self.found[read].filter(|_| self.accesses[read].key == key) else {
                continue;
            };
            let owed = self.owed(model, &own[..place], read) & set;
            match found {
                None if owed != 0 => return false,
                None => (),
                Some(write) => before[write] |= owed & !(1 << write),
            }
        }
        self.some_order(set, &before, &|_, _| true)
    }

    /// The writes that the read must not miss.
    fn owed(&self, model: Model, earlier: &[usize], read: usize) -> u32 {
        let is_write = |at: usize| self.accesses[at].call.written().is_some();
        let before = self.program_order();
        let found = |at: &usize| self.found[*at].flatten();
        let learned = earlier.iter().chain([&read]).filter_map(found);
        let owed: Vec<usize> = match model {
            Model::ReadYourWrites => earlier.to_vec(),
            Model::MonotonicReads => earlier.iter().filter_map(found).collect(),
            Model::MonotonicWrites => learned
                .flat_map(|write| self.all().filter(move |at| *at != write).zip([write].repeat(99)))
                .filter(|(at, write)| before[*write] >> at & 1 == 1)
                .map(|(at, _)| at)
                .collect(),
            _ => learned
                .flat_map(|write| self.all().zip([write].repeat(99)))
                .filter(|(at, write)| at == write || before[*write] >> at & 1 == 1)
                .filter_map(|(at, _)| found(&at))
                .collect(),
        };
        owed.into_iter().filter(|at| is_write(*at)).fold(0, |set, at| set | 1 << at)
    }
}

/// Whether a value is written to the same key twice.
pub(super) fn repeats(history: &[Access]) -> bool {
    let written: Vec<(u64, Option<u64>)> =
        history.iter().map(|access| (access.key, access.call.written())).collect();
    let twice = |at: usize| written[at].1.is_some() && written[..at].contains(&written[at]);
    (0..written.len()).any(twice)
}

/// Compares all last reads of each key with one another. A last read counts only if every
/// acknowledged write of the key had ended before it, and if no write of unknown outcome wrote its
/// value.
fn eventual(accesses: &[Access]) -> Validity {
    let tells = |read: &&Access| {
        let of_key = || accesses.iter().filter(|access| access.key == read.key);
        let writes =
            |end: End| of_key().filter(move |it| it.end == end && it.call.written().is_some());
        read.last
            && read.end == End::Ok
            && read.call.written().is_none()
            && read.call.observed().is_some()
            && writes(End::Ok).all(|write| write.completed.is_some_and(|end| end < read.invoked))
            && !writes(End::Unknown).any(|write| read.call.observed() == Some(write.call.written()))
    };
    let settled: Vec<&Access> = accesses.iter().filter(tells).collect();
    let pairs = || {
        let all = settled.iter().flat_map(|one| settled.iter().map(move |other| (one, other)));
        all.filter(|(one, other)| one.key == other.key && !std::ptr::eq(**one, **other))
    };
    if pairs().any(|(one, other)| one.call.observed() != other.call.observed()) {
        Validity::Invalid
    } else if pairs().next().is_some() {
        Validity::Valid
    } else {
        Validity::Unknown
    }
}
