//! The inputs that connection threads send to the node's thread.

use std::sync::mpsc::{Sender, SyncSender};

use splitbrain::NodeId;
use splitbrain::store::Request;
use splitbrain::store::host::Answer;

/// When the inbox is full, the server stops reading from its sockets and TCP applies backpressure.
pub const INBOX_CAPACITY: usize = 256;

pub type Inbox = SyncSender<Input>;

pub enum Input {
    /// A client's request, and the channel for its response.
    Request(Request, Sender<Answer>),
    Message(NodeId, Vec<u8>),
}
