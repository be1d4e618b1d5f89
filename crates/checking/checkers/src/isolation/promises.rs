//! Models that promise an order of the transactions: which of these models a history breaks.
//!
//! PROBLEM     If reads do not show in which order a register was written, a search for cycles
//!             finds little. But a transaction that sees half of another one still breaks most
//!             models. So do two readers that disagree on which write came first.
//! IDEA        Search for the order that each model promises. If the order of the strongest model
//!             exists, all others exist, too. If not, begin with the weakest model: if a model is
//!             broken, all stronger models are broken.
//! RULES       `NON-MONOTONIC-READ`, `FRACTURED-READ`, `CAUSAL-NO-ORDER`: see weak_isolation.rs.
//!             Sessions do not count here, because these models promise nothing about sessions.
//!             `TXN-NO-ORDER`: see schedule.rs.
//! CAVEATS     A model that is not in `PROMISES` is broken only if a weaker model is.
//! READ NEXT   schedule.rs → ../weak_isolation.rs

use std::cell::OnceCell;

use splitbrain_core::{Edge, Finding, Proof};

use super::schedule::{Because, Isolation, Schedule, Step, fits, schedule};
use super::{Explain, Options, key_text, overwrites};
use crate::budget::Budget;
use crate::cases::operation_id;
use crate::consistency::Model;
use crate::graph::{Dependency, Graph};
use crate::memory::sessions::Sessions;
use crate::transaction::{Key, Transactions};
use crate::weak_isolation::within::{Order, sessions as sessions_of};
use crate::weak_isolation::{Level, one_order};

/// The order that a model promises.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Promise {
    /// An order of the transactions in which each read shows the newest write that the reader
    /// knows.
    Known(Level),
    /// A schedule that respects these dependencies and those of the data.
    Schedule(Isolation, &'static [Dependency]),
    /// Both an order as for `Known(Level::Causal)` and a schedule with `Isolation::Views`: a
    /// transaction knows everything on which it depends, because it read a value or because it
    /// replaced one.
    Views,
}

const SESSIONS: &[Dependency] = &[Dependency::Process];
const TIME: &[Dependency] = &[Dependency::Process, Dependency::Realtime];

/// If a history has more transactions than this, the search stops early if the expected models are
/// already broken. It also tries an order that respects the sessions before one that does not.
pub(crate) const MANY: usize = 2_000;

/// The reason why the search stops early.
const VIOLATED: &str = "the expected model is already violated";

/// The models with an order of their own, each after the weaker ones. Repeatable read equals
/// serializability here, because transactions read only keys and no predicates.
const PROMISES: &[(Model, Promise)] = &[
    (Model::MonotonicAtomicView, Promise::Known(Level::ReadCommitted)),
    (Model::ReadAtomic, Promise::Known(Level::ReadAtomic)),
    (Model::CausalCerone, Promise::Known(Level::Causal)),
    (Model::ConsistentView, Promise::Views),
    (Model::SnapshotIsolation, Promise::Schedule(Isolation::Snapshots, &[])),
    (Model::RepeatableRead, Promise::Schedule(Isolation::Serial, &[])),
    (Model::Serializable, Promise::Schedule(Isolation::Serial, &[])),
    (Model::StrongSessionSnapshotIsolation, Promise::Schedule(Isolation::Snapshots, SESSIONS)),
    (Model::StrongSessionSerializable, Promise::Schedule(Isolation::Serial, SESSIONS)),
    (Model::StrongSnapshotIsolation, Promise::Schedule(Isolation::Snapshots, TIME)),
    (Model::StrictSerializable, Promise::Schedule(Isolation::Serial, TIME)),
];

/// The result of the search for the orders of all models.
#[derive(Default)]
pub(super) struct Broken {
    /// The models whose order does not exist.
    pub(super) models: Vec<Model>,
    /// The reason why the weakest expected model among them has no order.
    pub(super) finding: Option<Finding>,
    /// The models that were not decided, and why.
    pub(super) given_up: Vec<(Model, String)>,
}

/// Searches for the order of each model that is not among the `impossible` ones. `graph` holds all
/// that is known about the order of the transactions.
pub(super) fn broken<I: Explain>(
    history: &Transactions,
    options: &Options,
    (graph, happened): (&Graph, &[bool]),
    index: &I,
    impossible: &[Model],
) -> Broken {
    let (budget, sessions) = (options.budget, OnceCell::new());
    let mut asked = Asked { history, graph, happened, index, budget, sessions };
    let mut broken = Broken::default();
    let mut kept: Vec<Model> = Vec::new();
    if history.len() > MANY && options.models.iter().all(|model| impossible.contains(model)) {
        broken.given_up.push((Model::MonotonicAtomicView, VIOLATED.into()));
        return broken;
    }
    // In a long history, an order takes much longer to find than a contradiction. So the expected
    // models come first.
    let is_long = history.len() > MANY;
    let strongest = PROMISES.last().filter(|(model, _)| !impossible.contains(model));
    let strongest = strongest.filter(|_| fits(history.len(), budget));
    // The other models together get as much budget as the strongest one.
    let share = budget.share(PROMISES.len());
    if is_long && strongest.is_none_or(|(model, _)| !is_expected(options, *model)) {
        asked.budget = share;
        if let Some((model, finding)) = asked.refute(options, impossible, &mut kept) {
            return asked.violated(options, impossible, model, finding);
        }
    }
    if let Some((model, promise)) = strongest {
        asked.budget = budget;
        match asked.order(*promise) {
            Ok(None) => return broken,
            Ok(Some(finding)) if is_long && is_expected(options, *model) => {
                return asked.violated(options, impossible, *model, finding);
            }
            Ok(Some(_)) => (),
            // The budget ran out, but the steps that this model forces do not contradict each
            // other. The weaker models force fewer steps, so they have no contradiction either.
            Err(why) => {
                broken.given_up.push((*model, why));
                return broken;
            }
        }
    }
    asked.budget = share;
    // Even in a long history, the first three orders of `PROMISES` can be found. If the third one
    // exists, so do the other two.
    let is_kept = kept.iter().any(|model| model.is_at_least(Model::CausalCerone));
    if is_long && !is_kept && asked.order(Promise::Known(Level::Causal)) == Ok(None) {
        kept.push(Model::CausalCerone);
    }
    asked.each(PROMISES, options, impossible, kept)
}

fn is_expected(options: &Options, model: Model) -> bool {
    options.models.iter().any(|expected| expected.is_at_least(model))
}

/// A history, and the known facts about it.
struct Asked<'a, I> {
    history: &'a Transactions,
    graph: &'a Graph,
    happened: &'a [bool],
    index: &'a I,
    budget: Budget,
    /// Each transaction as a session of its own.
    sessions: OnceCell<Sessions>,
}

impl<I: Explain> Asked<'_, I> {
    /// Searches for the order of each of these models, the weakest first. `kept` has models whose
    /// order is known to exist.
    fn each(
        &self,
        promises: &[(Model, Promise)],
        options: &Options,
        impossible: &[Model],
        mut kept: Vec<Model>,
    ) -> Broken {
        let mut broken = Broken::default();
        for (model, promise) in promises {
            let follows = broken.models.iter().any(|weaker| model.is_at_least(*weaker));
            let holds = kept.iter().any(|stronger| stronger.is_at_least(*model));
            if follows || holds || impossible.contains(model) {
                continue;
            }
            match self.order(*promise) {
                Ok(None) => kept.push(*model),
                Ok(Some(finding)) => {
                    broken.models.push(*model);
                    if is_expected(options, *model) && broken.finding.is_none() {
                        broken.finding = Some(finding);
                    }
                }
                Err(why) => broken.given_up.push((*model, why)),
            }
        }
        broken
    }

    /// Returns an expected model without a schedule, and the reason. Tries only the strongest ones,
    /// and adds those with a schedule to `kept`.
    fn refute(
        &self,
        options: &Options,
        impossible: &[Model],
        kept: &mut Vec<Model>,
    ) -> Option<(Model, Finding)> {
        let mut tried: Vec<Model> = Vec::new();
        for (model, promise) in PROMISES.iter().rev() {
            let is_new = !tried.iter().any(|stronger| stronger.is_at_least(*model));
            let is_schedule = matches!(promise, Promise::Schedule(..));
            if is_new && is_schedule && is_expected(options, *model) && !impossible.contains(model)
            {
                tried.push(*model);
                match self.order(*promise) {
                    Ok(Some(finding)) => return Some((*model, finding)),
                    Ok(None) => kept.push(*model),
                    Err(_) => (),
                }
            }
        }
        None
    }

    /// The result for a long history in which an expected model has no order. Only the first two
    /// models of `PROMISES` are tried, too: they are fast, and their findings are simpler.
    fn violated(
        &self,
        options: &Options,
        impossible: &[Model],
        model: Model,
        finding: Finding,
    ) -> Broken {
        let mut broken = self.each(&PROMISES[..2], options, impossible, Vec::new());
        broken.models.push(model);
        broken.finding.get_or_insert(finding);
        broken.given_up.push((Model::CausalCerone, VIOLATED.into()));
        broken
    }

    /// Returns a finding if there is no such order, and an error if that is not known.
    fn order(&self, promise: Promise) -> Result<Option<Finding>, String> {
        let budget = self.budget;
        let each = || sessions_of(self.history, Order::None, self.happened).0;
        let sessions = self.sessions.get_or_init(each);
        match promise {
            Promise::Known(level) => {
                // An order that also respects the sessions is faster to find.
                if level == Level::Causal && sessions.len() > MANY {
                    let by_session = sessions_of(self.history, Order::OfSessions, self.happened).0;
                    let found = one_order(self.history, &by_session, &self.listed(), level, budget);
                    if found == Ok(None) {
                        return found;
                    }
                }
                one_order(self.history, sessions, &self.listed(), level, budget)
            }
            Promise::Views => match self.order(Promise::Known(Level::Causal))? {
                None => self.order(Promise::Schedule(Isolation::Views, &[])),
                broken => Ok(broken),
            },
            Promise::Schedule(..) if !fits(sessions.len(), budget) => {
                Err("there are too many transactions to search for a total order".into())
            }
            Promise::Schedule(isolation, more) => {
                match schedule(sessions, self.graph, isolation, more, budget) {
                    Schedule::Exists => Ok(None),
                    Schedule::None(steps) => Ok(Some(self.finding(&steps))),
                    Schedule::GivenUp => {
                        Err("the search for a valid transaction order exceeded its budget".into())
                    }
                }
            }
        }
    }

    /// The pairs of writes whose order a list shows.
    fn listed(&self) -> Vec<(u32, u32)> {
        let ids = (0..self.graph.len()).filter(|id| !self.graph.is_junction(*id));
        let ww = |id: u32| {
            let out = self.graph.out(id).filter(move |(kind, to)| {
                !self.graph.is_junction(*to) && *kind == overwrites(self.history, id, *to)
            });
            out.map(move |(_, to)| (id, to))
        };
        ids.flat_map(ww).collect()
    }

    fn finding(&self, steps: &[Step]) -> Finding {
        let mut shown: Vec<usize> = Vec::new();
        let mut edges: Vec<Edge> = Vec::new();
        for step in steps {
            let [from, to] = [step.from, step.to].map(|node| self.operation(node));
            shown.extend([from, to]);
            if let Because::Older { reader, .. } = step.because {
                shown.push(self.operation(reader));
            }
            let kind = match step.because {
                Because::Of(kind) => kind,
                Because::Replaced { .. } => Dependency::Rw,
                _ => Dependency::Ww,
            };
            let (from, to) = (operation_id(from), operation_id(to));
            edges.push(Edge { from, to, kind: kind.name().into(), why: self.words(step) });
        }
        shown.sort_unstable();
        shown.dedup();
        let reasons: Vec<&str> = edges.iter().map(|edge| &*edge.why).collect();
        let tried = steps.iter().any(|step| step.because == Because::Tried);
        let how = if tried { "; every other order fails as well" } else { "" };
        let sentence = format!(
            "no order of the transactions explains what they read: {}{how}",
            reasons.join("; and ")
        );
        Finding::new("TXN-NO-ORDER", sentence)
            .operations(shown.into_iter().map(operation_id))
            .proof(Proof::Cycle(edges))
    }

    /// The number of a transaction in the history.
    fn operation(&self, node: u32) -> usize {
        self.sessions.get().map_or(0, |sessions| sessions.operation(node))
    }

    fn words(&self, step: &Step) -> String {
        let [from, to] = [step.from, step.to].map(|node| self.operation(node));
        let key = |key: u32| key_text(self.history, Key(key));
        match step.because {
            Because::Commits => format!("T{from} begins before it commits"),
            Because::Of(Dependency::Process) => {
                let process = self.history.process(operation_id(from));
                format!("{process} completed T{from} before it began T{to}")
            }
            Because::Of(Dependency::Realtime) => format!("T{from} ended before T{to} began"),
            Because::Of(kind) => {
                let [from, to] = [from, to].map(|id| operation_id(id).0);
                self.index.why(self.history, from, kind, to).phrase
            }
            Because::Older { key: of, reader } => {
                let (key, reader) = (key(of), self.operation(reader));
                format!(
                    "T{from} must precede T{to}, because T{reader} read T{to}'s version of {key} \
                     after T{from} had written that key"
                )
            }
            Because::Replaced { key: of } => format!("T{from} missed T{to}'s write of {}", key(of)),
            Because::Missed { key: of, both } => {
                let (missed, both) = (key(of), key(both));
                let also = if missed == both {
                    "also wrote that key".into()
                } else {
                    format!("both wrote {both}")
                };
                format!(
                    "T{from} missed T{to}'s write of {missed}, and {also}, so T{from} must come \
                     first"
                )
            }
            Because::Conflict { key: of } => {
                format!("T{from} and T{to} both wrote {}, and T{from} came first", key(of))
            }
            Because::Tried => format!("suppose T{from} came before T{to}"),
        }
    }
}
