//! The alternating bit protocol: a reliable channel over a link that drops and duplicates messages.
//!
//! The link is unreliable but preserves order. The receiver (n2) must deliver each value exactly
//! once, in the order in which the sender (n1) accepted them.
//!
//! The sender numbers the values and retransmits each one until it is acknowledged. Only one value
//! is in flight at a time, so a one-bit sequence number is enough (Bartlett et al. 1969).
//!
//! # Rules
//!
//! 1. The sender retransmits a value until it gets an acknowledgement with the same bit, and then
//!    flips its bit.
//! 2. The receiver delivers a value only if it has the expected bit, and then expects the opposite
//!    bit.
//! 3. The receiver acknowledges every message, including duplicates, by echoing its bit.
//!
//! # Limitations
//!
//! The link must be FIFO. If an old message arrives after newer ones, its bit can make it look new,
//! which is why other protocols use larger sequence numbers. Nothing is persisted.
//!
//! Next, read `broadcast/flooding.rs`, which also tolerates reordering.

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

/// The invariant that the receiver delivers each value exactly once and in order.
const IN_ORDER: &str = "each value once and in order: value {subject} is {value}";

/// The time to wait for an acknowledgement before the value is sent again.
const RETRY_INTERVAL: Duration = ms(100);

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

/// One end of the channel. Node n1 is the sender and n2 is the receiver.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AlternatingBit {
    /// The bit that the sender is currently using, or that the receiver expects next.
    bit: bool,
    /// The values to send, with their client requests. The first one is in flight.
    queue: VecDeque<(RequestId, u64)>,
    /// How many values the sender has sent or the receiver has delivered.
    count: u64,
}

/// A message between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// Carries a value to the receiver.
    Data {
        /// The one-bit sequence number.
        bit: bool,
        /// The value.
        value: u64,
    },
    /// Acknowledges a `Data` message.
    Ack {
        /// The bit from that message.
        bit: bool,
    },
}

/// The sender's timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Retransmit the unacknowledged value.
    Repeat,
}

impl Node for AlternatingBit {
    type Api = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Disk = ();

    fn start(_: &mut Context<Self>) -> Self {
        Self { bit: false, queue: VecDeque::new(), count: 0 }
    }

    fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
        match request {
            Request::Write { value, .. } if cx.id() == SENDER => {
                self.queue.push_back((id, value));
                if self.queue.len() == 1 {
                    self.send_first(cx);
                }
            }
            _ => cx.reply_error(id, ErrorCode::NOT_SUPPORTED, "only writes on n1 are supported"),
        }
    }

    fn on_message(&mut self, cx: &mut Context<Self>, from: NodeId, message: Message) {
        match message {
            Message::Data { bit, value } => {
                self.on_data(cx, bit, value);
                cx.always(self.bit != bit, "only delivered values are acknowledged");
                cx.send(from, Message::Ack { bit }); // rule 3
            }
            Message::Ack { bit } => {
                if bit == self.bit {
                    self.on_ack(cx);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Repeat: Timer) {
        self.transmit(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("bit", u8::from(self.bit));
        shapes.value("count", self.count);
    }
}

/// The receiver.
impl AlternatingBit {
    /// Delivers a value, unless it is a duplicate (rule 2).
    fn on_data(&mut self, cx: &mut Context<Self>, bit: bool, value: u64) {
        let is_new = bit == self.bit;
        if is_new {
            cx.agree(IN_ORDER, self.count, value);
            self.count += 1;
            self.bit = !bit;
        }
    }
}

/// The sender.
impl AlternatingBit {
    fn send_first(&mut self, cx: &mut Context<Self>) {
        if let Some((_, value)) = self.queue.front() {
            cx.agree(IN_ORDER, self.count, *value);
            self.count += 1;
        }
        self.transmit(cx);
    }

    fn transmit(&self, cx: &mut Context<Self>) {
        if let Some((_, value)) = self.queue.front() {
            cx.send(RECEIVER, Message::Data { bit: self.bit, value: *value });
            cx.set_timer(Timer::Repeat, RETRY_INTERVAL); // rule 1
        }
    }

    /// Completes the in-flight write by responding to its client, and sends the next value.
    fn on_ack(&mut self, cx: &mut Context<Self>) {
        let Some((id, _)) = self.queue.pop_front() else { return };
        cx.cancel_timer(Timer::Repeat);
        cx.reply(id, Response::WriteOk);
        self.bit = !self.bit; // rule 1
        self.send_first(cx);
    }
}
