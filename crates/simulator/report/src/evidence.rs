//! The input of a story: a trace, the operations in words, the findings and the faults.

use std::cell::OnceCell;

use splitbrain_core::{
    Described, DropReason, End, Event, EventId, EventKind, Finding, Injection, LaneKind,
    OperationId, SharedSort, Time, Trace, Verdict,
};
use splitbrain_sim::Recipe;
use splitbrain_term::text::shown;

/// A run with its findings: the input of stories, diagrams and screens.
#[derive(Clone, Copy, Debug)]
pub struct Evidence<'a> {
    /// The events of the run. May be empty if no trace was recorded.
    pub trace: &'a Trace,
    /// The run's operations, in the order of its history.
    pub operations: &'a [Described],
    /// The findings, worst first.
    pub findings: &'a [Finding],
    /// The faults of the run, in the order of its recipe.
    pub faults: &'a [Injection],
}

impl Evidence<'_> {
    /// The trace up to the last event that can explain the error: the last answer that the worst
    /// finding names, or a later event that any finding names. Later events cannot have caused the
    /// error, and would hide it in a picture.
    pub(crate) fn decisive(&self) -> Trace {
        let mut trace = self.trace.clone();
        let wrong = self.findings.first().map_or(&[][..], |finding| &finding.operations);
        let is_answer = |event: &Event| match event.kind {
            EventKind::Complete { operation } => wrong.contains(&operation),
            _ => false,
        };
        let answer = trace.events.iter().rposition(is_answer);
        let events = self.findings.iter().flat_map(|finding| &finding.events);
        if let Some(last) = events.map(|event| event.index()).chain(answer).max() {
            trace.events.truncate(last + 1);
        }
        trace
    }
}

/// The input of stories and diagrams for a run.
pub fn evidence<'a>(trace: &'a Trace, verdict: &'a Verdict, recipe: &'a Recipe) -> Evidence<'a> {
    Evidence {
        trace,
        operations: &trace.operations,
        findings: &verdict.findings,
        faults: &recipe.faults,
    }
}

/// The request and the answer in one short text: `read x → 7`. Safe to print.
pub(crate) fn in_brief(operation: &Described) -> String {
    exchange(operation, |text| shown(text, 48))
}

/// The same, with another way to shorten the two and to make them safe.
pub(crate) fn exchange(operation: &Described, short: fn(&str) -> String) -> String {
    let (request, answer) = (short(&operation.request), short(&operation.answer));
    match operation.end {
        End::Ok if answer.is_empty() => format!("{request} ✓"),
        End::Ok => format!("{request} → {answer}"),
        End::Failed if answer.is_empty() => format!("{request} ✗"),
        End::Failed => format!("{request} ✗ {answer}"),
        End::Unknown => format!("{request} → ?"),
    }
}

/// The end of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Fate {
    /// It arrived with this event.
    Arrived(EventId),
    /// It was lost with this event.
    Lost(EventId, DropReason),
    /// The run ended before the message arrived.
    Flying,
}

/// One message, from its sending to its end.
#[derive(Clone, Debug)]
pub(crate) struct Flight {
    pub(crate) send: EventId,
    pub(crate) from: u16,
    pub(crate) to: u16,
    pub(crate) sent: Time,
    pub(crate) message: splitbrain_core::MessageId,
    pub(crate) fate: Fate,
    /// Arrivals after the first.
    pub(crate) copies: Vec<EventId>,
    /// The line of code that sent it, as an index into the trace's texts.
    pub(crate) source: Option<u32>,
}

impl Flight {
    /// The first arrival of the message.
    pub(crate) const fn arrival(&self) -> Option<EventId> {
        if let Fate::Arrived(arrival) = self.fate { Some(arrival) } else { None }
    }

    /// Why the message is lost, if it is.
    pub(crate) const fn loss(&self) -> Option<DropReason> {
        if let Fate::Lost(_, reason) = self.fate { Some(reason) } else { None }
    }
}

/// The trace with its connections: which events belong to one message, and which operation each
/// event follows from.
///
/// A trace may come from a file, so nothing in it is trusted: a cause must come before its effect,
/// and an invalid index counts as a missing one.
pub(crate) struct Threads<'a> {
    pub(crate) trace: &'a Trace,
    pub(crate) flights: Vec<Flight>,
    /// For each event, the flight that it belongs to.
    flight: Vec<Option<u32>>,
    /// For each event, the operation that it follows from.
    root: Vec<Option<OperationId>>,
    invoked: Vec<Option<EventId>>,
    completed: Vec<Option<EventId>>,
    /// The pairs of a cause and its effect, sorted. Few stories need them.
    effects: OnceCell<Vec<(EventId, EventId)>>,
    /// How often the code looked up the cause of an event.
    #[cfg(test)]
    pub(crate) asked: std::cell::Cell<u64>,
}

impl<'a> Threads<'a> {
    pub(crate) fn new(evidence: &Evidence<'a>) -> Self {
        let trace = evidence.trace;
        let count = trace.events.len();
        let mut threads = Self {
            trace,
            flights: Vec::new(),
            flight: vec![None; count],
            root: vec![None; count],
            invoked: vec![None; evidence.operations.len()],
            completed: vec![None; evidence.operations.len()],
            effects: OnceCell::new(),
            #[cfg(test)]
            asked: std::cell::Cell::default(),
        };
        let mut by_message = vec![None; trace.messages.len()];
        // The latest operation of each client.
        let mut asked = vec![None; trace.lanes.len()];
        for (id, event) in (0..).map(EventId).zip(&trace.events) {
            threads.root[id.index()] = threads.cause(id).and_then(|cause| threads.root(cause));
            if let EventKind::Send { to, .. } = event.kind
                && threads.is_client(to)
            {
                threads.root[id.index()] = threads.answered(id, to, &asked);
            }
            match event.kind {
                EventKind::Send { message, .. }
                | EventKind::Deliver { message, .. }
                | EventKind::Drop { message, .. }
                | EventKind::Duplicate { message, .. } => {
                    if let Some(slot) = by_message.get_mut(message.index()) {
                        threads.add_to_flight(id, slot);
                    }
                }
                EventKind::Invoke { operation } => {
                    threads.root[id.index()] = Some(operation);
                    if let Some(asked) = asked.get_mut(usize::from(event.lane)) {
                        *asked = Some(operation);
                    }
                    if let Some(slot) = threads.invoked.get_mut(operation.index()) {
                        *slot = Some(id);
                    }
                }
                EventKind::Complete { operation } => {
                    if let Some(slot) = threads.completed.get_mut(operation.index()) {
                        *slot = Some(id);
                    }
                }
                _ => (),
            }
        }
        threads
    }

    /// The operation that a message to this client answers. It may differ from the operation that
    /// caused the message: a node that waits for a majority may answer this client when a message
    /// for another client's operation arrives.
    fn answered(
        &self,
        send: EventId,
        client: u16,
        asked: &[Option<OperationId>],
    ) -> Option<OperationId> {
        let is_own = |operation: &OperationId| {
            self.invoked(*operation).is_some_and(|invoke| self.lane(invoke) == client)
        };
        let last = || asked.get(usize::from(client)).copied().flatten();
        self.root(send).filter(is_own).or_else(last)
    }

    /// Adds an event of a message to the message's flight.
    fn add_to_flight(&mut self, id: EventId, slot: &mut Option<u32>) {
        let event = &self.trace.events[id.index()];
        if let (EventKind::Send { to, message, source }, None) = (event.kind, *slot) {
            *slot = u32::try_from(self.flights.len()).ok();
            self.flights.push(Flight {
                send: id,
                from: event.lane,
                to,
                sent: event.at,
                message,
                fate: Fate::Flying,
                copies: Vec::new(),
                source,
            });
        }
        let Some(flight) = slot.and_then(|at| self.flights.get_mut(at as usize)) else { return };
        self.flight[id.index()] = *slot;
        if self.root[id.index()].is_none() {
            self.root[id.index()] = self.root[flight.send.index()];
        }
        match (event.kind, flight.fate) {
            (EventKind::Deliver { .. }, Fate::Arrived(_)) => flight.copies.push(id),
            (EventKind::Deliver { .. }, _) => flight.fate = Fate::Arrived(id),
            (EventKind::Drop { reason, .. }, Fate::Flying) => flight.fate = Fate::Lost(id, reason),
            _ => (),
        }
    }

    pub(crate) fn kind(&self, id: EventId) -> EventKind {
        self.trace.events[id.index()].kind
    }

    pub(crate) fn at(&self, id: EventId) -> Time {
        self.trace.events[id.index()].at
    }

    pub(crate) fn lane(&self, id: EventId) -> u16 {
        self.trace.events[id.index()].lane
    }

    /// The event's cause, if it has one and the cause comes before the event.
    pub(crate) fn cause(&self, id: EventId) -> Option<EventId> {
        #[cfg(test)]
        self.asked.update(|count| count + 1);
        self.trace.events.get(id.index())?.cause.filter(|cause| *cause < id)
    }

    /// The events that this event has caused directly, in order.
    pub(crate) fn effects(&self, id: EventId) -> impl Iterator<Item = EventId> {
        let pairs = self.effects.get_or_init(|| {
            let ids = (0..).map(EventId).take(self.trace.events.len());
            let mut pairs: Vec<_> = ids.filter_map(|id| Some((self.cause(id)?, id))).collect();
            pairs.shared_sort();
            pairs
        });
        let later = &pairs[pairs.partition_point(|(cause, _)| *cause < id)..];
        later.iter().take_while(move |(cause, _)| *cause == id).map(|(_, effect)| *effect)
    }

    /// The flight of the message that is sent, delivered or lost with this event.
    pub(crate) fn flight(&self, id: EventId) -> Option<&Flight> {
        self.flights.get((*self.flight.get(id.index())?)? as usize)
    }

    /// The operation at the start of the event's chain of causes.
    pub(crate) fn root(&self, id: EventId) -> Option<OperationId> {
        self.root.get(id.index()).copied().flatten()
    }

    pub(crate) fn invoked(&self, operation: OperationId) -> Option<EventId> {
        self.invoked.get(operation.index()).copied().flatten()
    }

    pub(crate) fn completed(&self, operation: OperationId) -> Option<EventId> {
        self.completed.get(operation.index()).copied().flatten()
    }

    /// The events that led to this event, nearest first: its causes, and for an arrival the sending
    /// of the message.
    pub(crate) fn past(&self, id: EventId) -> impl Iterator<Item = EventId> {
        std::iter::successors(Some(id), |id| {
            let sent = match self.kind(*id) {
                EventKind::Deliver { .. } | EventKind::Drop { .. } => {
                    self.flight(*id).map(|flight| flight.send).filter(|send| send < id)
                }
                _ => None,
            };
            sent.or_else(|| self.cause(*id))
        })
        .skip(1)
    }

    pub(crate) fn is_client(&self, lane: u16) -> bool {
        self.trace.lanes.get(usize::from(lane)).is_some_and(|lane| lane.kind == LaneKind::Client)
    }

    /// Whether a client sends or receives the message.
    pub(crate) fn has_client(&self, flight: &Flight) -> bool {
        self.is_client(flight.from) || self.is_client(flight.to)
    }

    /// A lane's name, cut to the width that a diagram has room for.
    pub(crate) fn name(&self, lane: u16) -> String {
        shown(self.trace.lane(lane), 12)
    }

    /// The name of the lane at which an event happens.
    pub(crate) fn name_at(&self, id: EventId) -> String {
        self.name(self.lane(id))
    }

    /// Whether the message is a response: its sender was handling a message from its receiver.
    pub(crate) fn is_response(&self, flight: &Flight) -> bool {
        self.cause(flight.send).is_some_and(|cause| {
            matches!(self.kind(cause), EventKind::Deliver { from, .. } if from == flight.to)
        })
    }

    /// The message's type, and its whole text.
    pub(crate) fn text(&self, flight: &Flight) -> (&'a str, &'a str) {
        self.trace.message(flight.message)
    }

    /// The whole message if it is short, otherwise its type.
    pub(crate) fn brief(&self, flight: &Flight) -> String {
        let (label, body) = self.text(flight);
        let is_short = body.starts_with(label) && body.len() <= 12;
        shown(if is_short { body } else { label }, 24)
    }

    /// The message's type.
    pub(crate) fn label(&self, flight: &Flight) -> String {
        shown(self.text(flight).0, 24)
    }
}
