//! Linearizability: is there an order of the operations, each at one instant between its request
//! and its response, in which a single copy would have given the same answers?
//!
//! PROBLEM     Operations that overlap may have happened in any order. An operation with an unknown
//!             outcome may have happened at any time after its request, or never. It would take
//!             forever to try all orders.
//! IDEA        Go through the history once and keep the set of all *configurations* that could
//!             explain it so far. A configuration consists of the state, and of the pending and
//!             open operations that have taken effect. An *open* operation has an unknown outcome.
//!             When it takes effect, it is *used*. The search extends the configurations only when
//!             an operation returns (Lowe 2017). If no configuration survives a return, no order
//!             exists, and this return is the first that proves it. If there are many
//!             configurations, a second, depth-first search starts. The two searches take turns of
//!             a fixed number of configurations. The first to finish has the answer; both would
//!             give the same answer.
//! RULES       Each part of the object (a key) is judged separately, if the operations allow it.
//!             Histories that can be decided without a search are not searched: see
//!             [`Spec::decide`]. Calls that cannot be told apart count as equal: see
//!             [`Spec::merged`].
//!             A judge looks for a plain error before it searches: see refute.rs.
//!             Four reductions keep the searches small.
//!             D  An unused open operation can still be used later. So if two configurations have
//!                the same state and the same pending operations, the one that used fewer open
//!                operations can do everything that the other can. Equal open operations are used
//!                in the order of their requests.
//!             R  A call that can never change any state is linearized as soon as its answer fits
//!                the state. This would be wrong for a call that only leaves the *current* state
//!                unchanged: a write of the current value may be needed later, to undo another
//!                write.
//!             S  Of equal pending calls, the one that returns first is linearized first.
//!             T  States and calls are numbered, and steps between states are cached.
//! CAVEATS     Beyond the budget, the answer is unknown.
//! READ NEXT   linearizability/breadth.rs → candidates.rs → frontier.rs → depth.rs → fast.rs →
//!             minimal.rs → recent.rs → refute.rs → judge.rs

mod breadth;
mod candidates;
pub mod cut;
mod depth;
pub mod fast;
mod frontier;
mod judge;
pub mod minimal;
mod online;
mod parts;
mod plan;
mod recent;
pub mod refute;
mod steps;
mod trail;

pub use judge::judge_parts;
pub use judge::{Asked, judge_object};
pub use online::{Handle, Online};
pub use parts::Parts;
pub use trail::Recorded;

use breadth::Breadth;
use depth::Depth;
use parts::parts;

use crate::Budget;
pub use crate::sequential::Refutation;
use crate::sequential::Spec;
pub use crate::sequential::{Answer, Entry, Failure, GaveUp, Named, OperationText, Placed, Words};

/// The result of a search, and its cost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Search {
    /// The result.
    pub answer: Answer,
    /// The number of configurations that the search visited.
    pub configurations: u64,
}

/// Searches for an order of `entries` that `spec` accepts, within `budget`.
///
/// The entries may be in any order. If a request and a response have the same position, the request
/// came first. If several parts of the object fail, the answer names the first failing return of
/// all parts.
///
/// ```
/// use splitbrain_checkers::Budget;
/// use splitbrain_checkers::linearizability::{Answer, Entry, search};
/// use splitbrain_checkers::spec::{Register, RegisterCall::{Read, Write}};
///
/// let judge = |entries: &[_]| search(&Register::default(), entries, Budget::default()).answer;
/// let write = Entry { call: Write(1), invoked: 0, returned: Some(1) };
/// let read = Entry { call: Read(None), invoked: 2, returned: Some(3) };
/// assert_eq!(judge(&[write, read]), Answer::NotLinearizable { at: 1 });
/// // If the write was never acknowledged, it may not have happened yet.
/// let open = Entry { returned: None, ..write };
/// assert_eq!(judge(&[open, read]), Answer::Linearizable);
/// ```
pub fn search<S: Spec>(spec: &S, entries: &[Entry<S::Call>], budget: Budget) -> Search {
    let mut search = Search { answer: Answer::Linearizable, configurations: 0 };
    let Some(parts) = parts(spec, entries) else { return search_part(spec, entries, budget) };
    let mut first = u32::MAX;
    for (number, part) in parts.iter().enumerate() {
        let left = Budget { states: budget.states - search.configurations, ..budget };
        let Search { answer, configurations } =
            search_part(spec, &part.entries, left.share(parts.len() - number));
        search.configurations += configurations;
        match answer {
            Answer::NotLinearizable { at } => {
                let returned = part.entries[at].returned.unwrap_or(u32::MAX);
                if returned <= first {
                    first = returned;
                    search.answer = Answer::NotLinearizable { at: part.index[at] };
                }
            }
            Answer::Unknown(_) if search.answer == Answer::Linearizable => search.answer = answer,
            Answer::Linearizable | Answer::Unknown(_) => (),
        }
    }
    search
}

/// Like [`search`], for entries that are not split into parts.
fn search_part<S: Spec>(spec: &S, entries: &[Entry<S::Call>], budget: Budget) -> Search {
    if let Some(answer) = spec.decide(entries) {
        return Search { answer, configurations: 0 };
    }
    search_undecided(spec, entries, budget)
}

/// Like [`search_part`], for entries that [`Spec::decide`] does not decide.
fn search_undecided<S: Spec>(spec: &S, entries: &[Entry<S::Call>], budget: Budget) -> Search {
    let merged = spec.merged(entries);
    let entries = merged.as_deref().unwrap_or(entries);
    let Explored { answer, configurations, .. } = explore(spec, entries, budget, Recorded::No);
    Search { answer, configurations }
}

/// The longest order that is possible in a history that is not linearizable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stuck<State> {
    /// The operations that could be ordered.
    pub order: Vec<Placed>,
    /// The state at the end of the order.
    pub state: State,
    /// The operations that had begun and are not in the order.
    pub next: Vec<usize>,
}

/// The result of a search. If the search was recorded, the result also has an order.
pub struct Explored<State> {
    /// Whether the history is linearizable.
    pub answer: Answer,
    /// The number of configurations that the search visited.
    pub configurations: u64,
    /// If recorded and linearizable: an order of all operations that returned, and of some others.
    pub order: Vec<Placed>,
    /// If recorded and not linearizable: the longest possible order.
    pub stuck: Option<Stuck<State>>,
}

/// The state of a search at the end of its turn.
enum Progress {
    /// The search has the answer.
    Done(Answer),
    /// The turn is over.
    Paused,
    /// The search has reached its memory limit.
    Full,
}

/// The number of configurations that the breadth-first search visits before the depth-first search
/// starts.
const ALONE: u64 = 1 << 14;
/// The number of configurations that each search visits in a turn.
const TURN: u64 = 1 << 12;

/// Runs only the depth-first search.
pub fn search_in_depth<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    budget: Budget,
    recorded: Recorded,
) -> Explored<S::State> {
    let events = plan::events(spec, entries);
    let begin = &spec.initial();
    let mut depth = Depth::new(spec, begin, entries, &events, budget.memory_bytes, recorded);
    let answer = match depth.run(entries, &events, budget.states) {
        Progress::Done(answer) => answer,
        Progress::Paused => Answer::Unknown(GaveUp::States),
        Progress::Full => Answer::Unknown(GaveUp::Memory),
    };
    depth.end(answer, entries, &events)
}

/// Runs both searches in turns.
pub fn explore<S: Spec>(
    spec: &S,
    entries: &[Entry<S::Call>],
    budget: Budget,
    recorded: Recorded,
) -> Explored<S::State> {
    explore_from(spec, &spec.initial(), entries, budget, recorded)
}

/// Like [`explore`], for an object that begins in the state `begin`.
fn explore_from<S: Spec>(
    spec: &S,
    begin: &S::State,
    entries: &[Entry<S::Call>],
    budget: Budget,
    recorded: Recorded,
) -> Explored<S::State> {
    let events = plan::events(spec, entries);
    let memory = budget.memory_bytes / 2;
    let room = entries.len().saturating_mul(entries.len());
    let mut breadth = Breadth::new(spec, begin, room, memory, recorded);
    let mut progress = breadth.run(entries, &events, budget.states.min(ALONE));
    if let Progress::Done(answer) = progress {
        return breadth.end(answer);
    }
    let mut depth = Some(Depth::new(spec, begin, entries, &events, memory, recorded));
    loop {
        let spent = |depth: &Option<Depth<'_, S>>| depth.as_ref().map_or(0, |it| it.looked_at);
        let mut configurations = breadth.looked_at + spent(&depth);
        let gave_up = |why, configurations| Explored {
            answer: Answer::Unknown(why),
            configurations,
            order: Vec::new(),
            stuck: None,
        };
        if configurations >= budget.states {
            return gave_up(GaveUp::States, configurations);
        }
        let turn = TURN.min(budget.states - configurations);
        if let Some(second) = &mut depth {
            match second.run(entries, &events, second.looked_at + turn) {
                Progress::Done(answer) => {
                    let mut end = second.end(answer, entries, &events);
                    end.configurations += breadth.looked_at;
                    return end;
                }
                Progress::Paused => (),
                Progress::Full => depth = None,
            }
            configurations = breadth.looked_at + spent(&depth);
        }
        if matches!(progress, Progress::Paused) {
            let turn = TURN.min(budget.states.saturating_sub(configurations));
            progress = breadth.run(entries, &events, breadth.looked_at + turn);
        }
        match progress {
            Progress::Done(answer) => {
                let mut end = breadth.end(answer);
                end.configurations += spent(&depth);
                return end;
            }
            Progress::Full if depth.is_none() => return gave_up(GaveUp::Memory, configurations),
            Progress::Full | Progress::Paused => (),
        }
    }
}
