//! The messages that machines exchange, and the outbox that holds them until the next sync.

use std::collections::BTreeMap;
use std::fmt;
use std::mem::take;

use serde::{Deserialize, Serialize};
use splitbrain::store::Store;
use splitbrain::{Context, ErrorCode, Node, NodeId, RequestId, story};

//|5 use super::call::{Call, CallId, Reply};
use super::call::{Call, CallId, Reply, TxnId}; //<5
//|4 use super::plan::Group;
use super::plan::{Group, Plan}; //<4
use super::raft;
use super::shard::Shard;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Message {
    Raft(Group, raft::Message<Call, Shard>),
    Call(Group, Call),
    Reply(CallId, Reply),
    /// The sender is not the group's leader. Includes the leader, if it is known.
    Redirect(CallId, Option<NodeId>),
    //<3
    /// Several messages for the same machine, possibly from different groups.
    Batch(Vec<Self>),
    //>
    //<4
    /// Asks for a plan that is newer than this version.
    PlanAfter(u64),
    Plan(Plan),
    //>
    //<5
    /// A heartbeat from the transaction's coordinator.
    Alive(TxnId),
    //>
}

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Outbox {
    messages: BTreeMap<NodeId, Vec<Message>>,
    replies: Vec<(RequestId, Reply)>,
}

impl Outbox {
    /// Queues a message until the next sync. The recipient may be this machine.
    #[track_caller]
    pub fn send(&mut self, to: NodeId, message: Message) {
        // Raft has already recorded which source line sent each of its messages.
        if !matches!(message, Message::Raft(..)) {
            story::queued(to, &message);
        }
        self.messages.entry(to).or_default().push(message);
    }

    pub fn reply(&mut self, client: RequestId, reply: Reply) {
        self.replies.push((client, reply));
    }

    pub fn reject(&mut self, client: RequestId, code: ErrorCode) {
        self.reply(client, Reply::Failed(code));
    }
    //<6

    /// Returns the requests whose responses are about to be sent.
    pub fn completed_requests(&self) -> impl Iterator<Item = RequestId> {
        self.replies.iter().map(|(client, _)| *client)
    }
    //>

    /// Removes and returns the messages for one machine.
    pub fn take(&mut self, to: NodeId) -> Vec<Message> {
        self.messages.remove(&to).unwrap_or_default()
    }

    /// Sends all queued messages and responses.
    pub fn send_all(&mut self, cx: &mut Context<impl Node<Api = Store, Message = Message>>) {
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
        for (client, reply) in take(&mut self.replies) {
            match reply {
                Reply::Ok(response) => cx.reply(client, response),
                Reply::Failed(code) => cx.reply_error(client, code, ""),
                //<4
                other => unreachable!("unexpected reply to a client command: {other:?}"),
                //>
            }
        }
    }
}

/// Failure timelines label a message with its first word, so that word should describe its content.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Raft(group, message) => {
                write!(f, "{:?} in term {} of group {group}", message.body, message.term)
            }
            Self::Call(group, call) => write!(f, "{:?} for group {group}", call.command),
            Self::Reply(id, reply) => write!(f, "Reply({reply:?} to {id:?})"),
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
