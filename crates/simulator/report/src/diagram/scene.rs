//! The content of a diagram, without positions: messages, roles, crashes and pauses.

use std::collections::BTreeMap;

use splitbrain_core::{EventId, EventKind, LaneKind, Remark};

use crate::evidence::{Evidence, Flight, Threads};

/// A period of one lane, from an event to another one, or to the end of the run.
#[derive(Clone, Debug)]
pub(crate) struct Span<T> {
    pub(crate) begin: EventId,
    pub(crate) end: Option<EventId>,
    pub(crate) what: T,
}

/// The role of a node.
#[derive(Clone, Debug)]
pub(crate) struct Role<'a> {
    pub(crate) name: &'a str,
    /// The name with its epoch, such as `leader, term 3`.
    pub(crate) text: String,
}

/// Everything that a diagram shows.
pub(crate) struct Scene<'a> {
    pub(crate) threads: Threads<'a>,
    /// The periods in which each node does nothing, with the number of writes that a crash has
    /// lost; `None` for a pause.
    pub(crate) gaps: BTreeMap<u16, Vec<Span<Option<u32>>>>,
    pub(crate) roles: BTreeMap<u16, Vec<Span<Role<'a>>>>,
    /// The names of the roles, each with the number of those that have appeared before it.
    pub(crate) role_names: BTreeMap<&'a str, usize>,
}

impl<'a> Scene<'a> {
    pub(crate) fn new(evidence: &Evidence<'a>) -> Self {
        let (trace, threads) = (evidence.trace, Threads::new(evidence));
        let (mut gaps, mut roles, mut role_names) =
            (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut epochs = BTreeMap::new();
        for (begin, event) in (0..).map(EventId).zip(&trace.events) {
            let (lane, end) = (event.lane, None);
            match event.kind {
                EventKind::Start | EventKind::Resume => _ = closed(&mut gaps, lane, begin),
                EventKind::Pause => {
                    closed(&mut gaps, lane, begin).push(Span { begin, end, what: None });
                }
                EventKind::Crash { lost, .. } => {
                    closed(&mut roles, lane, begin);
                    closed(&mut gaps, lane, begin).push(Span { begin, end, what: Some(lost) });
                }
                EventKind::Role { text } => {
                    let (name, known) = (trace.text(text), role_names.len());
                    role_names.entry(name).or_insert(known);
                    let epoch = epochs.get(&lane).filter(|(at, _)| *at == event.at);
                    let text =
                        format!("{name:.99}{}", epoch.map_or("", |(_, it): &(_, String)| it));
                    let what = Role { name, text };
                    closed(&mut roles, lane, begin).push(Span { begin, end, what });
                }
                EventKind::Agree { rule, fact } => {
                    let Some(epoch) = epoch(trace.text(rule), trace.text(fact)) else { continue };
                    // A node reports its epoch just before or after its new role, at the same time.
                    if let Some(role) = roles.get_mut(&lane).and_then(|all| all.last_mut())
                        && threads.at(role.begin) == event.at
                        && !role.what.text.contains(&epoch[2..])
                    {
                        role.what.text += &epoch;
                    }
                    epochs.insert(lane, (event.at, epoch));
                }
                _ => (),
            }
        }
        Self { threads, gaps, roles, role_names }
    }

    pub(crate) fn kind_of(&self, lane: u16) -> Option<LaneKind> {
        self.threads.trace.lanes.get(usize::from(lane)).map(|lane| lane.kind)
    }

    /// Whether a message is a lie: a note directly before it says so.
    pub(crate) fn is_lie(&self, flight: &Flight) -> bool {
        let trace = self.threads.trace;
        let before = flight.send.index().checked_sub(1).map(|at| &trace.events[at]);
        let before = before.filter(|event| event.lane == flight.from).map(|event| event.kind);
        let Some(EventKind::Note { text }) = before else { return false };
        Remark::of(trace.text(text)) == Some(Remark::Sent(trace.lane(flight.to)))
    }

    /// Whether two messages have the same ends, the same body and the same fate.
    pub(crate) fn are_equal(&self, one: &Flight, other: &Flight) -> bool {
        let content = |it: &Flight| {
            let fate = (it.arrival().is_some(), it.loss());
            (it.from, it.to, fate, self.is_lie(it), self.threads.trace.message(it.message))
        };
        content(one) == content(other)
    }
}

/// The spans of a lane, after the last one has ended with this event, or earlier.
fn closed<T>(all: &mut BTreeMap<u16, Vec<Span<T>>>, lane: u16, id: EventId) -> &mut Vec<Span<T>> {
    let spans = all.entry(lane).or_default();
    if let Some(last) = spans.last_mut() {
        last.end.get_or_insert(id);
    }
    spans
}

/// The epoch in a rule such as "one leader per term", as the end of a role's text: `, term 3`.
fn epoch(rule: &str, fact: &str) -> Option<String> {
    let mut names = rule.split(" per ").skip(1).map(first_word);
    let name = names.find(|it| ["term", "view", "epoch", "ballot", "round"].contains(it))?;
    Some(format!(", {name} {:.99}", fact.split(' ').next()?))
}

pub(crate) fn first_word(text: &str) -> &str {
    text.split(|char: char| !char.is_ascii_alphanumeric() && char != '_').next().unwrap_or("")
}
