//! The messages between machines, and the place where they wait for the next sync.

use std::collections::BTreeMap;
use std::fmt;
use std::mem::take;

use serde::{Deserialize, Serialize};
use splitbrain::store::Store;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, story};

//|5 use super::call::{Answer, Call, CallId};
use super::call::{Answer, Call, CallId, TxnId}; //<5
//|4 use super::plan::Group;
use super::plan::{Group, Plan}; //<4
use super::raft;
use super::shard::Shard;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message {
    Raft(Group, raft::Message<Call, Shard>),
    Call(Group, Call),
    Answer(CallId, Answer),
    /// The sender does not lead the group. Perhaps it knows who does.
    Redirect(CallId, Option<NodeId>),
    //<3
    /// Messages of any groups, for the price of one.
    Batch(Vec<Self>),
    //>
    //<4
    /// Does the receiver know a plan with a later version?
    PlanAfter(u64),
    Plan(Plan),
    //>
    //<5
    /// The sender still works on this transaction.
    Alive(TxnId),
    //>
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Outbox {
    messages: BTreeMap<NodeId, Vec<Message>>,
    replies: Vec<(RequestId, Answer)>,
}

impl Outbox {
    /// Sends a message after the next sync, perhaps to this very machine.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: Message) {
        // Raft has said itself which of its lines has made a message.
        if !matches!(message, Message::Raft(..)) {
            story::queued(to, &message);
        }
        self.messages.entry(to).or_default().push(message);
    }

    pub fn reply(&mut self, client: RequestId, answer: Answer) {
        self.replies.push((client, answer));
    }

    pub fn refuse(&mut self, client: RequestId, code: ErrorCode) {
        self.reply(client, Answer::Failed(code));
    }
    //<6

    /// The requests whose answers are about to leave.
    pub fn answered(&self) -> impl Iterator<Item = RequestId> {
        self.replies.iter().map(|(client, _)| *client)
    }
    //>

    /// Takes out the messages to one machine.
    pub fn take(&mut self, to: NodeId) -> Vec<Message> {
        self.messages.remove(&to).unwrap_or_default()
    }

    /// Sends everything.
    pub fn empty(&mut self, cx: &mut Context<impl Node<Api = Store, Message = Message>>) {
        for (to, messages) in take(&mut self.messages) {
            //|heartbeats // TODO store-heartbeats: send several messages as one `Batch`. //<3
            //|heartbeats messages.into_iter().for_each(|message| cx.send(to, message));
            //<heartbeats
            match <[Message; 1]>::try_from(messages) {
                Ok([message]) => cx.send(to, message),
                Err(messages) => cx.send(to, Message::Batch(messages)),
            }
            //>
        }
        for (client, answer) in take(&mut self.replies) {
            match answer {
                Answer::Ok(response) => cx.reply(client, response),
                Answer::Failed(code) => cx.reply_error(client, code, ""),
                //<4
                other => unreachable!("no command of a client has the answer {other:?}"),
                //>
            }
        }
    }
}

/// A story calls a message by its first word, so that word says what is inside.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Raft(group, message) => {
                write!(f, "{:?} in term {} of group {group}", message.body, message.term)
            }
            Self::Call(group, call) => write!(f, "{:?} for group {group}", call.command),
            Self::Answer(id, answer) => write!(f, "Answer({answer:?} to {id:?})"),
            Self::Redirect(id, leader) => write!(f, "Redirect({id:?} to {leader:?})"),
            Self::Batch(all) => write!(f, "Batch({all:?})"), //<3
            //<4
            Self::PlanAfter(version) => write!(f, "PlanAfter({version})"),
            Self::Plan(plan) => plan.fmt(f),
            //>
            Self::Alive(txn) => write!(f, "Alive({txn:?})"), //<5
        }
    }
}
