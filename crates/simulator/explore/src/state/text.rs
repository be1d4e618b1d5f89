//! The reactions and operations of a run as text, for descriptions. This text does not depend on
//! the types of a node, so the code that describes runs is compiled only once.

use std::fmt::Debug;
use std::panic::Location;

use splitbrain_core::{
    Api, Described, Effect, End, ErrorCode, History, Node, NodeId, Operation, Outcome, Printed,
    ProcessId, Stamp,
};

use super::handler::{Crash, Reaction};
use super::values::{Content, Seat, Values};

/// The text of an answer to a client.
pub(crate) type AnswerText = Result<String, (ErrorCode, String)>;

/// One possible reaction of a seat to an input.
#[derive(Clone, Debug)]
pub(crate) struct ReactionText {
    pub(crate) effects: Vec<EffectText>,
    /// The state of the node after the reaction; `None` if it is down.
    pub(crate) state: Option<Printed>,
    /// The crash that ends the reaction, if there is one.
    pub(crate) crash: Option<Crash>,
    /// The number of possible reactions to the same input.
    pub(crate) of: usize,
}

/// An effect that a trace contains.
#[derive(Clone, Debug)]
pub(crate) enum EffectText {
    Send {
        to: NodeId,
        body: String,
        /// The number of the message; `None` if its receiver does not exist.
        number: Option<u32>,
        at: &'static Location<'static>,
    },
    Reply {
        client: u32,
        answer: AnswerText,
        /// The number of the answer; `None` if no client waits for it.
        number: Option<u32>,
        at: &'static Location<'static>,
    },
    Agree {
        name: &'static str,
        subject: u64,
        value: u64,
    },
    Sync {
        writes: u32,
    },
    Note(String),
    Role(&'static str),
    Violated(&'static str),
    Reached(&'static str),
}

/// An operation of a client in a run. Its request is part of the client's script.
#[derive(Clone, Debug)]
pub(crate) struct ClientOperation {
    pub(crate) client: usize,
    /// The position in the client's script.
    pub(crate) at: usize,
    pub(crate) process: ProcessId,
    pub(crate) invoked: Stamp,
    pub(crate) completed: Option<Stamp>,
    /// The number of the answer, if the client has one.
    pub(crate) answer: Option<u32>,
}

impl<Message: Debug, Request: Debug, Response: Debug> Content<Message, Request, Response> {
    /// The same content as text.
    pub(crate) fn text(&self) -> Content<String, String, String> {
        match self {
            Self::Message(message) => Content::Message(format!("{message:?}")),
            Self::Request(id, request) => Content::Request(*id, format!("{request:?}")),
            Self::Answer(id, answer) => Content::Answer(*id, answer_text(answer)),
            Self::Fact(fact) => Content::Fact(*fact),
        }
    }
}

fn answer_text<Response: Debug>(answer: &Result<Response, (ErrorCode, String)>) -> AnswerText {
    answer.as_ref().map(|response| format!("{response:?}")).map_err(Clone::clone)
}

impl<N: Node> Values<N> {
    /// The text of a reaction. `of` is the number of possible reactions to the same input.
    pub(crate) fn text_of(&mut self, reaction: &Reaction<N>, of: usize) -> ReactionText {
        let (node, has_fields) = (reaction.seat.id, self.care.has_fields);
        let texts = reaction.effects.iter().filter_map(|effect| self.effect_text(node, effect));
        let Seat { up, disk, timers, .. } = &reaction.seat;
        let timers = timers.iter().map(|armed| &armed.timer);
        let printed =
            |node| if has_fields { Printed::new(node, disk) } else { Some(Printed::default()) };
        let state = up.as_ref().and_then(|node| Some(printed(node)?.showing(node, disk, timers)));
        ReactionText { effects: texts.collect(), state, crash: reaction.crash, of }
    }

    fn effect_text(&mut self, node: NodeId, effect: &Effect<N>) -> Option<EffectText> {
        let number = self.number_effect(node, effect);
        Some(match effect {
            Effect::Send { to, message, at } => {
                EffectText::Send { to: *to, body: format!("{message:?}"), number, at }
            }
            Effect::Reply { request, answer, at } => {
                let (client, answer) = (request.client, answer_text(answer));
                EffectText::Reply { client, answer, number, at }
            }
            Effect::Agree { name, subject, value } => {
                EffectText::Agree { name, subject: *subject, value: *value }
            }
            Effect::Sync { writes } => EffectText::Sync { writes: *writes },
            Effect::Note(text) => EffectText::Note(text.clone().into_owned()),
            Effect::Role(role) => EffectText::Role(role),
            Effect::Violated(name) => EffectText::Violated(name),
            Effect::Reached(name) => EffectText::Reached(name),
            Effect::Write { .. } | Effect::SetTimer { .. } | Effect::CancelTimer(_) => return None,
        })
    }

    /// The history of a run.
    pub(crate) fn history_of(&self, operations: &[ClientOperation]) -> History<N::Api> {
        let operation = |operation: &ClientOperation| {
            let (node, request) = self.model.clients[operation.client][operation.at].clone();
            let answer = operation.answer.map(|answer| &self.envelopes.get(answer).content);
            let outcome = match answer {
                Some(Content::Answer(_, Ok(response))) => Outcome::Ok(response.clone()),
                Some(Content::Answer(_, Err((code, text)))) if code.is_definite() => {
                    Outcome::Failed { code: *code, text: text.clone() }
                }
                _ => Outcome::Unknown,
            };
            let ClientOperation { process, invoked, completed, .. } = *operation;
            Operation { process, node, request, invoked, completed, outcome, last: false }
        };
        History { operations: operations.iter().map(operation).collect() }
    }
}

/// The default description of an operation, for models without one.
pub(crate) fn described<A: Api>(operation: &Operation<A>) -> Described {
    let (end, answer) = match &operation.outcome {
        Outcome::Ok(response) => (End::Ok, format!("{response:?}")),
        Outcome::Failed { code, .. } => (End::Failed, code.to_string()),
        Outcome::Unknown => (End::Unknown, String::new()),
    };
    Described {
        process: operation.process,
        node: operation.node,
        request: format!("{:?}", operation.request),
        answer,
        invoked: operation.invoked.at,
        completed: operation.completed.map(|stamp| stamp.at),
        end,
    }
}
