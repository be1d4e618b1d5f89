//! One node of a typed cluster: its state, its timers, and the calls of its handlers.

use splitbrain_core::opaque::{OpaqueNode, Request};
use splitbrain_core::{Context, Data, Lie, NodeId, RequestId, Start, caught};

use crate::run::cluster::{Failure, Signal, Slot};
use crate::run::slab::Slab;

/// One node: its state while it is up, and everything that survives a crash.
pub(super) struct HostedNode<N: OpaqueNode> {
    pub(super) state: Option<N>,
    pub(super) cx: Context<N>,
    pub(super) timers: Timers<N::Timer>,
    /// Whether the node still has to answer its setup request.
    pub(super) owes_setup: bool,
    /// The way in which the node lies, if it does, and the messages that it has sent since it began
    /// to lie.
    pub(super) lie: Option<Lie>,
    pub(super) said: Vec<(NodeId, N::Message)>,
    /// The number of writes that syncs in the background cover.
    pub(super) syncing: u32,
    pub(super) has_crashed: bool,
}

/// The timers that are set, with their numbers.
pub(super) struct Timers<T> {
    /// Sorted by timer. Few timers are set at a time, so a list is enough. A tree would have to be
    /// compiled for each node type.
    slots: Vec<(T, Slot)>,
    names: Slab<Alarm<T>>,
}

/// A timer of the node, or a signal for it. Both wait in the same way while the node is busy.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Alarm<T> {
    Timer(T),
    Signal(Signal),
}

impl<T: Data> Timers<T> {
    pub(super) fn new() -> Self {
        Self { slots: Vec::new(), names: Slab::default() }
    }

    pub(super) fn arm(&mut self, timer: T) -> Slot {
        match self.find(&timer) {
            Ok(at) => self.slots[at].1,
            Err(at) => {
                let slot = self.names.insert(Alarm::Timer(timer.clone()));
                self.slots.insert(at, (timer, slot));
                slot
            }
        }
    }

    pub(super) fn disarm(&mut self, timer: &T) -> Option<Slot> {
        let at = self.find(timer).ok()?;
        let (_, slot) = self.slots.remove(at);
        self.names.remove(slot);
        Some(slot)
    }

    pub(super) fn expire(&mut self, slot: Slot) -> Option<Alarm<T>> {
        let alarm = self.names.remove(slot)?;
        if let Alarm::Timer(timer) = &alarm
            && let Ok(at) = self.find(timer)
        {
            self.slots.remove(at);
        }
        Some(alarm)
    }

    pub(super) fn raise(&mut self, signal: Signal) -> Slot {
        self.names.insert(Alarm::Signal(signal))
    }

    pub(super) fn name(&self, slot: Slot) -> String {
        match self.names.get(slot) {
            Some(Alarm::Timer(timer)) => format!("{timer:?}"),
            Some(Alarm::Signal(signal)) => signal.to_string(),
            None => String::new(),
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().map(|it| &it.0)
    }

    /// The position of a timer, or the position at which it would be inserted.
    fn find(&self, timer: &T) -> Result<usize, usize> {
        self.slots.binary_search_by(|(armed, _)| armed.cmp(timer))
    }
}

/// A handler and its input.
pub(super) enum Call<N: OpaqueNode> {
    Start(Start<N>),
    Request(RequestId, Request<N>),
    Message(NodeId, N::Message),
    Timer(N::Timer),
    Signal(Signal),
}

impl<N: OpaqueNode> Call<N> {
    /// Runs the handler on `state`.
    pub(super) fn run(self, state: &mut Option<N>, cx: &mut Context<N>) {
        match (self, state) {
            (Self::Start(start), state) => *state = Some(start(cx)),
            (_, None) => {}
            (Self::Request(id, request), Some(node)) => node.on_request(cx, id, request),
            (Self::Message(from, message), Some(node)) => node.on_message(cx, from, message),
            (Self::Timer(timer), Some(node)) => node.on_timer(cx, timer),
            (Self::Signal(signal), Some(node)) => match signal {
                Signal::Disconnected(peer) => node.on_disconnect(cx, peer),
                Signal::Reconnected(peer) => node.on_reconnect(cx, peer),
                Signal::Synced => node.on_synced(cx),
            },
        }
    }

    pub(super) fn copy(&self) -> Self {
        match self {
            Self::Start(start) => Self::Start(*start),
            Self::Request(id, request) => Self::Request(*id, request.clone()),
            Self::Message(from, message) => Self::Message(*from, message.clone()),
            Self::Timer(timer) => Self::Timer(timer.clone()),
            Self::Signal(signal) => Self::Signal(*signal),
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            Self::Start(_) => "start".into(),
            Self::Request(_, request) => format!("on_request({request:?})"),
            Self::Message(from, message) => format!("on_message({message:?} from {from})"),
            Self::Timer(timer) => format!("on_timer({timer:?})"),
            Self::Signal(signal) => signal.to_string(),
        }
    }
}

/// Runs `handler`. A panic becomes a [`Failure`] and prints nothing.
pub(super) fn catch(handler: impl FnOnce()) -> Result<(), Failure> {
    caught(handler).map_err(Failure::Panic)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_a_failure_with_its_message_and_place() {
        let failure = catch(|| panic!("the log has {} holes", 2)).unwrap_err();
        let Failure::Panic(said) = failure else { panic!("{failure:?}") };
        assert!(said.starts_with("the log has 2 holes at "), "{said}");
        assert!(said.contains("node.rs:"), "{said}");
    }

    #[test]
    fn timers_keep_their_number_while_armed() {
        let mut timers = Timers::new();
        let election = timers.arm("election");
        let heartbeat = timers.arm("heartbeat");
        assert_eq!(timers.arm("election"), election);
        assert_eq!(timers.expire(election), Some(Alarm::Timer("election")));
        assert_eq!(timers.expire(election), None);
        assert_eq!(timers.disarm(&"heartbeat"), Some(heartbeat));
        assert_eq!(timers.disarm(&"heartbeat"), None);
    }
}
