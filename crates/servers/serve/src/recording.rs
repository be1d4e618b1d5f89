//! Recordings: everything that the node of a server receives, so that its run can be repeated.
//!
//! PROBLEM     A server fails once, at night, on somebody's machine. The messages in its log say
//!             little, and the error does not come back.
//! IDEA        What a node does depends only on its disk, its inputs and the clocks. So the server
//!             writes these into a file. On any machine, the same node can be given them again, and
//!             every step can be watched.
//! RULES       1. An input is noted before the node gets it. So if the node panics, the recording
//!                contains the input that caused this.
//!             2. Each input is followed by a checksum of its effects: the bytes of messages,
//!                answers and disk writes, and the timers. A replay compares them.
//!             3. A recording never ends a server. If its disk is full, only the recording ends.
//! CAVEATS     The file is never synced. If the server is killed from outside, the recording lacks
//!             the last inputs, which were noted only in memory; after a power cut, more may be
//!             missing. A recording contains the data of the clients.
//! READ NEXT   recording/recorder.rs → recording/player.rs

mod player;
mod recorder;
mod story;

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use splitbrain_core::{Context, Effect, NodeId, RequestId, Time};

use crate::data::pack;
use crate::store::{Disk, Durable, Message, Request, Store, Timer};

pub use player::{Replayed, replay};
pub(crate) use recorder::Recorder;

/// The first bytes of a recording.
pub const MAGIC: &[u8] = b"splitbrain recording 1\n";
/// A recording consists of frames. Their checksums also cover a file number, which is the same for
/// all recordings: see disk/frame.rs.
pub(crate) const FILE: u64 = u64::MAX;

/// The beginning of a recording. It is followed by the records that were on the node's disk when
/// the recording began.
#[derive(Debug, Serialize, Deserialize)]
struct Head {
    /// The version of the program.
    version: String,
    node: NodeId,
    nodes: u16,
    /// The seed of the node's random choices.
    seed: u64,
    wall: Time,
    register: Durable,
    records: u64,
    /// The number of records that were not synced yet.
    unsynced: u32,
}

/// A note about the node. `I` is [`Input`], or a reference to it when the note is written.
#[derive(Debug, Serialize, Deserialize)]
enum Note<I> {
    /// It gets an input. The fields are the nanoseconds since the previous input, the time of the
    /// wall clock, and the input.
    Input(u64, Time, I),
    /// It has handled the last input. This is the checksum of the effects.
    Done(u32),
}

/// An input of a node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Input {
    /// A message of another server.
    Message(NodeId, Message),
    /// The oldest message that the node has sent to itself.
    Own,
    /// A request of a client.
    Request(RequestId, Request),
    /// A timer has expired.
    Timer(Timer),
    /// The connection from this other server was closed.
    Lost(NodeId),
    /// The server is asked to end.
    HandOver,
}

impl Input {
    /// Gives the input to a node. `to_itself` holds the node's messages to itself; `Own` takes the
    /// oldest.
    pub(crate) fn give(
        self,
        store: &mut Store,
        cx: &mut Context<Store>,
        to_itself: &mut VecDeque<Message>,
    ) {
        let me = cx.id();
        match self {
            Self::Message(from, message) => store.handle_message(cx, from, message),
            Self::Own => {
                if let Some(message) = to_itself.pop_front() {
                    store.handle_message(cx, me, message);
                }
            }
            Self::Request(id, request) => store.handle_request(cx, id, request),
            Self::Timer(timer) => store.handle_timer(cx, timer),
            Self::Lost(peer) => store.lose(cx, peer),
            Self::HandOver => store.hand_over(cx),
        }
    }
}

/// Everything that an effect changes outside the node, as bytes. `disk` must already contain the
/// writes of all earlier effects.
fn bytes(effect: &Effect<Store>, disk: &Disk) -> Vec<u8> {
    match effect {
        Effect::Send { to, message, .. } => pack(&(0u8, to, message)),
        Effect::Reply { request, answer, .. } => pack(&(1u8, request, answer)),
        Effect::SetTimer { timer, low, high } => pack(&(2u8, timer, low, high)),
        Effect::CancelTimer(timer) => pack(&(3u8, timer)),
        Effect::Write { writes } => pack(&(4u8, writes)),
        Effect::Sync { writes } => pack(&(5u8, disk.change(*writes))),
        Effect::Note(text) => pack(&(6u8, text)),
        Effect::Role(name) => pack(&(7u8, name)),
        Effect::Violated(name) => pack(&(8u8, name)),
        Effect::Agree { name, subject, value } => pack(&(9u8, name, subject, value)),
        Effect::Reached(name) => pack(&(10u8, name)),
    }
}
