//! `chat`: all readers see one order of messages, and no answer comes before its question.
//!
//! PROBLEM     A conversation may be shown in many orders. Which of them are wrong, if the history
//!             does not show the messages between the nodes?
//! IDEA        If a node had shown or accepted message A before message B was posted there, then A
//!             happened before B, whatever else happened unobserved. These pairs, and the order of
//!             the messages in each read, are the edges of a graph. A common order exists if the
//!             graph has no cycle. If a node says that A did not happen before B, the graph gets an
//!             edge from B to A. If other edges lead from A to B, the node is wrong, and the graph
//!             has a cycle.
//! RULES       `CHAT-EFFECT-FIRST`    a read shows B before A, although A happened before B.
//!             `CHAT-ORDER-DIFFERS`   no single order fits all reads.
//!             `CHAT-FALSE-RELATION`  a node's claim about the relation of two messages is wrong.
//!             A conversation is also a set, so the findings of set_full.rs apply, too.
//! CAVEATS     A message that was posted twice is not in the graph.
//! READ NEXT   graph.rs → cycle.rs

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::chat::{Chat, Relation, Request, Response};
use splitbrain_core::{Finding, History, NodeId, Operation, Outcome, Verdict};

use crate::Judge;
use crate::cases::{Cases, operation_id};
use crate::cycle::{self, Cycle};
use crate::graph::{Builder, Dependency};
use crate::set_full::{self, Access};

/// The maximum number of graph nodes that each search may visit.
const STATES: u64 = 10_000_000;
/// The maximum number of cycles that are reported.
const SHOWN: usize = 5;

impl Judge for Chat {
    /// Finds `CHAT-EFFECT-FIRST`, `CHAT-ORDER-DIFFERS`, `CHAT-FALSE-RELATION`, and the errors of a
    /// set.
    fn judge(history: &History<Self>) -> Verdict {
        let talk = Talk::new(history);
        let mut verdict = Verdict::default();
        talk.report_orders(&mut verdict);
        talk.report_relations(&mut verdict);
        talk.report_unheard_of(&mut verdict);
        verdict.merge(set_full::judge_typed(history, |operation| {
            match (&operation.request, operation.response()) {
                (Request::Post { message }, _) => Access::Add(*message),
                (_, Some(Response::ReadOk { messages })) => Access::Read(messages),
                _ => Access::Other,
            }
        }));
        if !talk.comparisons().any(|asked| asked.said.is_some()) {
            verdict.undecided.push("no comparison completed".into());
        }
        verdict
    }
}

/// A history, and the messages that its operations showed.
struct Talk<'a> {
    history: &'a History<Chat>,
    /// The operation that posted each message, if there is only one.
    posts: BTreeMap<u64, usize>,
    /// For each operation, the messages that its response showed or accepted, as the operations
    /// that posted them.
    shown: Vec<Vec<usize>>,
}

/// A request to compare two messages. The messages are given as the operations that posted them.
struct Compared {
    operation: usize,
    first: usize,
    second: usize,
    said: Option<Relation>,
}

impl<'a> Talk<'a> {
    fn new(history: &'a History<Chat>) -> Self {
        let (mut posts, mut again) = (BTreeMap::new(), BTreeSet::new());
        for (at, operation) in history.operations.iter().enumerate() {
            let failed = matches!(operation.outcome, Outcome::Failed { .. });
            if let Request::Post { message } = operation.request
                && !failed
                && posts.insert(message, at).is_some()
            {
                again.insert(message);
            }
        }
        posts.retain(|message, _| !again.contains(message));
        let shown = history
            .operations
            .iter()
            .map(|operation| match (&operation.request, operation.response()) {
                (Request::Post { message }, Some(_)) => {
                    posts.get(message).copied().into_iter().collect()
                }
                (_, Some(Response::ReadOk { messages })) => {
                    let mut once = BTreeSet::new();
                    let posted = messages.iter().filter_map(|message| posts.get(message).copied());
                    posted.filter(|post| once.insert(*post)).collect()
                }
                _ => Vec::new(),
            })
            .collect();
        Self { history, posts, shown }
    }

    fn operation(&self, at: usize) -> &Operation<Chat> {
        &self.history.operations[at]
    }

    /// Adds an edge to each message from all messages that certainly happened before it: its node
    /// had shown or accepted them.
    fn causes(&self, builder: &mut Builder) {
        // For each node, the requests of posts, and the responses that showed or accepted messages.
        let mut moments: BTreeMap<NodeId, Vec<(u32, usize, bool)>> = BTreeMap::new();
        for (at, operation) in self.history.operations.iter().enumerate() {
            let here = moments.entry(operation.node).or_default();
            if let Request::Post { message } = operation.request
                && self.posts.get(&message) == Some(&at)
            {
                here.push((operation.invoked.order, at, false));
            }
            if let Some(end) = operation.completed.filter(|_| !self.shown[at].is_empty()) {
                here.push((end.order, at, true));
            }
        }
        for here in moments.values_mut() {
            here.sort_unstable();
            let (mut known, mut all) = (BTreeSet::new(), None);
            for (_, at, answered) in here {
                if !*answered {
                    // A message that is shown before it is posted is another kind of error.
                    if let Some(all) = all.filter(|_| !known.contains(at)) {
                        builder.edge(all, Dependency::Wr, operation_id(*at).0);
                    }
                    continue;
                }
                let shown = self.shown[*at].iter();
                let new: Vec<usize> = shown.copied().filter(|post| known.insert(*post)).collect();
                if new.is_empty() {
                    continue;
                }
                let now = builder.junction();
                for before in all.into_iter().chain(new.iter().map(|post| operation_id(*post).0)) {
                    builder.edge(before, Dependency::Wr, now);
                }
                all = Some(now);
            }
        }
    }

    /// Finds `CHAT-EFFECT-FIRST` and `CHAT-ORDER-DIFFERS`.
    fn report_orders(&self, verdict: &mut Verdict) {
        let mut builder = Builder::new(self.history.operations.len());
        self.causes(&mut builder);
        for shown in &self.shown {
            let row: Vec<u32> = shown.iter().map(|post| operation_id(*post).0).collect();
            builder.each_to_later(&row, Dependency::Ww, &[]);
        }
        let found = cycle::search(&builder.build(), STATES).found;
        for (_, mut cycle) in found.into_iter().take(SHOWN) {
            let cause = cycle.iter().position(|(_, kind)| *kind == Dependency::Wr);
            cycle.rotate_left(cause.unwrap_or(0));
            let id = cause.map_or("CHAT-ORDER-DIFFERS", |_| "CHAT-EFFECT-FIRST");
            let steps = self.steps(cycle);
            let whys: Vec<&str> = steps.iter().map(|step| &*step.why).collect();
            verdict.findings.push(finding(id, &against(&whys), &steps));
        }
    }

    /// Finds `CHAT-FALSE-RELATION`. Either a node says that A happened before B, but A was posted
    /// only after B was acknowledged. Or a node says that A did not happen before B, but the node
    /// of B already knew A.
    fn report_relations(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("CHAT-FALSE-RELATION");
        let mut builder = Builder::new(self.history.operations.len());
        self.causes(&mut builder);
        let mut denied = BTreeMap::new();
        for asked in self.comparisons() {
            let Some(said) = asked.said else { continue };
            let (first, second) = (asked.first, asked.second);
            let (cause, effect) = match said {
                Relation::Before => (first, second),
                Relation::After => (second, first),
                Relation::Concurrent | Relation::NotAfter | Relation::NotBefore => (first, first),
            };
            if self.was_done_before(effect, cause) {
                let sentence = || {
                    let (effect, cause) = (self.message(effect), self.message(cause));
                    let claim = self.claim(&asked, said);
                    format!("{claim}, but {effect} had been acknowledged before {cause} was posted")
                };
                cases.add(sentence, [effect, cause, asked.operation]);
                continue;
            }
            // The pairs for which the node says that `to` did not happen before `from`.
            let denials = match said {
                Relation::Before | Relation::NotAfter => vec![(first, second)],
                Relation::After | Relation::NotBefore => vec![(second, first)],
                Relation::Concurrent => vec![(first, second), (second, first)],
            };
            for (from, to) in denials {
                builder.edge(operation_id(from).0, Dependency::Rw, operation_id(to).0);
                denied.entry((from, to)).or_insert(asked.operation);
            }
        }
        cases.into_verdict(verdict);
        let cycles = cycle::search(&builder.build(), STATES);
        if cycles.given_up.has(crate::anomaly::Anomaly::GSingle) {
            verdict.undecided.push("too many messages to check their causal order".into());
        }
        for (_, mut cycle) in cycles.found.into_iter().take(SHOWN) {
            // A cycle with several denials proves nothing: all of them may be correct.
            let is_denial = |step: &(u32, Dependency)| step.1 == Dependency::Rw;
            if cycle.iter().filter(|step| is_denial(step)).count() != 1 {
                continue;
            }
            let at = cycle.iter().position(is_denial).unwrap_or(0);
            cycle.rotate_left(at);
            let (from, to) = (cycle[0].0 as usize, cycle[1].0 as usize);
            let Some(operation) = denied.get(&(from, to)) else { continue };
            self.report_denial(*operation, cycle, verdict);
        }
    }

    /// Reports a comparison that contradicts the other edges of the cycle.
    fn report_denial(&self, operation: usize, mut cycle: Cycle, verdict: &mut Verdict) {
        let end = cycle[0];
        cycle.remove(0);
        cycle.push(end);
        let Some(asked) = self.comparisons().find(|asked| asked.operation == operation) else {
            return;
        };
        let Some(said) = asked.said else { return };
        let mut steps = self.steps(cycle);
        steps.pop();
        let whys: Vec<&str> = steps.iter().map(|step| &*step.why).collect();
        let sentence = format!("{}, but {}", self.claim(&asked, said), whys.join(", and "));
        let last = Step { why: String::new(), operations: vec![operation] };
        steps.push(last);
        verdict.findings.push(finding("CHAT-FALSE-RELATION", &sentence, &steps));
    }

    /// Reports the last comparisons that were refused although both messages had been acknowledged:
    /// the messages are lost.
    fn report_unheard_of(&self, verdict: &mut Verdict) {
        let mut cases = Cases::new("SET-LOST");
        for asked in self.comparisons() {
            let Compared { operation: at, first, second, .. } = asked;
            let operation = self.operation(at);
            let refused = matches!(operation.outcome, Outcome::Failed { .. });
            let known = |post: usize| {
                self.operation(post).response().is_some() && self.was_done_before(post, at)
            };
            if operation.last && refused && known(first) && known(second) {
                let (one, other) = (self.message(first), self.message(second));
                let sentence = || {
                    format!(
                        "{one} and {other} were both acknowledged, but {} rejected {}'s request \
                         to compare them",
                        operation.node, operation.process
                    )
                };
                cases.add(sentence, [first, second, at]);
            }
        }
        cases.into_verdict(verdict);
    }

    /// Returns the comparisons of messages that were posted once.
    fn comparisons(&self) -> impl Iterator<Item = Compared> {
        self.history.operations.iter().enumerate().filter_map(|(at, operation)| {
            let Request::Compare { first, second } = operation.request else { return None };
            let said = match operation.response() {
                Some(Response::CompareOk { relation }) => Some(*relation),
                _ => None,
            };
            let (first, second) = (*self.posts.get(&first)?, *self.posts.get(&second)?);
            (first != second).then_some(Compared { operation: at, first, second, said })
        })
    }

    /// Whether a post was acknowledged before the request of another operation.
    fn was_done_before(&self, post: usize, other: usize) -> bool {
        let post = self.operation(post);
        post.response().is_some() && post.precedes(self.operation(other))
    }

    fn message(&self, post: usize) -> u64 {
        match self.operation(post).request {
            Request::Post { message } => message,
            Request::Read | Request::Compare { .. } => 0,
        }
    }

    /// `n3 told c2 that 17 happened before 54`.
    fn claim(&self, asked: &Compared, said: Relation) -> String {
        let Operation { node, process, .. } = self.operation(asked.operation);
        let (first, second) = (self.message(asked.first), self.message(asked.second));
        format!("{node} told {process} that {first} {} {second}", said.words())
    }

    /// Returns the evidence for each edge of a cycle.
    fn steps(&self, cycle: Cycle) -> Vec<Step> {
        let next: Vec<u32> =
            cycle.iter().cycle().skip(1).map(|step| step.0).take(cycle.len()).collect();
        cycle
            .into_iter()
            .zip(next)
            .map(|((from, kind), to)| self.step(from as usize, kind, to as usize))
            .collect()
    }

    fn step(&self, from: usize, kind: Dependency, to: usize) -> Step {
        let (one, other) = (self.message(from), self.message(to));
        if kind == Dependency::Wr {
            let node = self.operation(to).node;
            let showed = (0..self.shown.len()).filter(|at| {
                let operation = self.operation(*at);
                let is_earlier = operation.node == node && operation.precedes(self.operation(to));
                is_earlier && self.shown[*at].contains(&from)
            });
            let witness = showed.min_by_key(|at| self.operation(*at).completed);
            let why = format!("{node} had seen {one} when {other} was posted there");
            return Step {
                why,
                operations: [from].into_iter().chain(witness).chain([to]).collect(),
            };
        }
        let place = |at: usize, post| self.shown[at].iter().position(|shown| *shown == post);
        let shows = |at: &usize| {
            let places = (place(*at, from), place(*at, to));
            matches!(places, (Some(one), Some(other)) if one < other)
        };
        let read = (0..self.shown.len()).filter(shows).min_by_key(|at| self.shown[*at].len());
        let who = read.map_or_else(String::new, |at| {
            let Operation { node, process, .. } = self.operation(at);
            format!("{node} shows {process}: ")
        });
        Step { why: format!("{who}{one} before {other}"), operations: read.into_iter().collect() }
    }
}

/// The reason why one message comes before another, and the operations that show it.
struct Step {
    why: String,
    operations: Vec<usize>,
}

/// Joins all reasons. The last one contradicts the others.
fn against(whys: &[&str]) -> String {
    match whys {
        [before @ .., last] => format!("{}, yet {last}", before.join(", and ")),
        [] => String::new(),
    }
}

fn finding(id: &'static str, sentence: &str, steps: &[Step]) -> Finding {
    let operations: BTreeSet<usize> =
        steps.iter().flat_map(|step| step.operations.iter().copied()).collect();
    Finding::new(id, sentence).operations(operations.into_iter().map(operation_id))
}
