//! The points of a node's behaviour that one run has reached, read from the run's trace.
//!
//! PROBLEM     Nearly every state of a node is new, because it contains terms, indexes and values.
//!             So a count of different states says nothing about the code that has run.
//! IDEA        Only kinds count: the role of a node, the kind of its input, and the kinds of its
//!             handler's effects. A handler with other effects has taken another branch.
//! CAVEATS     A branch that changes only the node's state cannot be seen. `cx.sometimes` makes it
//!             visible.

use std::collections::BTreeMap;
use std::hash::Hash;

use splitbrain_core::{Event, EventKind, Fingerprint, LaneKind, Trace};

/// The role of a node that has not reported one.
pub(super) const NO_ROLE: &str = "no role";
/// The role of a node that has crashed.
const DOWN: &str = "down";
/// The input with which a node starts.
const START: Kind<'static> = ("start", "");

/// Something that a run can reach.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Point {
    /// A node in this role has handled an input of this kind.
    Input { input: String, role: String },
    /// A node has called `cx.sometimes` with this name.
    Mark(String),
    /// An input in a role, and the kinds of the handler's effects.
    Branch { input: String, role: String, effects: Vec<String> },
    /// Two branches, one directly after the other on the same node.
    Order,
    /// The roles of all nodes at one time, without regard to which node has which role.
    Roles,
}

/// The points that this run has reached, by their hashes. The trace must contain the texts of the
/// messages.
pub(super) fn points(trace: &Trace) -> BTreeMap<u64, Point> {
    let nodes = trace.lanes.iter().take_while(|lane| lane.kind == LaneKind::Node).count();
    let idle = Lane { role: NO_ROLE, handler: None, previous: None };
    let mut reader = Reader { trace, lanes: vec![idle; nodes], points: BTreeMap::new() };
    for event in trace.events.iter().filter(|event| usize::from(event.lane) < nodes) {
        reader.read(event);
    }
    (0..nodes).for_each(|lane| reader.end_handler(lane));
    reader.points
}

/// The kind of an input or an effect, in two words: `("timer", "Election")`.
type Kind<'a> = (&'static str, &'a str);

/// A handler whose effects are being read.
#[derive(Clone, Hash)]
struct Handler<'a> {
    role: &'a str,
    input: Kind<'a>,
    /// The kinds of the effects, sorted, and each only once.
    effects: Vec<Kind<'a>>,
}

/// What is known about one node.
#[derive(Clone)]
struct Lane<'a> {
    role: &'a str,
    handler: Option<Handler<'a>>,
    /// The hash of the node's previous branch.
    previous: Option<u64>,
}

struct Reader<'a> {
    trace: &'a Trace,
    lanes: Vec<Lane<'a>>,
    points: BTreeMap<u64, Point>,
}

impl<'a> Reader<'a> {
    fn read(&mut self, event: &Event) {
        let (trace, lane, nodes) = (self.trace, usize::from(event.lane), self.lanes.len());
        let is_node = |other: u16| usize::from(other) < nodes;
        let label = |message| name(trace.message(message).0);
        match event.kind {
            EventKind::Start => {
                self.lanes[lane].role = NO_ROLE;
                self.begin_handler(lane, START);
            }
            EventKind::TimerFire { timer } => {
                let input = match trace.text(timer).strip_prefix(splitbrain_sim::SIGNAL) {
                    Some(signal) => ("signal", signal),
                    None => ("timer", name(trace.text(timer))),
                };
                self.begin_handler(lane, input);
            }
            EventKind::Deliver { from, message } => {
                let kind = if is_node(from) { "message" } else { "request" };
                self.begin_handler(lane, (kind, label(message)));
            }
            EventKind::Send { to, message, .. } => {
                let kind = if is_node(to) { "sends" } else { "answers" };
                self.add_effect(lane, (kind, label(message)));
            }
            EventKind::Sync { .. } => self.add_effect(lane, ("syncs", "")),
            EventKind::Reached { text } => {
                let mark = trace.text(text);
                self.add_effect(lane, ("marks", mark));
                self.add(&("mark", mark), || Point::Mark(mark.into()));
            }
            EventKind::Role { text } => {
                self.add_effect(lane, ("becomes", trace.text(text)));
                self.change_role(lane, trace.text(text));
            }
            EventKind::Crash { .. } => {
                // The crash may have cut the handler short, so its effects are no branch.
                self.lanes[lane].handler = None;
                self.change_role(lane, DOWN);
            }
            _ => {}
        }
    }

    fn begin_handler(&mut self, lane: usize, input: Kind<'a>) {
        self.end_handler(lane);
        let role = self.lanes[lane].role;
        if input != START {
            let point = || Point::Input { input: words(input), role: role.into() };
            self.add(&("input", input, role), point);
        }
        self.lanes[lane].handler = Some(Handler { role, input, effects: Vec::new() });
    }

    fn add_effect(&mut self, lane: usize, effect: Kind<'a>) {
        if let Some(handler) = &mut self.lanes[lane].handler
            && let Err(at) = handler.effects.binary_search(&effect)
        {
            handler.effects.insert(at, effect);
        }
    }

    fn end_handler(&mut self, lane: usize) {
        let Some(handler) = self.lanes[lane].handler.take() else { return };
        let branch = self.add(&("branch", &handler), || Point::Branch {
            input: words(handler.input),
            role: handler.role.into(),
            effects: handler.effects.iter().copied().map(words).collect(),
        });
        if let Some(previous) = self.lanes[lane].previous.replace(branch) {
            self.add(&("order", previous, branch), || Point::Order);
        }
    }

    fn change_role(&mut self, lane: usize, role: &'a str) {
        self.lanes[lane].role = role;
        // A sum does not depend on the order of the nodes.
        let roles = self.lanes.iter().map(|lane| Fingerprint::of(lane.role).0);
        self.add(&("roles", roles.fold(0, u64::wrapping_add)), || Point::Roles);
    }

    /// Adds the point with this key, unless it is known. Returns its hash.
    fn add(&mut self, key: &impl Hash, point: impl FnOnce() -> Point) -> u64 {
        let (hash, _) = Fingerprint::of(key);
        self.points.entry(hash).or_insert_with(point);
        hash
    }
}

/// The name of a kind, without its values: `Retry` for `Retry(7)`, and nothing for `7`.
fn name(text: &str) -> &str {
    let word = text.split(|it: char| !it.is_alphanumeric() && it != '_').next();
    word.filter(|word| word.starts_with(char::is_alphabetic)).unwrap_or_default()
}

fn words((kind, name): Kind<'_>) -> String {
    if name.is_empty() || name == kind { kind.into() } else { format!("{kind} {name}") }
}
