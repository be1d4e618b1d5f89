//! Sequential consistency: one order of all operations that keeps the order of every session.
//!
//! PROBLEM     A store may ignore real time: a client may be behind, but one order of all
//!             operations explains the answers to all clients (Lamport 1979). Does such an order
//!             exist? To decide that is NP-complete, even if each value is written only once
//!             [gibbons1997 §4].
//! IDEA        First, find the order that the reads force (saturation.rs). A contradiction there is
//!             a short proof, and most histories without a valid order have one. Otherwise, search
//!             for a valid order, one operation after the other. The search has to remember little
//!             more than how far each session has got: O(n^k) for k sessions, and far less in
//!             practice.
//! RULES       A read that fits the current state is taken at once: it changes nothing.
//!             A write is not taken while a read still needs the value that it would replace, if no
//!             later write would restore that value.
//!             An operation is not taken before the operations that are forced to be before it.
//!             An operation of unknown outcome is the last of its session, and may be left out. It
//!             is tried only if a read still needs its value, or if a refused compare-and-set of
//!             its key is still to come.
//!             `SEQ-NO-ORDER`: no order exists.
//! CAVEATS     If each key by itself is sequentially consistent, all keys together may still not
//!             be. So the search can't go key by key [herlihy1990 §3.2].
//! READ NEXT   saturation.rs

use std::collections::BTreeMap;

use splitbrain_core::{End, Finding, Point, Proof, Refused, Verdict};

use super::causal::{self, finding, out_of_budget};
use super::causality::Clocks;
use super::proof;
use super::readings::Readings;
use super::saturation::{Observer, Saturated, Saturation};
use super::sessions::INITIAL;
use crate::budget::Budget;
use crate::cases::operation_id;
use crate::spec::RegisterCall;
use crate::table::{Numbers, Table};

/// Judges sequential consistency: `SEQ-NO-ORDER`, `CAUSAL-CYCLE`.
pub(crate) fn sequential(readings: &Readings<'_>, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    let Some((order, clocks)) = causal::order(readings, budget, &mut verdict) else {
        return verdict;
    };
    let sessions = &readings.sessions;
    let mut saturation = Saturation::new(sessions, Observer::All, clocks, &order, budget.states);
    saturation.force_initial();
    let (saturated, left) = saturation.run();
    match saturated {
        Saturated::Cycle(steps) => {
            let why = proof::chain(readings, &steps);
            let sentence = format!("no single order explains all reads: {why}");
            verdict.findings.push(finding("SEQ-NO-ORDER", sentence, readings, &steps));
            return verdict;
        }
        Saturated::OutOfBudget => verdict.undecided.push(out_of_budget(budget)),
        Saturated::Consistent => {
            let memory = budget.memory_bytes.saturating_sub(Clocks::bytes(sessions));
            match Search::new(readings, &saturation.clocks).run(left, memory) {
                Searched::Found => (),
                Searched::OutOfBudget => verdict.undecided.push(out_of_budget(budget)),
                Searched::None(finding) => verdict.findings.push(finding),
            }
        }
    }
    verdict
}

/// An operation as the search sees it. Each value of each key has a number; "no value" has one,
/// too.
#[derive(Clone, Copy)]
struct Step {
    access: usize,
    key: u32,
    observes: Option<u32>,
    /// The value that a refused compare-and-set expected and did not find.
    differs: Option<u32>,
    /// Whether a refused compare-and-set found some other value, and not "no value".
    needs_value: bool,
    writes: Option<u32>,
    /// Whether it may be left out.
    open: bool,
    /// Its node, if it has one.
    node: Option<u32>,
}

enum Searched {
    Found,
    None(Finding),
    OutOfBudget,
}

/// A choice between the sessions that can take the next step.
struct Choice {
    /// The number of steps that had been taken before the choice.
    taken: usize,
    options: Vec<usize>,
}

/// A step that was taken, and the value that its key held before.
#[derive(Clone, Copy)]
struct Taken {
    session: usize,
    before: u32,
}

struct Search<'a> {
    readings: &'a Readings<'a>,
    clocks: &'a Clocks,
    sessions: Vec<Vec<Step>>,
    /// The value that each number stands for.
    values: Vec<Option<u64>>,
    /// By key: the number of "no value".
    nothing: Vec<u32>,
    /// By key: the number of the value that it holds.
    state: Vec<u32>,
    /// By value: how many operations must still read it.
    observers: Vec<u32>,
    /// By value: how many operations may still read it, including those that may be left out.
    seekers: Vec<u32>,
    /// By value: how many operations may still write it.
    writers: Vec<u32>,
    /// By key: how many refused compare-and-sets are still to come.
    refusals: Vec<u32>,
    /// By session: how many of its steps have been taken.
    frontier: Vec<u32>,
    /// By session, as `readings` and `clocks` number them: how many of its nodes have been taken.
    nodes: Vec<u32>,
    /// The number of steps that must still be taken.
    required: usize,
    /// Whether the keys may hold different values after the same steps in another order. Then the
    /// search must remember the values, too.
    several: bool,
    taken: Vec<Taken>,
    longest: Vec<Taken>,
    /// The number of steps at the start of `taken` that `longest` is known to have, too.
    shared: usize,
    visited: Table<Box<[u32]>, ()>,
}

impl<'a> Search<'a> {
    fn new(readings: &'a Readings<'a>, clocks: &'a Clocks) -> Self {
        let mut values: Numbers<(u64, Option<u64>)> = Numbers::default();
        let mut keys: Numbers<u64> = Numbers::default();
        let sessions = steps(readings, &mut keys, &mut values);
        let nothing: Vec<u32> =
            keys.values().iter().map(|key| values.number(&(*key, None))).collect();
        let none = vec![0; values.values().len()];
        let (mut observers, mut seekers, mut writers) = (none.clone(), none.clone(), none);
        let mut refusals = vec![0; nothing.len()];
        let mut required = 0;
        for step in sessions.iter().flatten() {
            required += usize::from(!step.open);
            if let Some(value) = step.observes {
                observers[value as usize] += u32::from(!step.open);
                seekers[value as usize] += 1;
            }
            if let Some(value) = step.writes {
                writers[value as usize] += 1;
            }
            refusals[step.key as usize] += u32::from(step.differs.is_some());
        }
        Self {
            readings,
            clocks,
            frontier: vec![0; sessions.len()],
            nodes: vec![0; readings.sessions.count()],
            sessions,
            state: nothing.clone(),
            nothing,
            values: values.values().iter().map(|(_, value)| *value).collect(),
            several: readings.ambiguous.is_some() || refusals.iter().any(|count| *count > 0),
            observers,
            seekers,
            writers,
            refusals,
            required,
            taken: Vec::new(),
            longest: Vec::new(),
            shared: 0,
            visited: Table::default(),
        }
    }

    fn run(mut self, states: u64, memory_bytes: u64) -> Searched {
        let mut choices: Vec<Choice> = Vec::new();
        loop {
            self.take_reads();
            self.remember_longest();
            if self.required == 0 {
                return Searched::Found;
            }
            if self.visited.insert(self.key(), ()).is_none() {
                let entry = 4 * (self.frontier.len() + self.state.len()) as u64 + 48;
                let held = self.visited.len() as u64;
                if held > states || held * entry > memory_bytes {
                    return Searched::OutOfBudget;
                }
                choices.push(Choice { taken: self.taken.len(), options: self.options() });
            }
            loop {
                let Some(choice) = choices.last_mut() else {
                    return Searched::None(self.finding());
                };
                let (taken, option) = (choice.taken, choice.options.pop());
                while self.taken.len() > taken {
                    self.untake();
                }
                if let Some(session) = option {
                    self.take(session);
                    break;
                }
                choices.pop();
            }
        }
    }

    /// Copies only the new steps, because the order of a valid history grows at every turn.
    fn remember_longest(&mut self) {
        if self.taken.len() > self.longest.len() {
            self.longest.truncate(self.shared);
            self.longest.extend_from_slice(&self.taken[self.shared..]);
            self.shared = self.taken.len();
        }
    }

    fn next(&self, session: usize) -> Option<Step> {
        self.sessions[session].get(self.frontier[session] as usize).copied()
    }

    fn take_reads(&mut self) {
        let mut session = 0;
        while session < self.sessions.len() {
            match self.next(session) {
                Some(step) if step.writes.is_none() && self.fits(step) => self.take(session),
                _ => session += 1,
            }
        }
    }

    /// Whether the operation would get its recorded answer in the current state.
    fn fits(&self, step: Step) -> bool {
        let holds = self.state[step.key as usize];
        let nothing = holds == self.nothing[step.key as usize];
        step.observes.is_none_or(|value| value == holds)
            && step.differs.is_none_or(|value| value != holds)
            && !(step.needs_value && nothing)
    }

    /// The sessions whose next operation is a write that may come next. The one with the earliest
    /// request is at the end, where the search begins.
    fn options(&self) -> Vec<usize> {
        let may = |session: &usize| self.next(*session).is_some_and(|step| self.may_write(step));
        let mut options: Vec<usize> = (0..self.sessions.len()).filter(may).collect();
        options.sort_by_key(|session| std::cmp::Reverse(self.next(*session).map(|s| s.access)));
        options
    }

    fn may_write(&self, step: Step) -> bool {
        let Some(written) = step.writes else { return false };
        let holds = self.state[step.key as usize] as usize;
        let own = u32::from(!step.open && step.observes == Some(self.state[step.key as usize]));
        let needed =
            self.observers[holds] > own && self.writers[holds] == 0 && written as usize != holds;
        let wanted = self.seekers[written as usize] > 0 || self.refusals[step.key as usize] > 0;
        self.fits(step) && !needed && (wanted || !step.open) && self.is_its_turn(step)
    }

    /// Whether all operations that are forced to be before the step have been taken.
    fn is_its_turn(&self, step: Step) -> bool {
        let done = |node: u32| {
            let known = |session: u32| self.clocks.known(node, session);
            (0..).zip(&self.nodes).all(|(session, done)| known(session) <= *done)
        };
        step.node.is_none_or(done)
    }

    fn take(&mut self, session: usize) {
        let Some(step) = self.next(session) else { return };
        let before = self.state[step.key as usize];
        self.taken.push(Taken { session, before });
        self.frontier[session] += 1;
        self.count(step, false);
        if let Some(value) = step.writes {
            self.state[step.key as usize] = value;
        }
    }

    fn untake(&mut self) {
        let Some(Taken { session, before }) = self.taken.pop() else { return };
        self.shared = self.shared.min(self.taken.len());
        self.frontier[session] -= 1;
        let Some(step) = self.next(session) else { return };
        self.count(step, true);
        self.state[step.key as usize] = before;
    }

    /// Updates the counts for a step that is taken. If `still` is true, the search takes the step
    /// back, and the step is still to be done.
    fn count(&mut self, step: Step, still: bool) {
        let change = |count: &mut u32, by: u32| {
            if still {
                *count += by;
            } else {
                *count -= by;
            }
        };
        if let Some(value) = step.observes {
            change(&mut self.observers[value as usize], u32::from(!step.open));
            change(&mut self.seekers[value as usize], 1);
        }
        if let Some(value) = step.writes {
            change(&mut self.writers[value as usize], 1);
        }
        change(&mut self.refusals[step.key as usize], u32::from(step.differs.is_some()));
        if let Some(node) = step.node {
            let session = self.readings.sessions.session(node) as usize;
            // `nodes` counts in the other direction: how many are done.
            let done = &mut self.nodes[session];
            *done = if still { *done - 1 } else { *done + 1 };
        }
        if !step.open {
            self.required = if still { self.required + 1 } else { self.required - 1 };
        }
    }

    /// The part of the state that decides whether the remaining operations have an order.
    fn key(&self) -> Box<[u32]> {
        let mut key = self.frontier.clone();
        if self.several {
            key.extend((0..self.state.len()).map(|at| {
                let matters = self.seekers[self.state[at] as usize] > 0 || self.refusals[at] > 0;
                if matters { self.state[at] } else { u32::MAX }
            }));
        }
        key.into_boxed_slice()
    }

    /// The finding: the longest order that was found, and why no operation can come next.
    fn finding(mut self) -> Finding {
        while !self.taken.is_empty() {
            self.untake();
        }
        let accesses = self.readings.accesses;
        let (mut order, mut after) = (Vec::new(), 0);
        for Taken { session, .. } in std::mem::take(&mut self.longest) {
            let Some(step) = self.next(session) else { continue };
            after = accesses[step.access].invoked.max(after);
            order.push(Point { operation: operation_id(step.access), after });
            self.take(session);
        }
        let next: Vec<Refused> = (0..self.sessions.len())
            .filter_map(|session| self.next(session))
            .filter(|step| !step.open)
            .map(|step| Refused { operation: operation_id(step.access), why: self.why_not(step) })
            .collect();
        let reasons: Vec<&str> = next.iter().map(|refused| &*refused.why).collect();
        let sentence = format!(
            "no single order explains all responses; the longest valid order stops after {} of {} \
             operations: {}",
            order.len(),
            self.sessions.iter().map(Vec::len).sum::<usize>(),
            reasons.join("; ")
        );
        let shown: Vec<_> = next.iter().map(|refused| refused.operation).collect();
        Finding::new("SEQ-NO-ORDER", sentence).operations(shown).proof(Proof::Stuck { order, next })
    }

    fn why_not(&self, step: Step) -> String {
        let access = &self.readings.accesses[step.access];
        let names = self.readings.names;
        let (words, key) = (access.words(names), names.key(access.key));
        let holds = self.values[self.state[step.key as usize] as usize];
        let holds = holds.map_or_else(|| names.nothing(access.key), |value| names.value(value));
        if !self.fits(step) {
            format!("{words} cannot come next, because {key} is {holds} by then")
        } else if self.is_its_turn(step) {
            format!("{words} would overwrite {key}={holds} before other operations have read it")
        } else {
            format!("{words} would come before an operation that must precede it")
        }
    }
}

/// The steps of each session, with numbers for keys and values.
fn steps(
    readings: &Readings<'_>,
    keys: &mut Numbers<u64>,
    values: &mut Numbers<(u64, Option<u64>)>,
) -> Vec<Vec<Step>> {
    let mut node_of = vec![INITIAL; readings.accesses.len()];
    for node in readings.sessions.nodes() {
        node_of[readings.sessions.operation(node)] = node;
    }
    let mut sessions: Vec<Vec<Step>> = Vec::new();
    let mut current: BTreeMap<u32, usize> = BTreeMap::new();
    for (at, access) in readings.accesses.iter().enumerate() {
        let open = access.end == End::Unknown;
        if access.end == End::Failed {
            continue;
        }
        let session = *current.entry(access.process.0).or_insert_with(|| {
            sessions.push(Vec::new());
            sessions.len() - 1
        });
        if open {
            current.remove(&access.process.0);
        }
        if open && access.call.written().is_none() {
            continue;
        }
        let mut number = |value: Option<u64>| values.number(&(access.key, value));
        // An operation of unknown outcome has a node only if its value was read. Then it must have
        // happened.
        let node = Some(node_of[at]).filter(|node| *node != INITIAL);
        let differs = match access.call {
            RegisterCall::Differs(value) | RegisterCall::Refused(value) => {
                Some(number(Some(value)))
            }
            _ => None,
        };
        sessions[session].push(Step {
            access: at,
            key: keys.number(&access.key),
            observes: access.call.observed().map(&mut number),
            differs,
            needs_value: matches!(access.call, RegisterCall::Differs(_)),
            writes: access.call.written().map(|value| number(Some(value))),
            open: open && node.is_none(),
            node,
        });
    }
    sessions.retain(|session| !session.is_empty());
    sessions
}
