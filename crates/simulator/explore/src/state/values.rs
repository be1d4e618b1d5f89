//! Node states, messages, timers and histories as values, each with a number.
//!
//! READ NEXT   handler.rs

use std::sync::Arc;

use splitbrain_core::{
    Effect, ErrorCode, Node, NodeId, Request, RequestId, Response, Start, Validity,
};

use super::record::{Fact, Record};
use super::summary::{Link, RecordSummary, Summaries};
use super::table::Numbers;
use crate::bounds::{Bounds, Timers};
use crate::model::{Model, Property, Says, View};

/// The id of the requests that set up a node. They belong to no client's operation.
pub(crate) const SETUP: RequestId = RequestId { client: u32::MAX, sequence: u32::MAX };

/// A node with everything that belongs to it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Seat<N: Node> {
    pub(crate) id: NodeId,
    /// The node's state; `None` if it is down.
    pub(crate) up: Option<N>,
    pub(crate) disk: N::Disk,
    /// The armed timers. They are in the order in which they were armed if this order matters, and
    /// sorted otherwise.
    pub(crate) timers: Vec<Armed<N::Timer>>,
    /// The number of ticks of the node's clock.
    pub(crate) clock: u16,
}

/// An armed timer. Fields that do not matter are zero, so that equal seats are equal values.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Armed<T> {
    pub(crate) timer: T,
    /// The shortest and the longest time until it expires.
    pub(crate) low: u64,
    pub(crate) high: u64,
    /// The timer does not expire before the node's clock has made this number of ticks.
    pub(crate) due: u16,
}

/// A message, request or answer under way.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Envelope<N: Node> {
    pub(crate) link: Link,
    pub(crate) content: Content<N::Message, Request<N>, Response<N>>,
}

/// The content of an envelope: values of a node's types, or their text.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Content<Message, Request, Response> {
    Message(Message),
    Request(RequestId, Request),
    Answer(RequestId, Result<Response, (ErrorCode, String)>),
    /// A fact that a node reports. It is never under way; it is added to the record.
    Fact(Fact),
}

/// The values behind the numbers.
pub(crate) struct Values<N: Node> {
    pub(crate) model: Arc<Model<N>>,
    /// The function that starts a node.
    pub(crate) start: Start<N>,
    pub(crate) seats: Numbers<Seat<N>>,
    pub(crate) envelopes: Numbers<Envelope<N>>,
    pub(crate) timers: Numbers<N::Timer>,
    pub(crate) records: Numbers<Record<N::Api>>,
    pub(crate) summaries: Summaries,
    /// The errors of outcomes, each as the id of a finding and a sentence. The number of an error
    /// is its index plus one.
    pub(crate) errors: Vec<(&'static str, String)>,
    /// The number of handler calls until the next one that is repeated.
    pub(crate) until_repeat: u64,
    pub(crate) care: Care,
}

/// The work that a run on the stage may leave out, so that a click is answered at once.
#[derive(Clone, Copy)]
pub(crate) struct Care {
    /// Whether a node that may crash can do so within a handler.
    pub(crate) crashes_in_handlers: bool,
    /// Whether descriptions have all fields of a node, besides its shapes.
    pub(crate) has_fields: bool,
}

impl Care {
    pub(crate) const FULL: Self = Self { crashes_in_handlers: true, has_fields: true };
}

impl<N: Node> Values<N> {
    pub(crate) fn new(model: Model<N>, start: Start<N>, care: Care) -> Self {
        Self {
            model: Arc::new(model),
            start,
            seats: Numbers::default(),
            envelopes: Numbers::default(),
            timers: Numbers::default(),
            records: Numbers::default(),
            summaries: Summaries::default(),
            errors: Vec::new(),
            until_repeat: 1,
            care,
        }
    }

    /// The number of a seat.
    pub(crate) fn number_seat(&mut self, seat: Seat<N>) -> u32 {
        let (number, is_new) = self.seats.number(seat);
        if is_new {
            let seat = self.seats.get(number);
            let broken = seat.up.as_ref().and_then(|node| self.broken(seat.id, node, &seat.disk));
            let broken = broken.map_or(0, |at| u16::try_from(at + 1).unwrap_or(u16::MAX));
            let mut due = Vec::new();
            for at in 0..seat.timers.len() {
                if may_expire(&self.model.bounds, seat, at) {
                    due.push(self.timers.number(seat.timers[at].timer.clone()).0);
                }
            }
            self.summaries.add_seat(seat.up.is_some(), seat.clock, broken, &due);
        }
        number
    }

    /// The index of the first property that a node breaks.
    fn broken(&self, id: NodeId, node: &N, disk: &N::Disk) -> Option<usize> {
        let is_broken = |property: &Property<N>| match &property.says {
            Says::Node(holds) => !holds(id, node, disk),
            _ => false,
        };
        self.model.properties.iter().position(is_broken)
    }

    /// The number of the seat of a node that has never been up.
    pub(crate) fn number_down(&mut self, id: NodeId) -> u32 {
        let disk = N::Disk::default();
        self.number_seat(Seat { id, up: None, disk, timers: Vec::new(), clock: 0 })
    }

    /// The number of an envelope.
    fn number_envelope(&mut self, envelope: Envelope<N>) -> u32 {
        let link = envelope.link;
        let (number, is_new) = self.envelopes.number(envelope);
        if is_new {
            self.summaries.links.push(link);
        }
        number
    }

    /// The number of the message, answer or fact that an effect creates; `None` for other effects.
    pub(crate) fn number_effect(&mut self, from: NodeId, effect: &Effect<N>) -> Option<u32> {
        let nodes = self.model.nodes;
        let (to, content) = match effect {
            Effect::Send { to, message, .. } if to.0 < nodes => {
                (to.0, Content::Message(message.clone()))
            }
            Effect::Reply { request, answer, .. } if *request != SETUP => {
                let client = u16::try_from(request.client).unwrap_or(u16::MAX);
                (nodes.saturating_add(client), Content::Answer(*request, answer.clone()))
            }
            Effect::Agree { name, subject, value } => {
                (nodes, Content::Fact(Fact { name, subject: *subject, value: *value }))
            }
            _ => return None,
        };
        Some(self.number_envelope(Envelope { link: Link { from: from.0, to }, content }))
    }

    /// The number of the request of a client's operation; `None` if its script is shorter.
    pub(crate) fn number_request(&mut self, client: usize, at: usize) -> Option<u32> {
        let (node, request) = self.model.clients[client].get(at)?.clone();
        let number = |index: usize| u32::try_from(index).unwrap_or(u32::MAX);
        let id = RequestId { client: number(client), sequence: number(at) };
        let from = self.model.nodes + u16::try_from(client).unwrap_or(0);
        let link = Link { from, to: node.0 };
        Some(self.number_envelope(Envelope { link, content: Content::Request(id, request) }))
    }

    /// The number of a record. `has_ended` is true if one of its operations has just ended.
    pub(crate) fn number_record(&mut self, record: Record<N::Api>, has_ended: bool) -> u32 {
        let (number, is_new) = self.records.number(record);
        if is_new {
            let record = self.records.get(number);
            let scripts = &self.model.clients;
            let mut summary = RecordSummary { may_ask: 0, waiting: 0, is_invalid: false };
            for (client, script) in scripts.iter().enumerate() {
                if record.is_waiting(client) {
                    summary.waiting |= 1 << client;
                } else if record.clients[client].len() < script.len() {
                    summary.may_ask |= 1 << client;
                }
            }
            if let (true, Some(judge)) = (has_ended, self.model.judge) {
                let verdict = judge(&record.history(scripts));
                summary.is_invalid = verdict.validity() == Validity::Invalid;
            }
            summary.is_invalid |= record.is_contradicted();
            self.summaries.records.push(summary);
        }
        number
    }

    /// A state in the form that properties examine.
    pub(crate) fn view(&self, state: &[u32]) -> View<'_, N> {
        let nodes = usize::from(self.model.nodes);
        let answered = self.records.get(state[nodes]).answered();
        let mut view =
            View { nodes: Vec::new(), disks: Vec::new(), messages: Vec::new(), answered };
        for seat in &state[..nodes] {
            let seat = self.seats.get(*seat);
            view.nodes.push(seat.up.as_ref());
            view.disks.push(&seat.disk);
        }
        for number in &state[nodes + 2..] {
            let Envelope { link, content } = self.envelopes.get(*number);
            if let Content::Message(message) = content {
                view.messages.push((NodeId(link.from), NodeId(link.to), message));
            }
        }
        view
    }
}

/// Whether the timer at this index may expire next.
fn may_expire<N: Node>(bounds: &Bounds, seat: &Seat<N>, at: usize) -> bool {
    let armed = &seat.timers[at];
    let earlier = &seat.timers[..at];
    let must_wait =
        bounds.timers == Timers::Ordered && earlier.iter().any(|earlier| earlier.high <= armed.low);
    !must_wait && armed.due <= seat.clock
}
