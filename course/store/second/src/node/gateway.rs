//! Translates client requests into commands, and their outcomes into responses.

use std::collections::BTreeMap;

use splitbrain::store::{Request, Response};
use splitbrain::{Context, ErrorCode, NodeId, RequestId};

use super::Machine;
use super::caller::Caller;
use super::command::{Command, Group, Outcome, Tag, Ticket, shard_of};

const REQUEST_TIMEOUT_TICKS: u32 = 120;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Gateway {
    last: Ticket,
    shards: Group,
    pending: BTreeMap<Ticket, Pending>,
    completed: Vec<(Pending, Outcome)>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pending {
    id: RequestId,
    group: Group,
    age: u32,
    /// The fixed response to an operator's request.
    response: Option<Response>,
}

impl Gateway {
    pub fn new(gateway: NodeId, start: u32, shards: Group) -> Self {
        let last = Ticket { gateway, serial: (start, 0) };
        Self { last, shards, pending: BTreeMap::new(), completed: Vec::new() }
    }

    /// Routes a transaction to its first key's shard, and an operator's request to the directory.
    pub fn admit(
        &mut self,
        id: RequestId,
        request: Request,
        timestamp: u64,
    ) -> Option<(Group, Command)> {
        self.last.serial.1 += 1;
        let ticket = self.last;
        let (group, command, response) = match request {
            Request::Txn(ops) => {
                let group = ops.first().map_or(0, |op| shard_of(op, self.shards));
                let oldest = self.pending.iter().find(|(_, pending)| pending.group == group);
                let floor = oldest.map_or(ticket.serial, |(oldest, _)| oldest.serial);
                (group, Command::Run { ticket, floor, timestamp, ops }, None)
            }
            Request::Join(node) => {
                (self.shards, Command::Join(ticket, node), Some(Response::JoinOk))
            }
            Request::Leave(node) => {
                (self.shards, Command::Leave(ticket, node), Some(Response::LeaveOk))
            }
            _ => return None,
        };
        self.pending.insert(ticket, Pending { id, group, age: 0, response });
        Some((group, command))
    }

    pub fn on_reply(&mut self, ticket: Ticket, outcome: Outcome) {
        self.completed.extend(self.pending.remove(&ticket).map(|pending| (pending, outcome)));
    }

    pub fn tick(&mut self, caller: &mut Caller) {
        self.pending.values_mut().for_each(|pending| pending.age += 1);
        while let Some((&ticket, pending)) = self.pending.first_key_value()
            && pending.age > REQUEST_TIMEOUT_TICKS
        {
            caller.end(pending.group, Tag::Client(ticket));
            self.on_reply(ticket, Err(ErrorCode::TIMEOUT));
        }
    }

    pub fn flush(&mut self, cx: &mut Context<Machine>) {
        for (pending, outcome) in self.completed.drain(..) {
            match outcome {
                Ok(results) => {
                    cx.reply(pending.id, pending.response.unwrap_or(Response::TxnOk(results)));
                }
                Err(code) => cx.reply_error(pending.id, code, ""),
            }
        }
    }
}
