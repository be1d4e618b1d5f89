//! An unreplicated register, whose behavior every replicated register tries to imitate.
//!
//! One node, n1, stores the value and executes all requests. The other nodes forward requests to it
//! and relay its responses.
//!
//! # Rules
//!
//! 1. Only n1 reads or writes the value.
//! 2. A client receives a response only after n1 has executed its request.
//!
//! # Limitations
//!
//! n1 is a single point of failure and keeps the value only in memory. See `abd.rs` for a register
//! that looks the same to clients but tolerates failures.

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes};

const OWNER: NodeId = NodeId(0);

/// A node that stores the register on n1, and acts as a proxy elsewhere.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct SingleCopy {
    value: Option<u64>,
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Forwards a client request to n1.
    Pass {
        /// The client's request ID.
        id: RequestId,
        /// The request.
        request: Request,
    },
    /// The reply to `Pass`.
    Back {
        /// The client's request ID.
        id: RequestId,
        /// The value, if there was one to read.
        value: Option<u64>,
        /// Whether it was a write.
        wrote: bool,
    },
}

impl Node for SingleCopy {
    type Api = LinKv;
    type Message = Message;
    type Timer = ();
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { value: None }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        if cx.id() == OWNER {
            let wrote = self.execute(&request);
            Self::respond(cx, id, self.value, wrote);
        } else {
            cx.send(OWNER, Message::Pass { id, request }); // rule 1
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Pass { id, request } => {
                let wrote = self.execute(&request);
                cx.send(from, Message::Back { id, value: self.value, wrote });
            }
            Message::Back { id, value, wrote } => Self::respond(cx, id, value, wrote), // rule 2
        }
    }

    fn show_shapes(&self, (): &(), shapes: &mut Shapes) {
        shapes.table("copy", self.value.map(|value| ("x", value)));
    }
}

impl SingleCopy {
    /// Executes a request. Returns whether it was a write.
    fn execute(&mut self, request: &Request) -> bool {
        match request {
            Request::Write { value, .. } => {
                self.value = Some(*value);
                true
            }
            Request::Read { .. } | Request::Cas { .. } => false,
        }
    }

    #[track_caller]
    fn respond(cx: &mut Context<Self>, id: RequestId, value: Option<u64>, wrote: bool) {
        match value {
            _ if wrote => cx.reply(id, Response::WriteOk),
            Some(value) => cx.reply(id, Response::ReadOk { value }),
            None => cx.reply_error(id, ErrorCode::KEY_DOES_NOT_EXIST, "no such key"),
        }
    }
}
