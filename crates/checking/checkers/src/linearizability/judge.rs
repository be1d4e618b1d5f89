//! Judges a history of any object, and gives the reason.
//!
//! PROBLEM     One plain error among many timeouts makes all searches long: that for the verdict,
//!             and those for the fewest operations that show the error.
//! IDEA        Try a refutation first (refute.rs). If there is one, the verdict is known. Short
//!             searches then only look for an earlier failure and for a better explanation.

use splitbrain_core::{
    Finding, OperationId, Point, Proof, Refused, SharedSort, Verdict, side_by_side,
};

use super::minimal::{Hold, minimal, minimal_within};
use super::parts::{Part, parts};
use super::recent::{Recent, recent};
use super::{
    ALONE, Answer, Entry, Failure, GaveUp, Named, OperationText, Placed, Recorded, Refutation,
    Search, Stuck, Words, explore, search_part, search_undecided,
};
use crate::Budget;
use crate::sequential::Spec;

/// In a part with more entries than this, the operations that show a failure are not searched among
/// all entries, unless that needs no search.
const LONG: usize = 1_000;

/// In a long part with a refutation, the states of a search for an explanation may have so many
/// bytes in total. Those of the longest order may have so many more for each entry.
const STATE_BYTES: (u64, u64) = (1 << 22, 256);

/// The output that the caller wants from a judge in addition to its verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Asked {
    /// Nothing more.
    Verdict,
    /// For a linearizable history, an instant for each operation. Together, these instants explain
    /// all responses.
    Points,
}

/// Judges a history of one object: whether it is linearizable and, if not, why.
///
/// Each part of the object has at most one finding: its first failing return. A verdict is valid,
/// invalid, or unknown with a reason. No history makes this function panic.
///
/// ```
/// use splitbrain_checkers::Budget;
/// use splitbrain_checkers::linearizability::{Asked, Entry, OperationText, Words, judge_object};
/// use splitbrain_checkers::spec::{Register, RegisterCall::{Read, Write}};
/// use splitbrain_core::OperationId;
///
/// struct Plain;
/// impl Words for Plain {
///     fn id(&self, entry: usize) -> OperationId {
///         OperationId(entry as u32)
///     }
///     fn operation(&self, entry: usize) -> OperationText {
///         let what = format!("c{entry}'s operation");
///         OperationText { what, answer: String::new(), invoked: None, completed: None }
///     }
/// }
///
/// let calls = [Write(1), Write(2), Read(Some(1))];
/// let one_by_one =
///     |(at, call): (u32, _)| Entry { call, invoked: at * 2, returned: Some(at * 2 + 1) };
/// let entries: Vec<_> = (0..).zip(calls).map(one_by_one).collect();
/// let register = Register::default();
/// let verdict = judge_object(&register, &entries, &Plain, Budget::default(), Asked::Verdict);
/// assert_eq!(verdict.findings.len(), 1);
/// ```
pub fn judge_object<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    words: &dyn Words,
    budget: Budget,
    asked: Asked,
) -> Verdict {
    let whole = || {
        let name = entries.first().and_then(|entry| spec.part(&entry.call));
        let index = (0..entries.len()).collect();
        vec![Part { name, entries: entries.to_vec(), index }]
    };
    let parts = parts(spec, entries).unwrap_or_else(whole);
    judge_all(spec, &parts, words, budget, asked)
}

/// Like [`judge_object`], for a history of many objects of one kind. Each object is a part.
pub fn judge_parts<S: Spec>(
    spec: &S,
    parts: super::Parts<S::Call>,
    words: &dyn Words,
    budget: Budget,
    asked: Asked,
) -> Verdict {
    judge_all(spec, &parts.all(), words, budget, asked)
}

fn judge_all<S: Spec>(
    spec: &S,
    parts: &[Part<S::Call>],
    words: &dyn Words,
    budget: Budget,
    asked: Asked,
) -> Verdict {
    let (searches, left) = search_all(spec, parts, budget);
    let is_told = |found: &&Found| match found.search.answer {
        Answer::Linearizable => asked == Asked::Points,
        Answer::NotLinearizable { .. } => true,
        Answer::Unknown(_) => false,
    };
    let budget = left.share(searches.iter().filter(is_told).count());
    let mut judge = Judge { spec, words, budget, asked, verdict: Verdict::default() };
    let mut findings = Vec::new();
    for (part, found) in parts.iter().zip(&searches) {
        findings.extend(judge.part(part, found));
    }
    judge.verdict.findings = worst_first(findings);
    if judge.verdict.findings.is_empty() {
        judge.verdict.points.shared_sort_by_key(|point| point.after);
    } else {
        judge.verdict.points.clear();
    }
    judge.verdict
}

/// The result for one part.
struct Found {
    search: Search,
    /// The budget that the search had.
    had: Budget,
    /// The refutation of the failing return, if there is one.
    refutation: Option<Refutation>,
}

/// Searches each part. Returns the result for each part, and the budget that is left.
///
/// First, all parts are searched in parallel, with equal budgets. Then the parts that ran out of
/// budget share the rest and are searched again, one after the other.
fn search_all<S: Spec>(spec: &S, parts: &[Part<S::Call>], budget: Budget) -> (Vec<Found>, Budget) {
    /// The maximum number of searches that hold their states in memory at once, for any number of
    /// threads.
    const AT_ONCE: usize = 16;
    let share = Budget {
        memory_bytes: budget.memory_bytes / parts.len().clamp(1, AT_ONCE) as u64,
        ..budget.share(parts.len())
    };
    let search = |part: &Part<S::Call>| examine(spec, &part.entries, share);
    let searches = side_by_side(parts, budget.threads.min(AT_ONCE), search, |_| false);
    let mut found: Vec<Found> = searches.collect();
    let mut left = budget;
    for Found { search, .. } in &found {
        left.states -= search.configurations.min(left.states);
    }
    let gave_up = |found: &Found| matches!(found.search.answer, Answer::Unknown(_));
    let mut poor = found.iter().filter(|it| gave_up(it)).count();
    for (part, found) in parts.iter().zip(&mut found).filter(|(_, found)| gave_up(found)) {
        let more = left.share(poor);
        poor -= 1;
        if more.states > share.states || more.memory_bytes > share.memory_bytes {
            let search = search_part(spec, &part.entries, more);
            left.states -= search.configurations.min(left.states);
            *found = Found { search, had: more, refutation: None };
        }
    }
    (found, left)
}

/// Judges one part, with as little search as possible.
fn examine<S: Spec>(spec: &S, entries: &[Entry<S::Call>], had: Budget) -> Found {
    /// The search for a failure before a refuted one may visit so many configurations, and so many
    /// more for each entry.
    const EARLIER: (u64, u64) = (1 << 18, 16);
    /// Its memory. This limit ends it sooner if the states are large, and the steps slow.
    const EARLIER_BYTES: u64 = 64 << 20;
    let plain = |search| Found { search, had, refutation: None };
    let holds = spec.holds(entries);
    if holds == Some(true) {
        return plain(Search { answer: Answer::Linearizable, configurations: 0 });
    }
    let Some(refutation) = spec.refute(entries) else {
        return plain(match holds {
            Some(_) => search_part(spec, entries, had),
            None => search_undecided(spec, entries, had),
        });
    };
    let (chosen, mut earlier) = begun(entries, refutation.at);
    open_from(&mut earlier, &chosen, refutation.at, entries[refutation.at].returned);
    let states = had.states.min(EARLIER.0 + EARLIER.1 * earlier.len() as u64);
    let brief = Budget { states, memory_bytes: had.memory_bytes.min(EARLIER_BYTES), ..had };
    let Search { answer, configurations } = search_part(spec, &earlier, brief);
    let failing = |at| Search { answer: Answer::NotLinearizable { at }, configurations };
    match answer {
        Answer::NotLinearizable { at } => plain(failing(chosen[at])),
        Answer::Linearizable | Answer::Unknown(_) => {
            Found { search: failing(refutation.at), had, refutation: Some(refutation) }
        }
    }
}

/// Returns the numbers of the entries that had begun when `at` returned, and these entries.
fn begun<Call: Clone>(entries: &[Entry<Call>], at: usize) -> (Vec<usize>, Vec<Entry<Call>>) {
    let end = entries[at].returned.unwrap_or(u32::MAX);
    let begun = entries.iter().enumerate().filter(|(_, entry)| entry.invoked <= end);
    begun.map(|(number, entry)| (number, entry.clone())).unzip()
}

/// Removes the return of `at`, which is at the position `end`, and all later returns. `numbers` has
/// the number of each entry.
fn open_from<Call>(entries: &mut [Entry<Call>], numbers: &[usize], at: usize, end: Option<u32>) {
    for (entry, number) in entries.iter_mut().zip(numbers) {
        entry.returned = entry.returned.filter(|returned| (Some(*returned), *number) < (end, at));
    }
}

struct Judge<'a, S: Spec> {
    spec: &'a S,
    words: &'a dyn Words,
    /// The budget for explaining the result of one part.
    budget: Budget,
    asked: Asked,
    verdict: Verdict,
}

impl<S: Spec> Judge<'_, S> {
    /// Turns the result for a part into a finding, or adds it to the verdict.
    fn part(&mut self, part: &Part<S::Call>, found: &Found) -> Option<Finding> {
        let Found { search, had, refutation } = found;
        match search.answer {
            Answer::Linearizable => {
                if self.asked == Asked::Points {
                    self.points(part);
                }
                None
            }
            Answer::NotLinearizable { at } => Some(self.finding(part, at, refutation.as_ref())),
            Answer::Unknown(why) => {
                let what = match &*self.name(part) {
                    "" => String::new(),
                    name => format!("{name}: "),
                };
                self.verdict.undecided.push(match why {
                    GaveUp::States => {
                        format!("{what}inconclusive after {} configurations", had.states)
                    }
                    GaveUp::Memory => {
                        format!("{what}inconclusive within {} bytes", had.memory_bytes)
                    }
                });
                None
            }
        }
    }

    fn name(&self, part: &Part<S::Call>) -> String {
        part.name.map_or(String::new(), |name| self.words.part(name))
    }

    fn points(&mut self, part: &Part<S::Call>) {
        let searched = || {
            let found = explore(self.spec, &part.entries, self.budget, Recorded::Yes);
            (found.answer == Answer::Linearizable).then_some(found.order)
        };
        if let Some(order) = self.spec.order(&part.entries).or_else(searched) {
            let point = |placed: &Placed| self.point(part, placed);
            let points: Vec<Point> = order.iter().map(point).collect();
            self.verdict.points.extend(points);
        } else {
            let why =
                "the history is linearizable, but a longer search is needed to show a valid order"
                    .to_owned();
            self.verdict.remarks.push(("points".into(), why));
        }
    }

    fn point(&self, part: &Part<S::Call>, placed: &Placed) -> Point {
        Point { operation: self.words.id(part.index[placed.entry]), after: placed.after }
    }

    fn finding(&self, part: &Part<S::Call>, at: usize, refuted: Option<&Refutation>) -> Finding {
        let words = OfPart { words: self.words, index: &part.index };
        let name = self.name(part);
        let entries = &part.entries;
        let failure = Failure { entries, held: &[], at, part: &name, words: &words };
        let Named { id, sentence, mut shown, more } =
            self.spec.at_sight(&failure).unwrap_or_else(|| match refuted {
                Some(refutation) => self.name_refuted(&failure, refutation),
                None => self.name_needed(&failure, &self.needed(entries, at)),
            });
        shown.extend(self.writer(entries, at, &shown));
        shown.sort_unstable();
        shown.dedup();
        let shown = shown.into_iter().map(|entry| words.id(entry)).chain(more);
        let finding = Finding::new(id, sentence).operations(shown);
        let is_brief = refuted.is_some() && entries.len() > LONG;
        let bytes = is_brief.then(|| STATE_BYTES.0 + STATE_BYTES.1 * entries.len() as u64);
        match self.stuck(part, at, bytes) {
            Some(stuck) => finding.proof(self.proof(part, at, &stuck)),
            None => finding,
        }
    }

    fn name_needed(&self, failure: &Failure<'_, S>, needed: &Recent<S::State>) -> Named {
        let failure = Failure { held: &needed.held, ..*failure };
        self.spec.name(&failure).unwrap_or_else(|| {
            let before = needed.before.iter().map(|state| self.spec.describe(state, failure.words));
            let held = &self.with_writers(failure.entries, failure.held);
            Failure { held, ..failure }.no_order(&before.collect::<Vec<_>>())
        })
    }

    /// These entries, and for each of them one that wrote what it has found.
    fn with_writers(&self, entries: &[Entry<S::Call>], held: &[usize]) -> Vec<usize> {
        /// Of more entries, a sentence quotes only a few.
        const MANY: usize = 16;
        let mut all = held.to_vec();
        for reader in held.iter().filter(|_| held.len() <= MANY) {
            all.extend(self.writer(entries, *reader, &all));
        }
        all.sort_unstable();
        all
    }

    /// The last entry that may have written what `reader` has found, unless one in `known` did.
    fn writer(&self, entries: &[Entry<S::Call>], reader: usize, known: &[usize]) -> Option<usize> {
        let end = entries[reader].returned.unwrap_or(u32::MAX);
        let is_it = |entry: &usize| {
            let Entry { call, invoked, .. } = &entries[*entry];
            *entry != reader && *invoked < end && self.spec.is_source(call, &entries[reader].call)
        };
        let all = (0..entries.len()).filter(is_it);
        if known.iter().any(is_it) { None } else { all.max_by_key(|it| entries[*it].invoked) }
    }

    /// Names a failure by the fewest operations that show it, if a short search finds them.
    /// Otherwise, the refutation has the operations.
    fn name_refuted(&self, failure: &Failure<'_, S>, refutation: &Refutation) -> Named {
        /// The maximum number of configurations in that search, times the number of entries: each
        /// freed entry is a possible step from each configuration.
        const STEPS: u64 = 1 << 22;
        let states = STEPS / failure.entries.len().max(64) as u64;
        let budget = Budget { states: self.budget.states.min(states), ..self.budget };
        let search = || minimal_within(self.spec, failure.entries, failure.at, budget);
        if let Some(holds) = (failure.entries.len() <= LONG).then(search).flatten() {
            return self.name_needed(failure, &held(&holds));
        }
        let failure = Failure { held: &refutation.shown, ..*failure };
        self.spec.name(&failure).unwrap_or_else(|| match self.last_few(&failure) {
            Some(recent) => self.name_needed(&failure, &recent),
            None => {
                let shown = self.with_writers(failure.entries, &refutation.shown);
                Named { shown, ..failure.refuted(refutation) }
            }
        })
    }

    /// Returns the last operations of a long history that show its failure, if they are few and a
    /// short search finds them.
    fn last_few(&self, failure: &Failure<'_, S>) -> Option<Recent<S::State>> {
        const FEW: usize = 12;
        let budget = Budget {
            states: self.budget.states.min(ALONE),
            memory_bytes: self.budget.memory_bytes.min(STATE_BYTES.0),
            ..self.budget
        };
        let search = || recent(self.spec, failure.entries, failure.at, budget);
        (failure.entries.len() > LONG).then(search)?.filter(|recent| recent.held.len() <= FEW)
    }

    /// Returns the operations that show the failure at the return of `at`.
    fn needed(&self, entries: &[Entry<S::Call>], at: usize) -> Recent<S::State> {
        if entries.len() > LONG && self.spec.decide(entries).is_none() {
            let only = || Recent { held: vec![at], before: Vec::new() };
            return recent(self.spec, entries, at, self.budget).unwrap_or_else(only);
        }
        let whole = || vec![Hold::Whole; entries.len()];
        held(&minimal(self.spec, entries, at, self.budget).unwrap_or_else(whole))
    }

    /// Returns the longest order of the operations that had begun when the failing operation
    /// returned. If that search takes too long, returns an order of all operations that had
    /// returned by then. `bytes` limits the total size of the states on the way.
    fn stuck(
        &self,
        part: &Part<S::Call>,
        at: usize,
        bytes: Option<u64>,
    ) -> Option<Stuck<S::State>> {
        /// The maximum number of configurations in the search for the longest order.
        const LONGEST: u64 = 1 << 15;
        /// The same if the size of the states is limited, too.
        const BRIEF: u64 = 1 << 12;
        let states = self.budget.states.min(if bytes.is_some() { BRIEF } else { LONGEST });
        let (chosen, mut entries) = begun(&part.entries, at);
        let mut bytes = bytes.unwrap_or(u64::MAX);
        let memory_bytes = self.budget.memory_bytes.min(bytes);
        let budget = Budget { states, memory_bytes, ..self.budget };
        let found = explore(self.spec, &entries, budget, Recorded::Yes).stuck;
        let stuck = found.or_else(|| {
            open_from(&mut entries, &chosen, at, part.entries[at].returned);
            let order = self.spec.order(&entries)?;
            let mut state = self.spec.initial();
            let mut is_placed = vec![false; entries.len()];
            for placed in &order {
                state = self.spec.step(&state, &entries[placed.entry].call).into_iter().next()?;
                bytes = bytes.checked_sub(self.spec.bytes(&state))?;
                is_placed[placed.entry] = true;
            }
            let next = (0..entries.len()).filter(|entry| !is_placed[*entry]).collect();
            Some(Stuck { order, state, next })
        })?;
        Some(Self::renumbered(stuck, |entry| chosen[entry]))
    }

    fn renumbered(stuck: Stuck<S::State>, index: impl Fn(usize) -> usize) -> Stuck<S::State> {
        let placed = |placed: Placed| Placed { entry: index(placed.entry), ..placed };
        Stuck {
            order: stuck.order.into_iter().map(placed).collect(),
            next: stuck.next.into_iter().map(&index).collect(),
            state: stuck.state,
        }
    }

    fn proof(&self, part: &Part<S::Call>, at: usize, stuck: &Stuck<S::State>) -> Proof {
        /// The maximum number of reasons. Further reasons would repeat these.
        const SHOWN: usize = 12;
        let mut next = stuck.next.clone();
        next.shared_sort_by_key(|entry| (*entry != at, *entry));
        next.truncate(SHOWN);
        let refused = |entry: &usize| Refused {
            operation: self.words.id(part.index[*entry]),
            why: self.why_not(part, *entry, &stuck.state),
        };
        Proof::Stuck {
            order: stuck.order.iter().map(|placed| self.point(part, placed)).collect(),
            next: next.iter().map(refused).collect(),
        }
    }

    fn why_not(&self, part: &Part<S::Call>, entry: usize, state: &S::State) -> String {
        let OperationText { what, answer, .. } = self.words.operation(part.index[entry]);
        let does = match &*answer {
            "" => what,
            answer => format!("{what} returned {answer}"),
        };
        let call = &part.entries[entry].call;
        if self.spec.step(state, call).into_iter().next().is_some() {
            return format!("{does}, which leaves no valid order for the remaining operations");
        }
        format!("{does}, but here {}", self.spec.describe(state, self.words))
    }
}

/// The entries that have a constraint.
fn held<State>(holds: &[Hold]) -> Recent<State> {
    let held = (0..holds.len()).filter(|entry| holds[*entry] != Hold::Free).collect();
    Recent { held, before: Vec::new() }
}

/// The words for one part. The entries of a part have their own numbers.
struct OfPart<'a> {
    words: &'a dyn Words,
    index: &'a [usize],
}

impl Words for OfPart<'_> {
    fn id(&self, entry: usize) -> OperationId {
        self.words.id(self.index[entry])
    }

    fn operation(&self, entry: usize) -> OperationText {
        self.words.operation(self.index[entry])
    }

    fn value(&self, value: u64) -> String {
        self.words.value(value)
    }

    fn text(&self, text: &str) -> String {
        self.words.text(text)
    }

    fn key(&self, key: u64) -> String {
        self.words.key(key)
    }

    fn holder(&self, holder: u64) -> String {
        self.words.holder(holder)
    }

    fn part(&self, part: u64) -> String {
        self.words.part(part)
    }

    fn failed_write(&self, entry: usize, value: u64) -> Option<OperationId> {
        self.words.failed_write(self.index[entry], value)
    }

    fn failed_text(&self, entry: usize, begins: &str) -> Option<OperationId> {
        self.words.failed_text(self.index[entry], begins)
    }
}

/// The ids of findings, the most informative first.
const WORST_FIRST: [&str; 4] =
    ["LIN-PHANTOM-READ", "LIN-LOST-WRITE", "LIN-STALE-READ", "LIN-INVERSION"];

/// Sorts the findings, worst first, and keeps only the first few.
fn worst_first(mut findings: Vec<Finding>) -> Vec<Finding> {
    const SHOWN: usize = 5;
    let rank = |finding: &Finding| {
        WORST_FIRST.iter().position(|id| *id == finding.id).unwrap_or(WORST_FIRST.len())
    };
    findings.shared_sort_by_key(|finding| (rank(finding), finding.operations.len()));
    let more = findings.len().saturating_sub(SHOWN);
    findings.truncate(SHOWN);
    if let (Some(last), 1..) = (findings.last_mut(), more) {
        last.sentence += &format!("; and {more} more like it elsewhere");
    }
    findings
}
