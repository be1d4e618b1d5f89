//! The nodes of a model as functions of numbers. So the search and the descriptions have no type
//! parameters, and are compiled once for all nodes.

use splitbrain_core::{Described, Effect, Finding, Node, NodeId, Request, Response};

use super::budgets::Cost;
use super::handler::Reaction;
use super::record::{Fate, Record};
use super::step::input;
use super::summary::Summaries;
use super::text::{ClientOperation, ReactionText, described};
use super::values::{Content, Values};
use crate::ExploreError;
use crate::bounds::Asking;
use crate::model::{Property, Says};

/// The events that change a record: the number of an answer or a fact, or one of these codes.
pub(crate) mod record_event {
    /// A client sends a request: this bit and the client's number.
    pub(crate) const ASK: u32 = 1 << 31;
    /// A client gives up: these bits and the client's number.
    pub(crate) const GIVE_UP: u32 = 3 << 30;
}

/// One possible reaction of a seat to an input, in numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NumberedReaction {
    /// The seat after the reaction.
    pub(crate) seat: u32,
    /// Messages to nodes, and answers to clients if answers travel, in the order of the effects.
    pub(crate) sent: Vec<u32>,
    /// Answers that arrive at once, and facts.
    pub(crate) answers: Vec<u32>,
    pub(crate) cost: Cost,
    /// The number of the error; 0 for none.
    pub(crate) error: u32,
}

/// The nodes of a model and the clients' records. Their values are given by their numbers.
pub(crate) trait Cluster: Send {
    /// The record before the first event, and the requests that are under way at the start.
    fn first_record(&mut self) -> (u32, Vec<u32>);

    /// The seat of a node that has never been up.
    fn down(&mut self, node: NodeId) -> u32;

    /// All possible reactions of the seat to an [`input`].
    fn react(&mut self, seat: u32, input: u32) -> Result<Vec<NumberedReaction>, ExploreError>;

    /// The record after a [`record_event`], and the request that the client sends next, if it sends
    /// one. `None` if the event changes nothing.
    fn record_after(&mut self, record: u32, event: u32) -> Option<(u32, Option<u32>)>;

    /// The request of a client's operation; `None` if its script is shorter.
    fn request(&mut self, client: usize, at: usize) -> Option<u32>;

    /// The first pair property that these two seats break.
    fn broken_by_pair(&self, seats: [u32; 2]) -> Option<u16>;

    /// The first property of the whole cluster that the state breaks.
    fn broken_by_state(&self, state: &[u32]) -> Option<u16>;

    /// The goals that the state reaches, as bits.
    fn goals(&self, state: &[u32]) -> u64;

    /// Whether the `Debug` output of the node in the seat contains this text.
    fn shows(&self, seat: u32, text: &str) -> bool;

    /// Two facts about a state and the liveness property with this index: whether the property must
    /// hold in this state or later, and whether it holds in this state.
    fn liveness(&self, state: &[u32], property: usize) -> (bool, bool);

    /// Whether a liveness property is a `Says::Eventually`: it must hold once after the start. The
    /// other kind is `Says::LeadsTo`: whenever its first condition holds, its second one must hold
    /// in the same state or later.
    fn holds_once(&self, property: usize) -> bool;

    /// Whether the record has facts that contradict each other.
    fn is_contradicted(&self, record: u32) -> bool;

    /// The name of the property with this index.
    fn property_name(&self, at: usize) -> &'static str;

    /// The name of the liveness property with this index among the liveness properties.
    fn liveness_name(&self, at: usize) -> &'static str;

    /// The id of the finding and the sentence of the error with this number.
    fn error(&self, error: u32) -> (&'static str, String);

    /// The text of the reaction with this index.
    fn reaction_text(&mut self, seat: u32, input: u32, at: u32) -> Option<ReactionText>;

    /// The texts of all possible reactions.
    fn reaction_texts(&mut self, seat: u32, input: u32) -> Vec<ReactionText>;

    /// The text of the first start of a node, if this start can lead to the seat.
    fn start_text(&mut self, seat: u32) -> Option<ReactionText>;

    /// The text of a message, request or answer.
    fn content(&self, envelope: u32) -> Content<String, String, String>;

    /// The `Debug` output of a timer.
    fn timer(&self, timer: u32) -> String;

    /// A description of a seat in a few characters.
    fn sketch(&self, seat: u32) -> String;

    /// The judge's findings about a history.
    fn judge(&self, operations: &[ClientOperation]) -> Vec<Finding>;

    /// A history as text, and as a file if the model has a function that writes it.
    fn history(&self, operations: &[ClientOperation]) -> (Vec<Described>, Option<String>);

    /// The facts about the values that the search needs.
    fn summaries(&self) -> &Summaries;

    /// The approximate memory of the values.
    fn bytes(&self) -> u64;
}

impl<N: Node> Values<N> {
    /// Begins the client's next operation, if its script has one. Returns the request.
    fn begin_operation(&mut self, record: &mut Record<N::Api>, client: usize) -> Option<u32> {
        let at = record.clients[client].len();
        self.model.clients[client].get(at)?;
        record.begin(client);
        self.number_request(client, at)
    }

    /// The liveness property with this index among the liveness properties.
    fn live_property(&self, at: usize) -> Option<&Property<N>> {
        self.model.properties.iter().filter(|property| property.says.is_live()).nth(at)
    }

    fn first_property(&self, is_it: impl Fn(&Says<N>) -> bool) -> Option<u16> {
        let at = self.model.properties.iter().position(|property| is_it(&property.says))?;
        u16::try_from(at).ok()
    }
}

impl<N> Cluster for Values<N>
where
    N: Node<Message: Send, Timer: Send, Disk: Send, Api: Send> + Send,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    fn first_record(&mut self) -> (u32, Vec<u32>) {
        let mut record = Record::new(self.model.clients.len());
        let mut requests = Vec::new();
        if self.model.bounds.asking == Asking::ByMessage {
            for client in 0..self.model.clients.len() {
                requests.extend(self.begin_operation(&mut record, client));
            }
        }
        (self.number_record(record, false), requests)
    }

    fn down(&mut self, node: NodeId) -> u32 {
        self.number_down(node)
    }

    fn react(&mut self, seat: u32, input: u32) -> Result<Vec<NumberedReaction>, ExploreError> {
        let answers_travel = self.model.bounds.asking == Asking::ByMessage;
        let mut reactions = Vec::new();
        for reaction in self.reactions(seat, input)? {
            let node = reaction.seat.id;
            let (mut sent, mut answers) = (Vec::new(), Vec::new());
            for effect in &reaction.effects {
                let Some(envelope) = self.number_effect(node, effect) else { continue };
                let arrives_at_once = match effect {
                    Effect::Agree { .. } => true,
                    Effect::Reply { .. } => !answers_travel,
                    _ => false,
                };
                if arrives_at_once { &mut answers } else { &mut sent }.push(envelope);
            }
            let error = reaction.error.map_or(0, |error| {
                self.errors.push(error);
                u32::try_from(self.errors.len()).unwrap_or(u32::MAX)
            });
            let seat = self.number_seat(reaction.seat);
            reactions.push(NumberedReaction { seat, sent, answers, cost: reaction.cost, error });
        }
        Ok(reactions)
    }

    fn record_after(&mut self, record: u32, event: u32) -> Option<(u32, Option<u32>)> {
        let mut record = self.records.get(record).clone();
        let (client, has_ended) = if event & record_event::GIVE_UP == record_event::GIVE_UP {
            let client = (event & !record_event::GIVE_UP) as usize;
            record.end(client, Fate::GivenUp);
            (client, true)
        } else if event & record_event::ASK != 0 {
            ((event & !record_event::ASK) as usize, false)
        } else {
            let (id, answer) = match &self.envelopes.get(event).content {
                Content::Answer(id, answer) => (id, answer),
                Content::Fact(fact) => {
                    return record
                        .add_fact(*fact)
                        .then(|| (self.number_record(record, false), None));
                }
                Content::Message(_) | Content::Request(..) => return None,
            };
            let client = id.client as usize;
            let open = record.clients.get(client)?.len().checked_sub(1)?;
            if id.sequence as usize != open || !record.is_waiting(client) {
                return None;
            }
            record.end(client, Fate::Answered(answer.clone()));
            (client, true)
        };
        let asks = !has_ended || self.model.bounds.asking == Asking::ByMessage;
        let request = if asks { self.begin_operation(&mut record, client) } else { None };
        Some((self.number_record(record, has_ended), request))
    }

    fn request(&mut self, client: usize, at: usize) -> Option<u32> {
        self.number_request(client, at)
    }

    fn broken_by_pair(&self, seats: [u32; 2]) -> Option<u16> {
        let [one, other] = seats.map(|seat| self.seats.get(seat));
        let (Some(one), Some(other)) = (&one.up, &other.up) else { return None };
        self.first_property(|says| match says {
            Says::Pair(holds) => !holds(one, other) || !holds(other, one),
            _ => false,
        })
    }

    fn broken_by_state(&self, state: &[u32]) -> Option<u16> {
        let view = self.view(state);
        self.first_property(|says| match says {
            Says::World(holds) => !holds(&view),
            _ => false,
        })
    }

    fn goals(&self, state: &[u32]) -> u64 {
        let view = self.view(state);
        let goals = self.model.properties.iter().filter_map(|property| match &property.says {
            Says::Reachable(holds) => Some(holds(&view)),
            _ => None,
        });
        goals.zip(0..64).fold(0, |mask, (reached, goal)| mask | u64::from(reached) << goal)
    }

    fn shows(&self, seat: u32, text: &str) -> bool {
        let node = self.seats.get(seat).up.as_ref();
        node.is_some_and(|node| format!("{node:?}").contains(text))
    }

    fn liveness(&self, state: &[u32], property: usize) -> (bool, bool) {
        let view = self.view(state);
        match self.live_property(property).map(|property| &property.says) {
            Some(Says::Eventually(then)) => (true, then(&view)),
            Some(Says::LeadsTo(when, then)) => (when(&view), then(&view)),
            _ => (false, true),
        }
    }

    fn holds_once(&self, property: usize) -> bool {
        let property = self.live_property(property);
        property.is_some_and(|property| matches!(property.says, Says::Eventually(_)))
    }

    fn is_contradicted(&self, record: u32) -> bool {
        self.records.get(record).is_contradicted()
    }

    fn property_name(&self, at: usize) -> &'static str {
        self.model.properties[at].name
    }

    fn liveness_name(&self, at: usize) -> &'static str {
        self.live_property(at).map_or("", |property| property.name)
    }

    fn error(&self, error: u32) -> (&'static str, String) {
        self.errors[error as usize - 1].clone()
    }

    fn reaction_text(&mut self, seat: u32, input: u32, at: u32) -> Option<ReactionText> {
        let reactions = self.reactions(seat, input).ok()?;
        let reaction = reactions.get(at as usize)?;
        Some(self.text_of(reaction, reactions.len()))
    }

    fn reaction_texts(&mut self, seat: u32, input: u32) -> Vec<ReactionText> {
        let reactions = self.reactions(seat, input).unwrap_or_default();
        let text = |reaction| self.text_of(reaction, reactions.len());
        reactions.iter().map(text).collect()
    }

    fn start_text(&mut self, seat: u32) -> Option<ReactionText> {
        let id = self.seats.get(seat).id;
        let down = self.number_down(id);
        let reactions = self.reactions(down, input::START).ok()?;
        let leads_there = |reaction: &&Reaction<N>| {
            reaction.crash.is_none() && reaction.seat == *self.seats.get(seat)
        };
        let reaction = reactions.iter().find(leads_there)?;
        Some(self.text_of(reaction, reactions.len()))
    }

    fn content(&self, envelope: u32) -> Content<String, String, String> {
        self.envelopes.get(envelope).content.text()
    }

    fn timer(&self, timer: u32) -> String {
        format!("{:?}", self.timers.get(timer))
    }

    fn sketch(&self, seat: u32) -> String {
        match (&self.seats.get(seat).up, self.model.sketch) {
            (None, _) => "down".into(),
            (Some(node), Some(sketch)) => sketch(node),
            (Some(_), None) => "?".into(),
        }
    }

    fn judge(&self, operations: &[ClientOperation]) -> Vec<Finding> {
        let judge = self.model.judge;
        judge.map_or_else(Vec::new, |judge| judge(&self.history_of(operations)).findings)
    }

    fn history(&self, operations: &[ClientOperation]) -> (Vec<Described>, Option<String>) {
        let history = self.history_of(operations);
        let text = match self.model.describe {
            Some(describe) => describe(&history),
            None => history.operations.iter().map(described).collect(),
        };
        (text, self.model.write.map(|write| write(&history)))
    }

    fn summaries(&self) -> &Summaries {
        &self.summaries
    }

    fn bytes(&self) -> u64 {
        self.seats.bytes() + self.envelopes.bytes() + self.records.bytes()
    }
}
