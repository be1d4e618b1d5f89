//! The alternating bit: a reliable channel over a link that loses and duplicates messages.
//!
//! PROBLEM     A link loses some messages and duplicates others, but keeps their order. The
//!             receiver must get each value once, in the order in which the sender got them.
//! IDEA        Number the values, and repeat each until it is acknowledged. Only one value at a
//!             time is on its way, so one bit is enough as a number (Bartlett et al. 1969).
//! RULES       1. The sender repeats a value until an acknowledgement with its bit arrives. Then it
//!                flips its bit.
//!             2. The receiver delivers a value only if its bit is the expected one. Then it
//!                expects the other bit.
//!             3. The receiver acknowledges every value that arrives, with the bit of that value.
//! MESSAGES    Data { bit, value }  from n1 to n2
//!             Ack  { bit }         back
//! CAVEATS     The links must keep the order of messages. If an old message arrives after newer
//!             ones, its bit looks new again. So other protocols use larger sequence numbers.
//!             Nothing is kept on disk.
//! READ NEXT   broadcast/flooding.rs for a network that keeps no order

use std::collections::VecDeque;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::{LinKv, Request, Response};
use splitbrain_core::{Context, ErrorCode, Node, NodeId, RequestId, Shapes, ms};

/// The rule that the receiver gets each value once, in the order of the sender.
const IN_ORDER: &str = "each value once and in order: value {subject} is {value}";

/// The time to wait for an acknowledgement before the value is sent again.
const RETRY: Duration = ms(100);

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);

/// The sender, on n1, or the receiver, on n2.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AlternatingBit {
    /// On the sender: the bit of the value on its way. On the receiver: the expected bit.
    bit: bool,
    /// The sender's values, with their clients. The first value is on its way.
    queue: VecDeque<(RequestId, u64)>,
    /// On the sender: how many values it has sent. On the receiver: how many it has delivered.
    count: u64,
}

/// A message between nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Message {
    /// A value.
    Data {
        /// The bit of the value, in place of a number.
        bit: bool,
        /// The value.
        value: u64,
    },
    /// A value has arrived.
    Ack {
        /// Its bit.
        bit: bool,
    },
}

/// The timers of the sender.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// No acknowledgement has arrived: send the value again.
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
                if bit == self.bit {
                    cx.agree(IN_ORDER, self.count, value);
                    self.count += 1;
                    self.bit = !bit; // rule 2
                }
                cx.send(from, Message::Ack { bit }); // rule 3
            }
            Message::Ack { bit } => {
                if bit == self.bit {
                    self.next(cx);
                }
            }
        }
    }

    fn on_timer(&mut self, cx: &mut Context<Self>, Timer::Repeat: Timer) {
        self.repeat(cx);
    }

    fn show_shapes(&self, _: &Self::Disk, shapes: &mut Shapes) {
        shapes.value("bit", u8::from(self.bit));
        shapes.value("count", self.count);
    }
}

/// The sender.
impl AlternatingBit {
    fn send_first(&mut self, cx: &mut Context<Self>) {
        if let Some((_, value)) = self.queue.front() {
            cx.agree(IN_ORDER, self.count, *value);
            self.count += 1;
        }
        self.repeat(cx);
    }

    fn repeat(&self, cx: &mut Context<Self>) {
        if let Some((_, value)) = self.queue.front() {
            cx.send(RECEIVER, Message::Data { bit: self.bit, value: *value });
            cx.set_timer(Timer::Repeat, RETRY); // rule 1
        }
    }

    /// The first value has arrived: answers its client, and sends the next value.
    fn next(&mut self, cx: &mut Context<Self>) {
        let Some((id, _)) = self.queue.pop_front() else { return };
        cx.cancel_timer(Timer::Repeat);
        cx.reply(id, Response::WriteOk);
        self.bit = !self.bit; // rule 1
        self.send_first(cx);
    }
}
